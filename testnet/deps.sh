#!/usr/bin/env bash
# deps.sh "PACKAGE..." "COMMAND..."
#
# Installs the Debian packages that are missing, and never removes one. Where there is no dpkg, it only looks for the commands.
set -euo pipefail
read -ra packages <<<"$1"
read -ra commands <<<"$2"

fail() { printf 'deps: %s\n' "$@"; exit 1; }

if ! command -v dpkg-query >/dev/null; then
	for command in "${commands[@]}"; do
		command -v "$command" >/dev/null || fail "this is not Debian and $command is missing; install what corresponds to: ${packages[*]}"
	done
	exit 0
fi

# A package that provides another stands in for it, as Docker's containerd.io does for runc.
present=$(dpkg-query -W -f='${db:Status-Status} ${Package} ${Provides}\n' | sed -n 's/^installed //p' | tr -s ' ,' '\n')
missing=()
for package in "${packages[@]}"; do
	grep -qxF "$package" <<<"$present" || missing+=("$package")
done
[ ${#missing[@]} != 0 ] || exit 0

install=(apt-get install --no-install-recommends "${missing[@]}")
by_hand="as root, run: apt-get update && ${install[*]}"
as_root=()
if [ "$(id -u)" != 0 ]; then
	command -v sudo >/dev/null || fail "missing: ${missing[*]}" "this needs root and there is no sudo; $by_hand"
	as_root=(sudo)
fi

echo "deps: installing ${missing[*]}"
"${as_root[@]}" apt-get update -qq || fail "apt-get update failed; $by_hand"
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive "${install[@]}" --no-remove -y -qq >/dev/null && exit 0
in_the_way=$("${install[@]}" --simulate 2>/dev/null | sed -n 's/^Remv \([^ ]*\).*/\1/p' | xargs) || true
[ -z "$in_the_way" ] || fail "nothing was installed, because apt would remove $in_the_way" "if you can do without that, then $by_hand"
fail "apt-get failed; $by_hand"
