// Package testnet runs a cluster of real nodes on this machine, each a process with an address
// of its own, and breaks it: 'holon testnet'. What it keeps of one is in the testnet's directory.
package testnet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

const testnetLong = `Run a test cluster on this machine. Every node is a real 'holon up' process with
its own address (127.77.K.1 for node nK), and all faults are real: killed
processes, suspended processes, blocked connections. The nodes keep running
after the command exits.

Commands apply to the testnet that was started last; use --dir for another one.`

const testnetExample = `  holon testnet up --nodes 5
  holon testnet kill n2                     # simulate a power failure of n2
  holon testnet partition 'n1,n2|n3,n4,n5'  # split the cluster in two
  holon testnet status
  holon testnet heal
  holon testnet start n2
  holon testnet exec n3 -- curl http://web/ # a Service, as pods of n3 see it
  holon testnet down                        # stop and remove everything`

func NewCommand(a *client.App) *cobra.Command {
	t := &commands{App: a}
	c := term.GroupCommand("testnet", "Run a test cluster on this machine and simulate failures", testnetLong, testnetExample,
		t.upCommand(), t.statusCommand(), t.killCommand(), t.startCommand(), t.pauseCommand(), t.resumeCommand(),
		t.partitionCommand(), t.healCommand(), t.execCommand(), t.loadImageCommand(), t.logsCommand(), t.downCommand(),
		holdCommand())
	c.PersistentFlags().StringVar(&t.dir, "dir", "", "directory of the testnet (default: that of the one started last)")
	_ = c.MarkPersistentFlagDirname("dir")
	return c
}

// commands holds what the verbs share.
type commands struct {
	*client.App
	dir string
}

// testnet is one testnet, opened by a verb.
type testnet struct {
	*client.App
	dir   string
	state state
}

// find locates the testnet that a verb means.
func (t *commands) find() (string, error) {
	if t.dir != "" {
		return filepath.Abs(t.dir)
	}
	return Last()
}

// open reads a testnet without locking it: for verbs that only look.
func (t *commands) open() (*testnet, error) {
	dir, err := t.find()
	if err != nil {
		return nil, err
	}
	n := &testnet{App: t.App, dir: dir}
	err = local.ReadJSON(n.stateFile(), &n.state)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no testnet in %s; start one with 'holon testnet up'", dir)
	}
	return n, err
}

// lockTimeout bounds the wait for another verb. The longest is an `up`, which
// gives up by itself.
const lockTimeout = 3 * time.Minute

// change opens a testnet, lets fn change it while no other verb can, and saves
// the state, also when fn fails half-way.
func (t *commands) change(ctx context.Context, fn func(*testnet) error) error {
	dir, err := t.find()
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, stateFileName)); err != nil {
		_, err := t.open()
		return err
	}
	wait := t.StartProgress("waiting for another command on the testnet in %s", dir)
	unlock, err := local.Lock(ctx, filepath.Join(dir, lockFileName), lockTimeout)
	wait.Stop()
	if errors.Is(err, local.ErrLocked) {
		return fmt.Errorf("the testnet in %s is still locked after %v: %w", dir, lockTimeout, err)
	}
	if err != nil {
		return err
	}
	defer unlock()
	n, err := t.open()
	if err != nil {
		return err
	}
	return errors.Join(fn(n), n.saveIfThere())
}
