#!/usr/bin/env bash
# Makes, in the directory $1, what the tests of real operators run: their programs, an archive of each image, and links to the modules
# that have their manifests. $2 is conda-forge's directory with prometheus and traefik.
set -euo pipefail

cd "$(dirname "$0")"
rm -rf "$1" "$1.new"
out=$1.new
mkdir -p "$out"
for module in . prometheus; do
	go -C $module build -ldflags "-s -w" -o "$out/" tool
done
link() { ln -s "$(go -C "$1" mod download -json "$2" | sed -n 's/.*"Dir": "\(.*\)",/\1/p')" "$out/$3"; }
link . k8s.io/sample-controller sample
link . github.com/bitnami/sealed-secrets sealed-secrets
link . github.com/cloudnative-pg/cloudnative-pg cnpg
link . sigs.k8s.io/gateway-api@v1.6.3 gateway-api
link prometheus github.com/prometheus-operator/prometheus-operator prometheus-operator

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
rm sample-controller controller manager operator prometheus-config-reloader
cp "$2/bin/traefik" .
mv "$out" "$1"
