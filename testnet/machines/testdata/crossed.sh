# The first process of the machine in TestCrossedVolumes. /mnt is its second disk, which has the program.
export PATH=/mnt:/usr/sbin:/usr/bin
mount -t cgroup2 none /sys/fs/cgroup
mount -t tmpfs none /tmp
mkdir /dev/shm && mount -t tmpfs none /dev/shm
modprobe -a fuse loop
ip link set lo up
echo 1 >/proc/sys/kernel/sysrq
dmesg -n 4
cd /mnt && crossed for "$DURATION"
echo "crossed: exit $?"
echo b >/proc/sysrq-trigger
