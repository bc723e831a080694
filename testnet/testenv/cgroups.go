package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// cgroupsVariable tells a process that it has control groups of its own.
const cgroupsVariable = "HOLON_TEST_CGROUPS"

// IsolateCgroups gives a suite a cgroup namespace, so that it sees only the control groups that it has made. Every Podman of the
// machine makes its pods under one parent, and other suites run at the same time.
//
// TestMain calls it after Isolate(AsMachine), and it works like that: it runs the program again, and exits as that does.
// It returns at once where [Machine] cannot be met.
func IsolateCgroups() {
	if os.Getenv(cgroupsVariable) != "" || Machine() != nil {
		return
	}
	self, err := os.Executable()
	if err != nil {
		exitAs(err)
	}
	root := fmt.Sprint("holon-test-", os.Getpid())
	cmd := exec.Command("sh", append([]string{"-ec", enterCgroups, root, self}, os.Args[1:]...)...)
	cmd.Env = append(os.Environ(), cgroupsVariable+"="+root)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	err = run(cmd)
	exitAs(errors.Join(err, Script(`for g in /sys/fs/cgroup/`+root+` /sys/fs/cgroup/*/`+root+`; do [ ! -e $g ] || find $g -type d -delete; done`)()))
}

// enterCgroups runs its arguments in a namespace whose root is the new group $0 of each hierarchy.
//
// A cgroup namespace is rooted at the groups of the process that creates it, so a child joins the new groups and creates it.
// On cgroups v1 the suite stays in its old groups, and so keeps its limits and its share of the CPU. On v2 it has to move into a
// leaf of the new group, or the kernel would not let Podman put containers there.
const enterCgroups = `
	export MOUNTS="$(grep -E '^\S+ /sys/fs/cgroup\S* cgroup2? ' /proc/mounts | sort -u)"
	hierarchies=$(echo "$MOUNTS" | cut -d' ' -f2)
	for at in $hierarchies; do
		mkdir $at/$0
		for f in cpuset.cpus cpuset.mems; do [ ! -e $at/$f ] || cat $at/$f >$at/$0/$f; done
	done
	space=$(mktemp)
	sh -ec 'for at in $2; do echo $$ >$at/$0/cgroup.procs; done; exec unshare --cgroup=$1 true' $0 $space "$hierarchies"
	exec 3<$space; umount --lazy $space; rm $space
	for at in $hierarchies; do
		[ -e $at/cgroup.controllers ] || continue
		for controller in $(cat $at/cgroup.controllers); do echo +$controller >$at/cgroup.subtree_control; done
		mkdir $at/$0/suite; echo $$ >$at/$0/suite/cgroup.procs
	done
	exec nsenter --cgroup=/proc/self/fd/3 sh -ec '
		echo "$MOUNTS" | while read -r source at type options _; do umount --lazy $at; mount -t $type -o $options $source $at; done
		exec "$@" 3<&-' - "$@"`
