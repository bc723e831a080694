#!/usr/bin/env bash
# Packs or installs a program with the files that go with it. The Makefile calls this from the top of the checkout.
#
#   pack.sh deb|tarball PROGRAM ARCHITECTURE VERSION DIRECTORY
#   pack.sh install|uninstall PROGRAM
set -euo pipefail
umask 022

verb=$1 program=$2 arch=${3-} version=${4-} out=${5-}
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
tree=$scratch/holon

# All three ways of installing begin with this tree, which is what the tarball holds.
stage() {
	bin/holon package-files "$tree"
	install -D "$program" "$tree/bin/holon"
	install packaging/install.sh "$tree"
	install -D -m 644 -t "$tree/share/holon/examples" examples/*.yaml
	install -D -m 644 -t "$tree/share/doc/holon" ./*.md
	cp -r docs "$tree/share/doc/holon"
	gzip -9n "$tree"/share/man/man1/*
}

deb() {
	local root=$scratch/root debian_version
	debian_version=$(packaging/version.sh debian "$version")
	DESTDIR=$root PREFIX=/usr "$tree/install.sh" >/dev/null
	mv "$root"/usr/share/zsh/{site-functions,vendor-completions}
	install -D -m 644 packaging/debian/profile.sh "$root/etc/profile.d/holon.sh"
	install -D -t "$root/DEBIAN" packaging/debian/{postinst,prerm,postrm}
	sed -e "s/@VERSION@/$debian_version/; s/@ARCH@/$arch/; s/@SIZE@/$(du -sk --apparent-size "$root" | cut -f1)/" \
		-e "s|@MAINTAINER@|${DEBFULLNAME:-holon maintainers} <${DEBEMAIL:-root@localhost}>|" packaging/debian/control >"$root/DEBIAN/control"
	(cd "$root" && find etc -type f -printf '/%p\n' | sort >DEBIAN/conffiles && find usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
	rm -f "$out"/holon_*_"$arch".deb # people name it by this pattern
	dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$out"
}

tarball() {
	rm -f "$out"/holon_*_"$arch".tar.gz
	tar -C "$scratch" --sort=name --owner=0 --group=0 --mtime="@$SOURCE_DATE_EPOCH" -czf "$out/holon_${version}_$arch.tar.gz" holon
}

# Only the copying runs as root, and only where it has to.
installer() {
	local at=${DESTDIR-}$PREFIX sudo=
	while [ ! -e "$at" ]; do at=$(dirname "$at"); done
	[ -w "$at" ] || sudo=sudo
	$sudo env PREFIX="$PREFIX" DESTDIR="${DESTDIR-}" sh "$tree/install.sh" "$@"
}

stage
case $verb in
deb | tarball) mkdir -p "$out" && $verb ;;
install) installer ;;
uninstall) installer --remove ;;
*) echo "pack.sh: $verb is not deb, tarball, install or uninstall" >&2 && exit 2 ;;
esac
