#!/usr/bin/env bash
# Makes, in the directory $1, what the tests of real operators run: their programs, an archive of each image, and links to the modules
# that have their manifests. $2 is conda-forge's directory with prometheus, traefik, tofu and its provider.
set -euo pipefail

cd "$(dirname "$0")"
rm -rf "$1" "$1.new"
out=$1.new
mkdir -p "$out/modules"
# Unoptimised, they compile in about half the time.
build() { go -C "$1" build -gcflags 'all=-N -l -dwarf=false' -ldflags "-s -w" -o "$out/${3:-}" "$2"; }
link() { ln -s "$(go -C "$1" mod download -json "$2" | sed -n 's/.*"Dir": "\(.*\)",/\1/p')" "$out/$3"; }
build . tool
build prometheus tool
build cert-manager tool
build cert-manager . cert-manager
link . k8s.io/sample-controller sample
link . github.com/bitnami/sealed-secrets sealed-secrets
link . github.com/cloudnative-pg/cloudnative-pg cnpg
link . sigs.k8s.io/gateway-api@v1.6.3 gateway-api
link prometheus github.com/prometheus-operator/prometheus-operator prometheus-operator
link cert-manager github.com/cert-manager/cert-manager modules/cert-manager
link cert-manager github.com/open-policy-agent/gatekeeper/v3 modules/gatekeeper
(
	export GOTOOLCHAIN=go1.27.3
	build flux tool
	for part in source kustomize helm; do
		link flux github.com/fluxcd/$part-controller modules/$part-controller
	done
	link flux k8s.io/kube-state-metrics/v2 modules/kube-state-metrics
)

cd "$out"
image() { # NAME PROGRAM PATH [LINK]
	install -D "$2" "root/$3"
	install -d -m 1777 root/tmp
	[ -z "${4:-}" ] || ln -s "$3" "root/$4"
	tar -cf "$1.tar" -C root .
	rm -r root
}
image sample sample-controller bin/sample-controller
image sealed-secrets controller bin/controller
image cnpg manager "operator/manager_$(go env GOARCH)" manager
image prometheus-operator operator bin/operator
image reloader prometheus-config-reloader bin/prometheus-config-reloader
image prometheus "$2/bin/prometheus" bin/prometheus
image gatekeeper gatekeeper manager
rm sample-controller controller manager operator prometheus-config-reloader gatekeeper
for program in {source,kustomize,helm}-controller kube-state-metrics cert-manager; do
	image "$program" "$program" "bin/$program"
	rm "$program"
done
cp "$2/bin/traefik" "$2/bin/tofu" .
mkdir -p providers/localhost
cp -r "$2"/plugins/*/hashicorp providers/localhost
mv "$out" "$1"
