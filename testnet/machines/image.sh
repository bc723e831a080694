#!/usr/bin/env bash
# Makes the Debian 12 that the machines of this test boot from, in the directory $1: disk, vmlinuz, initrd, and the key that root accepts.
# It has Debian's own kernel and settings, and holon's dependencies. The test installs holon itself.
set -euo pipefail

depends=$(sed -n 's/ ([^)]*)//g; s/ //g; s/^Depends://p' packaging/debian/control)
new=$1.new
root=$new/root
rm -rf --one-file-system "$1" "$new"
mkdir -p "$new"

mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io \
	--include="linux-image-cloud-amd64,systemd-sysv,udev,dbus,apparmor,crun,$depends" \
	--include=openssh-server,curl,iproute2,procps,nftables,wireguard-tools,busybox-static,aardvark-dns \
	bookworm "$root"

ssh-keygen -q -t ed25519 -N '' -C '' -f "$new/key"
install -D -m 600 "$new/key.pub" "$root/root/.ssh/authorized_keys"
echo 'UsePAM no' >"$root/etc/ssh/sshd_config.d/test.conf" # a login session takes minutes on a busy emulated processor

for n in 1 2; do
	printf '[Match]\nMACAddress=52:54:00:00:00:0%s\n[Network]\nAddress=10.77.0.%s/24\nGateway=10.77.0.254\n' $n $n >"$root/etc/systemd/network/m$n.network"
done
chroot "$root" systemctl enable systemd-networkd
chroot "$root" systemctl mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer podman-auto-update.{service,timer}
echo '/dev/vda / ext4 defaults 0 0' >"$root/etc/fstab"
echo '127.0.0.1 localhost m1 m2' >"$root/etc/hosts"
rm "$root/etc/hostname"
: >"$root/etc/machine-id"
: >"$root/etc/resolv.conf"

cp "$root"/boot/vmlinuz-* "$new/vmlinuz"
cp "$root"/boot/initrd.img-* "$new/initrd"
mkfs.ext4 -q -d "$root" "$new/disk" 8G
rm -rf --one-file-system "$root"
mv "$new" "$1"
