package testnet

import (
	"errors"
	"os"
	"os/exec"
	goruntime "runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// crowdedMin is from how many nodes on they have to spare the machine that they share.
	crowdedMin = 16
	// crowdedSlack is how late their timers may be. A Go program that is waiting for a core
	// otherwise wakes its monitor thread every 20 µs.
	crowdedSlack = 4 * time.Millisecond
	// crowdedJoins is how many of them join through one member. A node that serves every join, with no more of the
	// machine than the others, answers probes too late and is taken for dead.
	crowdedJoins = 5
)

func (t *testnet) crowded() bool { return len(t.state.Nodes) >= crowdedMin }

// joinsEach is how many nodes one member admits.
func (t *testnet) joinsEach() int {
	if t.crowded() {
		return crowdedJoins
	}
	return len(t.state.Nodes)
}

// startDaemon starts a node's process.
func (t *testnet) startDaemon(cmd *exec.Cmd) error {
	if !t.crowded() {
		return cmd.Start()
	}
	// Spare threads would only spin, and a node that gets a fiftieth of a core would take itself for idle and
	// collect far too often. The user's own settings come later and win.
	cmd.Env = append([]string{"GOMAXPROCS=1", "GOGC=100"}, os.Environ()...)

	goruntime.LockOSThread() // the child inherits the slack of this thread
	defer goruntime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(crowdedSlack), 0, 0, 0) // without it the nodes are only slower
	return cmd.Start()
}

// allAtOnce does something to every node. One by one, the rest would be kept busy by each step.
func (t *testnet) allAtOnce(do func(*node) error) error {
	failed := make([]error, len(t.state.Nodes))
	var all sync.WaitGroup
	for i, n := range t.state.Nodes {
		all.Go(func() {
			if err := do(n); err != nil {
				failed[i] = nodeError{n, err}
			}
		})
	}
	all.Wait()
	return errors.Join(failed...)
}
