package testnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// timeoutPerPair is generous for one node to meet another on a slow machine.
const timeoutPerPair = 50 * time.Millisecond

// upOptions are the flags of `testnet up`.
type upOptions struct {
	nodes     int
	witnesses int
	runtime   string
	podman    string
	timeout   time.Duration
}

func (t *commands) upCommand() *cobra.Command {
	var o upOptions
	c := &cobra.Command{
		Use:   "up",
		Short: "Start a test cluster and wait until every node is Ready",
		Example: `  holon testnet up --nodes 5
  holon testnet up --nodes 3 --runtime process --dir /tmp/net`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(); err != nil {
				return err
			}
			if !cmd.Flags().Changed("timeout") {
				o.timeout = max(o.timeout, time.Duration(o.nodes*o.nodes)*timeoutPerPair)
			}
			return t.up(cmd.Context(), o)
		},
	}
	f := c.Flags()
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.witnesses, "witnesses", 0, "how many of the nodes, the last ones, only vote and run no pods")
	f.StringVar(&o.runtime, "runtime", "auto", "container runtime: podman, process (plain host processes) or auto, which uses podman "+
		"if it works here")
	f.StringVar(&o.podman, "podman", "", "URL of a Podman service to use, such as unix:///run/podman/podman.sock (default: a private one)")
	f.DurationVar(&o.timeout, "timeout", 90*time.Second,
		"give up if the nodes are not Ready after this time; longer by default above 42 nodes")
	runtimes := cobra.FixedCompletions([]string{"auto", "podman", "process"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc("runtime", runtimes)
	return c
}

func (o upOptions) check() error {
	switch {
	case o.nodes < 1 || o.nodes > maxNodes:
		return term.Usagef("--nodes %d is not between 1 and %d", o.nodes, maxNodes)
	case o.witnesses < 0 || o.witnesses >= o.nodes:
		return term.Usagef("--witnesses %d is not between 0 and %d: they count among --nodes, and one node must run pods", o.witnesses, o.nodes-1)
	case o.runtime != "auto" && o.runtime != "podman" && o.runtime != "process":
		return term.Usagef("--runtime %q is not auto, podman or process", o.runtime)
	case o.runtime == "process" && o.podman != "":
		return term.Usagef("--podman and --runtime process cannot be used together")
	}
	return nil
}

// cleanupTimeout bounds how long a failed `up` takes to tidy up.
const cleanupTimeout = 30 * time.Second

func (t *commands) up(ctx context.Context, o upOptions) error {
	began := time.Now()
	n, unlock, err := t.create(ctx, o)
	if err != nil {
		return err
	}
	defer unlock()
	err = n.bringUp(ctx, o)
	if err != nil {
		n.showFailure(err)
		tidy, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		progress := n.StartProgress("cleaning up")
		defer progress.Stop()
		return errors.Join(err, n.tearDown(tidy, false))
	}
	progress := n.StartProgress("reading the status of every node")
	defer progress.Stop()
	if err := n.printStatus(ctx); err != nil {
		return err
	}
	term.Fprintf(t.Out, "\n%s Ready in %.1f s (runtime: %s), in %s\n\nexport KUBECONFIG=%s\n",
		term.Plural(o.nodes, "node"), time.Since(began).Seconds(), n.state.Runtime, n.dir, filepath.Join(n.dir, local.KubeconfigName))
	return nil
}

// create makes the directory, takes addresses and writes the first state.
func (t *commands) create(ctx context.Context, o upOptions) (n *testnet, unlock func(), err error) {
	n = &testnet{App: t.App}
	for k := 1; k <= o.nodes; k++ {
		n.state.Nodes = append(n.state.Nodes, &node{Name: "n" + strconv.Itoa(k), Index: k, Witness: k > o.nodes-o.witnesses})
	}
	err = t.changeRegistry(ctx, func(r *registry) error {
		octet, reserved, err := r.freeOctet(o.nodes)
		if err != nil {
			return err
		}
		defer closeQuietly(reserved)
		n.state.Octet = octet
		if unlock, err = t.settle(ctx, n); err != nil {
			return err
		}
		if err := n.startHolder(reserved); err != nil {
			defer unlock()
			return errors.Join(err, n.removeFiles())
		}
		r.Last = n.dir
		r.Testnets = append(r.Testnets, registryEntry{n.dir, n.state.Octet})
		return nil
	})
	return n, unlock, err
}

// settle makes the directory of a new testnet, locked and with its first state.
func (t *commands) settle(ctx context.Context, n *testnet) (unlock func(), err error) {
	if n.dir, n.state.MadeDir, err = t.makeDir(n.state.Octet); err != nil {
		return nil, err
	}
	if unlock, err = local.Lock(ctx, filepath.Join(n.dir, lockFileName), 0); err != nil {
		return nil, fmt.Errorf("the directory %s is in use: %w", n.dir, err)
	}
	if err := n.save(); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// maxUnixPath is the longest path of a unix socket on Linux, unix(7).
const maxUnixPath = 107

// makeDir returns the directory of a new testnet: the named one, which must be
// new or empty, or a new one among the user's state.
func (t *commands) makeDir(octet int) (dir string, made bool, err error) {
	dir = filepath.Join(stateDir(), fmt.Sprintf("testnet-%d", octet))
	if t.dir != "" {
		if dir, err = filepath.Abs(t.dir); err != nil {
			return "", false, err
		}
	}
	if n := len(filepath.Join(dir, "n"+strconv.Itoa(maxNodes), local.SocketName)); n > maxUnixPath {
		return "", false, fmt.Errorf("the path %s is %d characters too long for the nodes' sockets; use a shorter --dir", dir, n-maxUnixPath)
	}
	entries, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return dir, true, os.MkdirAll(dir, 0o700)
	case err != nil:
		return "", false, err
	}
	if _, err := os.Stat(filepath.Join(dir, stateFileName)); err == nil {
		return "", false, fmt.Errorf("there is already a testnet in %s; remove it with 'holon testnet down --dir %s', or choose another --dir",
			dir, dir)
	}
	for _, e := range entries {
		if e.Name() != lockFileName { // left by an `up` that did not get far
			return "", false, fmt.Errorf("the directory %s is not empty (%s); choose a new or empty --dir", dir, e.Name())
		}
	}
	return dir, false, nil
}

// bringUp starts every node and returns when all are Ready in all views.
func (t *testnet) bringUp(ctx context.Context, o upOptions) error {
	ctx, cancel := context.WithTimeoutCause(ctx, o.timeout, fmt.Errorf("the nodes were not Ready within %v", o.timeout))
	defer cancel()
	progress := t.StartProgress("choosing a runtime")
	defer progress.Stop()
	if err := t.chooseRuntime(ctx, o, progress); err != nil {
		return err
	}
	if err := t.save(); err != nil {
		return err
	}
	if err := t.launchAll(ctx, progress); err != nil {
		return err
	}
	return t.writeKubeconfig()
}

// launchAll starts the first node, which creates the cluster, then the others,
// and waits until each node sees all of them Ready.
func (t *testnet) launchAll(ctx context.Context, progress *term.Progress) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	launch := func(n *node, token string) error {
		running, err := t.launch(ctx, n, token)
		if err == nil { // the first daemon that exits ends all waiting
			context.AfterFunc(running, func() { fail(context.Cause(running)) })
		}
		return err
	}
	first, rest := t.state.Nodes[0], t.state.Nodes[1:]
	progress.Update("starting n1, which creates the cluster")
	if err := launch(first, ""); err != nil {
		return err
	}
	if err := t.waitReady(ctx, first, 1); err != nil {
		return err
	}
	var view holonv1.ClusterStatus
	if err := t.client(first).Get(ctx, client.StatusPath, nil, &view); err != nil {
		return nodeError{first, err}
	}
	t.state.Cluster = view.Cluster
	if err := t.save(); err != nil {
		return err
	}
	if len(rest) == 0 {
		return nil
	}
	for i, joining := range slices.Collect(slices.Chunk(rest, t.joinsEach())) {
		member := t.state.Nodes[i]
		if err := t.waitReady(ctx, member, 1); err != nil {
			return err
		}
		answer, err := t.client(member).CreateToken(ctx, len(joining), time.Hour)
		if err != nil {
			return nodeError{member, err}
		}
		for _, n := range joining {
			if err := launch(n, answer.Token); err != nil {
				return err
			}
		}
	}
	progress.Update("waiting until all %d nodes are Ready", len(t.state.Nodes))
	for _, n := range slices.Concat(rest, []*node{first}) { // one watch at a time, and last of the node that is busiest
		if err := t.waitReady(ctx, n, len(t.state.Nodes)); err != nil {
			return err
		}
	}
	return nil
}

// nodeError is a failure of one node.
type nodeError struct {
	node *node
	err  error
}

func (e nodeError) Error() string { return e.node.Name + ": " + e.err.Error() }
func (e nodeError) Unwrap() error { return e.err }

// maxLogLines bounds what showFailure prints.
const maxLogLines = 15

// showFailure prints the end of the failing node's log before it is removed.
func (t *testnet) showFailure(err error) {
	var failed nodeError
	if !errors.As(err, &failed) {
		return
	}
	data, readErr := os.ReadFile(t.logFile(failed.node))
	if readErr != nil || len(data) == 0 {
		return
	}
	lines := strings.Split(strings.TrimRight(string(data), "\n"), "\n")
	lines = lines[max(0, len(lines)-maxLogLines):]
	term.Fprintf(t.Err, "The last lines of %s's log:\n  %s\n", failed.node.Name, strings.Join(lines, "\n  "))
}
