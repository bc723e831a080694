#!/bin/bash
# Runs a command with the Podman of a conda prefix, in a network and with mounts of its own. Needs root.
#   podman5.sh PREFIX rootful|rootless PROGRAM-FILE [ARG...]
set -eu
[ -n "${PODMAN5_INSIDE:-}" ] || PODMAN5_INSIDE=1 exec unshare --net --mount "$0" "$@"
prefix=$(realpath "$1") mode=$2
shift 2

mount -t sysfs sysfs /mnt && mount --rbind /sys/fs/cgroup /mnt/fs/cgroup && mount --move /mnt /sys # shows this network's devices
mkdir -p /run/netns && mount -t tmpfs none /run/netns
ip link set lo up
ip link add lan type veth peer name wire
ip addr add 192.0.2.10/24 dev lan
ip link set lan up
ip link set wire up
ip route add default dev lan

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
mkdir "$work/bin"

# holon gives its private services a configuration of their own, so the helpers are named by a wrapper. conda-forge has no pasta
# and no catatonit; the latter is the host's.
cat >"$work/containers.conf" <<CONF
[engine]
helper_binaries_dir = ["$prefix/lib/podman", "$prefix/libexec/podman", "$prefix/bin", "/usr/libexec/podman", "/usr/lib/podman"]
conmon_path = ["$prefix/bin/conmon"]
[engine.runtimes]
runc = ["$prefix/bin/runc"]
[network]
default_rootless_network_cmd = "slirp4netns"
CONF
cat >"$work/bin/podman" <<WRAPPER
#!/bin/sh
CONTAINERS_CONF_OVERRIDE="$work/containers.conf" exec "$prefix/bin/podman" "\$@"
WRAPPER
chmod 755 "$work/bin/podman"
export PATH=$work/bin:$PATH
podman --version | grep ' 5\.'

if [ "$mode" = rootful ]; then
	"$@"
	exit
fi

# The user nobody gets what a user of rootless Podman has: subordinate IDs, a runtime directory and the tun device.
for ids in subuid subgid; do
	echo nobody:200000:65536 >"$work/$ids"
	mount --bind "$work/$ids" "/etc/$ids"
done
mount -t tmpfs -o mode=755 none /dev/net
mkdir -p /dev/mqueue && mount -t mqueue none /dev/mqueue # which hostIPC shows
mknod -m 666 /dev/net/tun c 10 200
install -d -o nobody -m 700 "$work/run" "$work/home"
install -m 755 "$1" "$work/bin/program" # go test keeps its binary to itself
shift
mount --make-rshared /
setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups env HOME="$work/home" USER=nobody XDG_RUNTIME_DIR="$work/run" \
	"$work/bin/program" "$@" || failed=$?
# Podman leaves a process that keeps its user namespace.
find "$work/run" -name pause.pid -exec sh -c 'kill "$(cat "$1")"' - {} \;
exit "${failed:-0}"
