#!/usr/bin/env bash
# Prints what a build calls itself. The Makefile and pack.sh call this from the top of the tree.
#
#   version.sh                  the program's version: 0.3.0, or 0.3.0-dev+2fd23ed before that release
#   version.sh debian VERSION   that version for a Debian package; needs SOURCE_DATE_EPOCH
set -euo pipefail

# Builds that differ need different versions: a daemon replaces its network process only if that has another one.
program() {
	local number commit=
	number=$(<cmd/holon/VERSION)
	if [ -e .git ]; then commit=$(git describe --always --dirty --exclude '*' 2>/dev/null || true); fi
	case $number+$commit in
	*-dev+?* | *-dirty) echo "$number+$commit" ;;
	*) echo "$number" ;;
	esac
}

# A tilde sorts before the release itself. Commit hashes have no order, so the time of the commit goes first.
debian() {
	local time
	time=$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)
	case $1 in
	[0-9]*.*-dev*) echo "${1%%-dev*}~dev.$time${1#*-dev}" ;;
	[0-9]*.* | v[0-9]*) echo "${1#v}" ;;
	*) echo "0~$time.$1" ;; # make VERSION=anything
	esac | tr - +
}

"${@:-program}"
