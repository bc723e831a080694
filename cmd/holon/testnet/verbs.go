package testnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/runtime"
)

// startTimeout bounds how long `testnet start` waits for a node to be Ready.
const startTimeout = 60 * time.Second

func (t *commands) killCommand() *cobra.Command {
	var daemonOnly bool
	c := &cobra.Command{
		Use:   "kill NODE...",
		Short: "Simulate a power failure of nodes",
		Long: `Simulate a power failure: the daemon and all containers or processes of the node
are killed at once. Disks survive; 'holon testnet start' starts the node again.`,
		Example:           "  holon testnet kill n2 n3\n  holon testnet kill n2 --daemon-only   # a crash of the daemon; pods keep running",
		Args:              term.Args(1, -1, "the names of nodes, such as n2"),
		ValidArgsFunction: t.completeNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			var announce sync.Once // on stderr: scripts compare stdout
			return t.each(cmd.Context(), args, func(n *testnet, node *node) error {
				announce.Do(func() { term.Fprintf(n.Err, "in the testnet in %s:\n", n.dir) })
				if err := n.holdAddresses(); err != nil {
					return err
				}
				if daemonOnly {
					if err := node.Process.Kill(cmd.Context()); err != nil {
						return err
					}
					node.Process = local.Process{}
					return n.say(node, "daemon killed")
				}
				if err := n.powerCut(cmd.Context(), node); err != nil {
					return err
				}
				node.PausedPods = false
				return n.say(node, "killed")
			})
		},
	}
	c.Flags().BoolVar(&daemonOnly, "daemon-only", false, "kill only the daemon; its pods keep running")
	return c
}

func (t *commands) startCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "start NODE...",
		Example:           `  holon testnet start n2 n3`,
		Short:             "Start killed nodes again with the data on their disk",
		Args:              term.Args(1, -1, "the names of nodes, such as n2"),
		ValidArgsFunction: t.completeNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			return t.change(cmd.Context(), func(n *testnet) error {
				ctx, cancel := context.WithTimeoutCause(cmd.Context(), startTimeout, fmt.Errorf("not Ready within %v", startTimeout))
				defer cancel()
				return n.start(ctx, args)
			})
		},
	}
}

func (t *testnet) start(ctx context.Context, args []string) error {
	nodes, err := t.pick(args)
	if err != nil {
		return err
	}
	if err := t.holdAddresses(); err != nil {
		return err
	}
	if err := t.ensureService(ctx); err != nil {
		return err
	}
	progress := t.StartProgress("waiting for %s to be Ready", strings.Join(args, ", "))
	defer progress.Stop()
	all, ctx := errgroup.WithContext(ctx)
	for _, node := range nodes {
		if node.Process.Alive() {
			if err := t.say(node, "is already running"); err != nil {
				return err
			}
			continue
		}
		running, err := t.launch(ctx, node, "")
		if err != nil {
			return err
		}
		all.Go(func() error { return t.waitReady(running, node, 1) })
	}
	if err := all.Wait(); err != nil {
		t.showFailure(err)
		return err
	}
	for _, node := range nodes {
		if err := t.say(node, "started"); err != nil {
			return err
		}
	}
	return nil
}

func (t *commands) pauseCommand() *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "pause NODE...",
		Example: `  holon testnet pause n2
  holon testnet pause n2 --all   # its pods as well`,
		Short:             "Suspend the daemon of nodes (SIGSTOP)",
		Args:              term.Args(1, -1, "the names of nodes, such as n2"),
		ValidArgsFunction: t.completeNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			return t.each(cmd.Context(), args, func(n *testnet, node *node) error {
				if err := node.signalDaemon(syscall.SIGSTOP); err != nil {
					return err
				}
				if all {
					node.PausedPods = true
					if err := n.freezePods(cmd.Context(), node, true); err != nil {
						return err
					}
				}
				return n.say(node, "paused")
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "suspend its pods as well")
	return c
}

func (t *commands) resumeCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "resume NODE...",
		Example:           `  holon testnet resume n2`,
		Short:             "Resume paused nodes",
		Args:              term.Args(1, -1, "the names of nodes, such as n2"),
		ValidArgsFunction: t.completeNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			return t.each(cmd.Context(), args, func(n *testnet, node *node) error {
				if node.PausedPods {
					if err := n.freezePods(cmd.Context(), node, false); err != nil {
						return err
					}
					node.PausedPods = false
				}
				if err := node.signalDaemon(syscall.SIGCONT); err != nil {
					return err
				}
				// What happened to the partition meanwhile holds for it, too.
				if err := n.block(cmd.Context(), node); err != nil {
					return err
				}
				return n.say(node, "resumed")
			})
		},
	}
}

// signalDaemon signals a daemon that must be there.
func (n *node) signalDaemon(sig syscall.Signal) error {
	if err := n.Process.Signal(sig); errors.Is(err, local.ErrExited) {
		return fmt.Errorf("node %s is down; start it with 'holon testnet start %s'", n.Name, n.Name)
	} else if err != nil {
		return fmt.Errorf("node %s: %w", n.Name, err)
	}
	return nil
}

