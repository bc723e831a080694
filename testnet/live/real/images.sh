#!/usr/bin/env bash
# Makes, in the directory $1, what the tests of real software run. All of it is from Debian's packages.
#
#   store        a Podman storage with nginx, WordPress, MariaDB, dnsmasq, PostgreSQL and sshd as images that share one layer
#   images.tar   the same images, for a testnet to load
#   root         that layer, unpacked: the hosts' own sshd runs there
#   ufw          ufw, unpacked and not installed
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
new=$1.new
rm -rf --one-file-system "$1" "$new"
mkdir -p "$new/image"

mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
	--dpkgopt='path-exclude=/usr/lib/postgresql/*/lib/bitcode/*' \
	--essential-hook='mkdir -p "$1/etc/postgresql-common" && echo create_main_cluster = false >"$1/etc/postgresql-common/createcluster.conf"' \
	--include=nginx,apache2,libapache2-mod-php,wordpress,wordpress-theme-twentytwentythree,mariadb-server-core,mariadb-client-core \
	--include=dnsmasq-base,postgresql,openssh-server,busybox \
	--chrooted-customize-hook='useradd --system --user-group mysql && install -d -o mysql -g mysql /var/lib/mysql' \
	--chrooted-customize-hook='rm -r /var/www/html && ln -s /usr/share/wordpress /var/www/html' \
	--customize-hook="copy-in $here/testdata/entrypoint /usr/local/bin" \
	bookworm "$new/root"
: >"$new/root/etc/resolv.conf"
mkdir "$new/root/run/sshd" # mmdebstrap empties /run
chroot "$new/root" install -d -o mysql /run/mysqld

cd "$new"
tar --numeric-owner --exclude './dev/*' -cf image/layer.tar -C root .
layer=$(sha256sum <image/layer.tar | cut -c1-64)
entries=()
image() { # NAME CONFIG
	printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]},"config":{"Env":["PATH=%s"],%s}}' \
		"$(dpkg --print-architecture)" "$layer" "$(echo root/usr/lib/postgresql/*/bin | cut -c5-):/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" \
		"\"Cmd\":[\"entrypoint\",\"$1\"]${2:+,$2}" >"image/$1.json"
	entries+=("{\"Config\":\"$1.json\",\"RepoTags\":[\"localhost/debian/$1:12\"],\"Layers\":[\"layer.tar\"]}")
}
image nginx '"StopSignal":"SIGQUIT"'
image wordpress '"StopSignal":"SIGWINCH"'
image mariadb '"User":"mysql","Volumes":{"/var/lib/mysql":{}}'
image dnsmasq
image postgres '"StopSignal":"SIGINT"'
image sshd
(IFS=,; echo "[${entries[*]}]") >image/manifest.json
tar -cf images.tar -C image .
rm -r image

apt-get download -qq -o APT::Sandbox::User=root ufw
dpkg-deb -x ufw_*.deb ufw
rm ufw_*.deb
cp ufw/usr/share/ufw/iptables/*.rules ufw/usr/share/ufw/ufw.conf ufw/etc/ufw
cd - >/dev/null
mv "$new" "$1"

# Podman remembers the path of its storage, so this comes after the move.
run=$(mktemp -d)
podman --root "$(realpath "$1")/store" --runroot "$run" --tmpdir "$run/tmp" --storage-driver overlay load --quiet --input "$1/images.tar" || { rm -rf --one-file-system "$1"; exit 1; }
! mountpoint -q "$1/store/overlay" || umount "$1/store/overlay"
rm -r "$run"
