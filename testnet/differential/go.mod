// A module of its own: it knows holon only as a program that answers requests.
module holon/testnet/differential

go 1.26.6

require sigs.k8s.io/yaml v1.6.0

require (
	go.yaml.in/yaml/v2 v2.4.4 // indirect
	holon v0.0.0
)

replace holon => ../..
