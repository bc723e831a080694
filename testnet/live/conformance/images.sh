#!/usr/bin/env bash
# Makes, in the directory $1, a Podman storage with the images that the suite names. They are Debian's packages, and the programs that
# Kubernetes' module has the source of. $2 is the directory with those programs, $3 that module.
set -euo pipefail

sources=$3/test/images new=$1.new
rm -rf --one-file-system "$1" "$new"
mkdir -p "$new/image"
mmdebstrap --quiet --variant=essential --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
	--include=passwd,busybox,curl,bind9-dnsutils,netcat-openbsd,iproute2,nginx-light bookworm "$new/root"
cp "$2/agnhost" "$sources"/agnhost/porter/localhost.{crt,key} "$new/root"
install -m 4755 "$2/nonewprivs" "$new/root/usr/local/bin/nnp"
chroot "$new/root" bash -e <<'SETUP'
ln -s agnhost /agnhost-2
mkdir /uploads
: >/etc/resolv.conf
ln -sf bash /bin/sh # dash and Debian's busybox drop variables with a hyphen in the name
for applet in $(busybox --list); do type -P "$applet" >/dev/null || ln -s busybox "/bin/$applet"; done
groupadd --gid 50000 group-defined-in-image
useradd --uid 1000 --groups group-defined-in-image user-defined-in-image
sed -i 's/^worker_processes.*/worker_processes 1;/' /etc/nginx/nginx.conf
SETUP

cd "$new"
tar --numeric-owner --exclude './dev/*' -cf image/base.tar -C root .
for pet in nautilus kitten; do tar --owner=0 --group=0 -cf image/$pet.tar -C "$sources/$pet/html" data.json $pet.jpg; done
entries=()
image() { # NAME:TAG CONFIG [LAYER]
	local file=${1/:/-}.json layers= digests=
	for layer in base ${3:-}; do
		[ -e "$layer.sum" ] || sha256sum <"image/$layer.tar" | cut -c1-64 >"$layer.sum"
		layers+=${layers:+,}\"$layer.tar\" digests+=${digests:+,}\"sha256:$(<"$layer.sum")\"
	done
	printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":[%s]},"config":{"Labels":{"name":"%s"},"Env":["PATH=%s"],%s}}' \
		"$(dpkg --print-architecture)" "$digests" "$1" /usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$2" >"image/$file"
	entries+=("{\"Config\":\"$file\",\"RepoTags\":[\"localhost/e2e/$1\"],\"Layers\":[$layers]}")
}
for tag in 2.55 2.59; do image agnhost:$tag '"Entrypoint":["/agnhost"],"Cmd":["pause"]'; done
for tag in 1.14-4 1.15-4; do image nginx:$tag '"Cmd":["nginx","-g","daemon off;"]'; done
for pet in nautilus kitten; do image $pet:1.7 '"Entrypoint":["/agnhost"],"Cmd":["test-webserver"]' $pet; done
image busybox:1.37.0-1 '"Cmd":["sh"]'
image jessie-dnsutils:1.7 '"Entrypoint":["/agnhost"],"Cmd":["pause"]'
image nonewprivs:1.3 '"Cmd":["nnp"]'
image nonroot:1.4 '"User":"1234","Cmd":["sh"]'
image pause:3.10.1 '"User":"65535:65535","Entrypoint":["/agnhost","pause"]'
(IFS=,; echo "[${entries[*]}]") >image/manifest.json
tar -cf images.tar -C image .
rm -r image root ./*.sum
cd - >/dev/null
mv "$new" "$1"

# Podman remembers the path of its storage, so this comes after the move.
run=$(mktemp -d)
podman --root "$(realpath "$1")/store" --runroot "$run" --tmpdir "$run/tmp" --storage-driver overlay load --quiet --input "$1/images.tar" || { rm -rf --one-file-system "$1"; exit 1; }
! mountpoint -q "$1/store/overlay" || umount "$1/store/overlay"
rm -r "$run" "$1/images.tar"
