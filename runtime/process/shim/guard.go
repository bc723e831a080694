package shim

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"holon/runtime/guard"
	"holon/runtime/process/proc"
	"holon/runtime/process/statefile"
)

// A guarded container ends with its lease. The kernel kills only the first process of a container whose shim dies, and the daemon
// that would kill the rest may be away. So a second process, the backstop, watches both the lease and the shim, and the shim watches it.
type guarded struct {
	lease    *guard.Watch
	backstop proc.ID
	lifeline *os.File // the backstop's standard input, which ends with the shim
	ended    atomic.Bool
}

// startGuard returns nil for a container without a lease.
func startGuard(dir string, o *Order) (*guarded, error) {
	if o.Guard == "" {
		return nil, nil
	}
	lease, err := guard.Open(o.Guard)
	if err != nil {
		return nil, err
	}
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	// An update may have replaced this program's file. Its arguments end in "run DIR".
	argv := slices.Concat(os.Args[:len(os.Args)-2], []string{"backstop", dir})
	p, err := os.StartProcess("/proc/self/exe", argv, &os.ProcAttr{
		Files: []*os.File{theirs, os.Stderr, os.Stderr}, Sys: &unix.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return nil, fmt.Errorf("start the second guard of its lease: %w", err)
	}
	g := &guarded{lease: lease, lifeline: ours}
	g.backstop, err = proc.Identify(p.Pid) // not reaped yet, so it is there
	p.Release()
	return g, err
}

// gate says why the program may not start now.
func (g *guarded) gate() error {
	if g == nil {
		return nil
	}
	return g.lease.Gate()
}

// abandon ends the backstop of a program that has not started. It would kill the next try, which has the same control group.
func (g *guarded) abandon() {
	if g != nil && g.backstop.Signal(unix.SIGKILL) == nil {
		_, _ = unix.Wait4(g.backstop.PID, nil, 0, nil)
	}
}

// watch kills the container when its lease ends.
func (g *guarded) watch(o *Order, main proc.ID) {
	if g == nil {
		return
	}
	_, _ = fmt.Fprintln(g.lifeline, main.PID, main.Start) // reapMain notices a backstop that has died
	go func() {
		g.lease.Wait()
		g.ended.Store(true)
		o.killAll(main)
	}()
}

// killedIt reports whether the lease is why the program has ended like this. The backstop may have been the quicker one.
func (g *guarded) killedIt(status unix.WaitStatus) bool {
	return g != nil && status.Signaled() && status.Signal() == unix.SIGKILL && (g.ended.Load() || g.gate() != nil)
}

// killAll kills what can be found of a container without being its subreaper.
func (o *Order) killAll(main proc.ID) {
	_ = main.Signal(unix.SIGKILL)
	if o.Cgroups.Track != "" {
		_ = proc.KillCgroup(o.Cgroups.Track) // endDescendants reports what is left
	} else if main.PID > 0 {
		proc.KillSession(main.PID)
	}
}

// backstop kills the container in dir when its lease or its shim ends.
func backstop(dir string) int {
	surviveSignals()
	_ = os.WriteFile("/proc/self/comm", []byte("holon-backstop"), 0) // or ps calls it "exe"
	var order Order
	if err := statefile.Read(filepath.Join(dir, StartFile), StartFileBytesMax, &order); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	var main proc.ID
	lifeline := bufio.NewReader(os.Stdin)
	_, _ = fmt.Fscanln(lifeline, &main.PID, &main.Start) // without it, the shim has died and the copy below ends at once
	over := make(chan struct{}, 2)
	go func() {
		_, _ = io.Copy(io.Discard, lifeline)
		over <- struct{}{}
	}()
	go func() {
		if lease, err := guard.Open(order.Guard); err == nil {
			lease.Wait()
		}
		over <- struct{}{}
	}()
	shrink()
	<-over
	order.killAll(main)
	return 0
}
