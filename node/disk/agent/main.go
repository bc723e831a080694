package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	goruntime "runtime"
	"runtime/debug"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/disk/agent/internal/holder"
	"holon/node/disk/agent/internal/volume"
)

// Verb is the first argument with which a program is to call Main.
const Verb = "disk"

const (
	// procsLeast is more than a small machine has cores: threads that wait for the kernel keep their place in Go's scheduler for a while.
	procsLeast = 16
	gcPercent  = 25
	// watchEvery is how often a process looks whether its node still exists.
	watchEvery = 10 * time.Second
)

// Main is the disk process of the data directory in args, or one of its helpers. It returns the exit status. started is called once
// this is known to be the node's only such process.
func Main(args []string, version string, started func(dataDir string)) int {
	err := errors.New("this is an internal command that only 'holon up' runs")
	switch len(args) {
	case 1:
		err = run(DirsOf(args[0]), version, started)
	case 2:
		err = volume.Help(args[0], args[1])
	}
	if err != nil && !errors.Is(err, holder.ErrTaken) {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func run(d Dirs, version string, started func(string)) error {
	if err := os.Mkdir(d.Run, 0o700); d.Run != "" && err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := d.checkRun(); err != nil {
		return err
	}
	h, err := holder.Take(d.Run)
	if err != nil {
		return err
	}
	harden()
	started(d.Data)
	s, err := newServer(d, version, h)
	if err != nil {
		return err
	}
	socket := filepath.Join(d.Run, socketName)
	os.Remove(socket)
	l, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	go watch(d)
	return s.control(l)
}

// harden is for a process that the kernel needs in order to free memory. It does what it is allowed to.
func harden() {
	_, _, _ = syscall.AllThreadsSyscall6(unix.SYS_PRCTL, unix.PR_SET_IO_FLUSHER, 1, 0, 0, 0, 0)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("-1000"), 0)
	goruntime.GOMAXPROCS(max(goruntime.NumCPU(), procsLeast))
	debug.SetGCPercent(gcPercent)
}

// watch ends all processes of an engine whose data directory has been deleted. Nobody could find them any more.
func watch(d Dirs) {
	for range time.Tick(watchEvery) {
		if _, err := os.Stat(d.Data); errors.Is(err, fs.ErrNotExist) {
			os.RemoveAll(d.Run)
			_ = unix.Kill(0, unix.SIGKILL) // its own group
		}
	}
}
