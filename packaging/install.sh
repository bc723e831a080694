#!/bin/sh
# Installs the files beside this script, or removes them again.
#
#   [PREFIX=/usr/local] [DESTDIR=] ./install.sh [--remove]
set -eu
umask 022

prefix=${PREFIX:-/usr/local}
root=$(realpath -m "${DESTDIR:-/}")
root=${root%/}
config=etc/holon/config.yaml

fail() {
	echo "install.sh: $*" >&2
	exit 1
}

files() { find lib share -type f; }

# The configuration belongs to the machine, so a user's own installation has none.
system_wide() { [ -n "$root" ] || [ "$(id -u)" = 0 ]; }

systemd_runs() { [ -z "$root" ] && [ -d /run/systemd/system ]; }

add() {
	for file in $(files); do install -D -m 644 "$file" "$root$prefix/$file"; done
	# By renaming, so that a running node never starts half a program.
	program=$root$prefix/bin/holon
	install -D bin/holon "$program.new"
	sync "$program.new"
	mv -f "$program.new" "$program"
	sed -i "s|/usr/bin/holon|$prefix/bin/holon|" "$root$prefix/lib/systemd/system/holon.service"
	if system_wide && [ ! -e "$root/$config" ]; then install -D -m 644 $config "$root/$config"; fi
	echo "Installed $program."
	systemd_runs || return 0
	if systemctl --quiet is-active holon; then
		echo "To restart this machine's node with it: sudo holon update"
	else
		echo "To start a node: sudo holon up --install"
	fi
}

remove() {
	if systemd_runs && systemctl --quiet is-active holon && systemctl show -p ExecStart holon | grep -qF "path=$prefix/bin/holon "; then
		fail "the service still runs this program; run 'sudo holon uninstall' first"
	fi
	for file in bin/holon $(files); do rm -f "$root$prefix/$file"; done
	rm -rf "$root$prefix/share/holon" "$root$prefix/share/doc/holon"
	if system_wide && cmp -s $config "$root/$config"; then
		rm "$root/$config"
		rmdir --ignore-fail-on-non-empty "$root/etc/holon"
	fi
	echo "Removed holon from $root$prefix."
}

case $prefix in
[!/]* | *[!A-Za-z0-9/._+@-]*) fail "PREFIX=$prefix: use an absolute path of letters, digits and /._+@-" ;;
esac
prefix=${prefix%/}
cd "$(dirname "$0")"
case $* in
'') add ;;
--remove) remove ;;
*) fail "unknown argument '$*'; the only one is --remove" ;;
esac
if systemd_runs && system_wide; then systemctl daemon-reload; fi