func (t *commands) partitionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "partition 'GROUP|GROUP...'",
		Short: "Split the testnet into groups that cannot reach each other",
		Long: `Split the testnet into groups of nodes that cannot reach each other. Each daemon
blocks the connections itself, until 'holon testnet heal'; this includes nodes
that are started later. Nodes that you do not name form one more group.`,
		Example:           "  holon testnet partition 'n1,n2|n3,n4,n5'\n  holon testnet partition n1                  # n1 against the rest",
		ValidArgsFunction: t.completeNodes,
		Args:              term.Args(1, 1, "one argument in quotes, such as 'n1,n2|n3'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return t.change(cmd.Context(), func(n *testnet) error {
				groups, err := parsePartition(args[0], n.names())
				if err != nil {
					return err
				}
				n.state.Partition = groups
				if err := n.applyPartition(cmd.Context()); err != nil {
					return err
				}
				var sides []string
				for _, g := range groups {
					sides = append(sides, strings.Join(g, ","))
				}
				_, err = fmt.Fprintf(n.Out, "partitioned: %s\n", strings.Join(sides, " | "))
				return err
			})
		},
	}
}

func (t *commands) healCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "heal",
		Example: `  holon testnet heal`,
		Short:   "End all partitions",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return t.change(cmd.Context(), func(n *testnet) error {
				n.state.Partition = nil
				if err := n.applyPartition(cmd.Context()); err != nil {
					return err
				}
				_, err := fmt.Fprintln(n.Out, "healed")
				return err
			})
		},
	}
}

// applyPartition tells every node that runs what it must not see. Nodes that
// are paused are told when they go on, and those that are down when they start.
func (t *testnet) applyPartition(ctx context.Context) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, n := range t.state.Nodes {
		if state, err := n.Process.State(); err != nil || state == 'T' {
			continue
		}
		all.Go(func() error { return t.block(ctx, n) })
	}
	return all.Wait()
}

// block tells one node what the partition hides from it.
func (t *testnet) block(ctx context.Context, n *node) error {
	err := t.client(n).Post(ctx, "/testnet/block", map[string]any{"peers": t.state.blockedFor(n.Name)}, nil)
	if err != nil {
		return nodeError{n, err}
	}
	return nil
}

func (t *commands) downCommand() *cobra.Command {
	var keep bool
	c := &cobra.Command{
		Use: "down",
		Example: `  holon testnet down
  holon testnet down --keep --dir /tmp/net   # keep the logs`,
		Short: "Stop the testnet and remove everything",
		Args:  term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return t.change(cmd.Context(), func(n *testnet) error {
				progress := n.StartProgress("stopping %s", term.Plural(len(n.state.Nodes), "node"))
				defer progress.Stop()
				if err := n.tearDown(cmd.Context(), keep); err != nil {
					return err
				}
				_, err := fmt.Fprintf(n.Out, "testnet in %s is down\n", n.dir)
				return err
			})
		},
	}
	c.Flags().BoolVar(&keep, "keep", false, "keep the files (logs, databases)")
	return c
}

// tearDown ends every process and container, then removes the files. It goes on
// after a failure, and keeps the state file then, so that it can be repeated.
func (t *testnet) tearDown(ctx context.Context, keep bool) error {
	failed := []error{t.allAtOnce(func(n *node) error { return n.Process.Kill(ctx) })}
	displaced := t.displaced()
	failed = append(failed, t.allAtOnce(func(n *node) error {
		n.Process = local.Process{}
		err := errors.Join(t.killDisks(ctx, n), t.forget(ctx, n), t.endNetwork(ctx, n))
		if displaced { // the rules and routes for these addresses are the other testnet's
			return err
		}
		return errors.Join(err, t.removeRules(n))
	}))
	failed = append(failed, t.endService(ctx))
	for _, n := range t.state.Nodes {
		failed = append(failed, runtime.ForgetMemory(runtime.MemoryDir(local.PodmanDir(t.nodeDir(n))), ""), local.RemoveLeases(t.nodeDir(n)))
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	if err := t.releaseAddresses(ctx); err != nil || keep {
		return err
	}
	return t.removeFiles()
}

func (t *testnet) removeFiles() error {
	var failed []error
	for _, n := range t.state.Nodes {
		failed = append(failed, runtime.RemoveAll(t.nodeDir(n)))
	}
	for _, name := range []string{podmanDirName, local.KubeconfigName} {
		failed = append(failed, runtime.RemoveAll(filepath.Join(t.dir, name)))
	}
	if err := errors.Join(failed...); err != nil {
		return err
	}
	err := errors.Join(os.Remove(t.stateFile()), os.Remove(filepath.Join(t.dir, lockFileName)))
	if t.state.MadeDir {
		err = errors.Join(err, os.Remove(t.dir))
	}
	return err
}

// each runs fn for every named node in turn.
func (t *commands) each(ctx context.Context, args []string, fn func(*testnet, *node) error) error {
	return t.change(ctx, func(n *testnet) error {
		nodes, err := n.pick(args)
		if err != nil {
			return err
		}
		for _, node := range nodes {
			if err := fn(n, node); err != nil {
				return err
			}
		}
		return nil
	})
}

func (t *testnet) say(n *node, what string) error {
	_, err := fmt.Fprintf(t.Out, "%s %s\n", n.Name, what)
	return err
}
