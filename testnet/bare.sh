#!/usr/bin/env bash
# bare.sh ROOT GOROOT GOMODCACHE <source.tar
#
# Runs `make test` on a source archive as the user nobody, in a Debian at ROOT that has only make and Go. There is no network, and the
# kernel refuses user namespaces in a chroot. So a test that needs more and does not say so fails here. `make test-bare` calls this
# as root, in new mount and network namespaces.
set -euo pipefail
root=$1 goroot=$2 modules=$3

rm -rf "$root/src"
install -d -o nobody "$root"/{src,home/nobody,go,modules}
chroot --userspec=nobody "$root" tar -x -C /src
echo '127.0.0.1 localhost' >"$root/etc/hosts"

ip link set lo up
mount --bind "$root" "$root" # so that the mount table has a /
mount -t proc proc "$root/proc"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t devpts -o ptmxmode=666 devpts "$root/dev/pts"
mount -t tmpfs tmpfs "$root/dev/shm"
mount --bind -o ro "$goroot" "$root/go"
mount --bind -o ro "$modules" "$root/modules"

exec chroot --userspec=nobody "$root" env -i HOME=/home/nobody PATH=/go/bin:/usr/bin GOMODCACHE=/modules make -C /src test
