// Package nodes has the verbs that add, empty and remove nodes, and those for their
// credentials.
package nodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/daemon"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/node/api/access"
	"holon/node/api/holonv1"
)

// leaveOptions are the flags of node leave.
type leaveOptions struct {
	yes  bool
	move volume.MoveChoice
}

func NewNodeCommand(a *client.App) *cobra.Command {
	var o leaveOptions
	var where daemon.Where
	leave := &cobra.Command{
		Use:     "leave",
		Example: "  holon node leave\n  holon node leave --move-volumes",
		Short:   "Remove the local node from the cluster for good",
		Long: `Remove the local node from the cluster for good. Its pods move to other nodes,
the other nodes stop counting it, and its identity becomes invalid. To pause a
node, use 'holon down' or just switch it off.

Replicated volumes of which it is the primary move first, with the other claims
of their pods. If one cannot move, or cannot do without its copy here, the node
stays a member, and the command says why. --move-volumes=false leaves anyway.

With --move-volumes the data of all other claims moves too. Otherwise claims that
have their only data here are listed, and on a terminal you are asked whether to
move it, and to confirm.

A stopped node can leave too, but it cannot tell the other members: run 'holon
node evict' on one of them afterwards. Either way the volumes stay on disk, and
the machine can join any cluster.`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := leave(cmd.Context(), a, where, o); err != nil {
				return err
			}
			_, err := fmt.Fprintln(a.Out, "left the cluster")
			return err
		},
	}
	cli.AddYesFlag(leave, &o.yes)
	o.move.AddPartingFlag(leave)
	where.AddFlags(leave)
	return term.GroupCommand("node", "Remove a node from the cluster, or change its runtime", "",
		"  holon node leave\n  holon node evict n3\n  holon node forget n3 --force\n  holon node runtime process",
		leave, newEvictCommand(a), newForgetCommand(a), newMovedCommand(a), daemon.NewRejoinCommand(a.Version), daemon.NewRuntimeCommand())
}

// leave ends the membership of the node that the flags name, or else of this machine's.
func leave(ctx context.Context, a *client.App, where daemon.Where, o leaveOptions) error {
	flagged := a.Socket != "" || a.Kubeconfig != "" || a.Context != ""
	if flagged && where.DataDir != "" {
		return term.Usagef("--data-dir cannot be used with --socket, --kubeconfig or --context")
	}
	if where.DataDir != "" || !flagged && os.Getenv("KUBECONFIG") == "" {
		n, err := where.Find()
		switch {
		case err != nil:
			return err
		case n.Name != "":
			return leaveHere(ctx, a, n, o)
		case where.DataDir != "" || n.HasData():
			return fmt.Errorf("%s holds no member of a cluster, so there is nothing to leave", n.Dir)
		}
	}
	c, err := a.Connect()
	if err != nil {
		return err
	}
	if c.Context == access.AnyNode {
		return term.Usagef("the context %s leads to whichever node holds a floating address; name the node that leaves with --context", c.Context)
	}
	c.Stay() // or another node would leave in its place
	return askToLeave(ctx, a, c, o)
}

func askToLeave(ctx context.Context, a *client.App, c *client.Client, o leaveOptions) error {
	if err := o.move.Part(ctx, a, c, "", !o.yes); err != nil {
		return err
	}
	if err := volume.AgreedToPart(ctx, a, c, "", o.yes); err != nil {
		return err
	}
	return cli.FollowProgress(ctx, a, c, holonv1.LeavePath)
}

// leaveHere returns once the data directory is free for the next `holon up`.
func leaveHere(ctx context.Context, a *client.App, n *daemon.LocalNode, o leaveOptions) error {
	if n.Daemon.Alive() {
		if err := askToLeave(ctx, a, a.SocketClient(n.Socket()), o); err != nil {
			return err
		}
		if err := awaitExit(ctx, n.Daemon); err != nil {
			return err
		}
		return n.StopService() // at the next boot it would create a cluster
	}
	if o.move.Yes {
		return fmt.Errorf("%s is not running, so its volumes cannot move; start it with 'holon up' first", n.Name)
	}
	question := cli.Question{Text: n.Name + " is not running, so its pods will be stopped, not moved. Leave the cluster for good?", Yes: o.yes}
	if n.Alone {
		question.Text = n.Name + " is the only member, so its cluster ends and its pods stop. Continue?"
	}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	if err := n.Leave(ctx); err != nil {
		return err
	}
	warnStillCounted(a, n)
	return nil
}

// warnStillCounted follows a departure that no other member has heard of.
func warnStillCounted(a *client.App, n *daemon.LocalNode) {
	if n.Name != "" && !n.Alone {
		a.Warn(fmt.Sprintf("the other members were not told and still count %s; on one of them, run: holon node evict %[1]s", n.Name))
	}
}

// exitTime bounds how long a daemon may take to end after SIGTERM.
const exitTime = 30 * time.Second

func NewDownCommand(a *client.App) *cobra.Command {
	var where daemon.Where
	c := &cobra.Command{
		Use:     "down",
		Example: `  holon down`,
		Short:   "Drain and stop the local node",
		Long: `Move the pods of the local node to other nodes, stop those that remain, and stop
the daemon. The node stays a member of the cluster; 'holon up' starts it again.
A replicated volume goes to a copy that is in step, if its pods can run there.

To stop only the daemon and leave its pods running, press Ctrl-C on 'holon up'.
'holon down' can still stop those pods afterwards.`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if where.DataDir == "" && a.Socket != "" {
				where.DataDir = filepath.Dir(a.Socket)
			}
			if where.DataDir == "" && a.Context != "" {
				return term.Usagef("down stops a node of this machine, not that of --context; use --data-dir, or 'holon drain NODE' for another")
			}
			n, err := where.Find()
			if err != nil {
				return err
			}
			if err := down(cmd.Context(), a, n); err != nil {
				return err
			}
			_, err = fmt.Fprintln(a.Out, "the node is down")
			return err
		},
	}
	where.AddFlags(c)
	return c
}

func down(ctx context.Context, a *client.App, n *daemon.LocalNode) error {
	if !n.Daemon.Alive() {
		if n.Name == "" {
			return fmt.Errorf("no node is running in %s; choose another directory with --data-dir", n.Dir)
		}
		defer a.StartProgress("stopping the pods of %s", n.Name).Stop()
		return n.StopPods(ctx)
	}
	if err := cli.FollowProgress(ctx, a, a.SocketClient(n.Socket()), holonv1.DrainPath); err != nil {
		return fmt.Errorf("the node could not be drained, so it keeps running: %w", err)
	}
	return terminate(ctx, n.Daemon)
}

func terminate(ctx context.Context, p local.Process) error {
	if err := p.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, local.ErrExited) {
		return err
	}
	return awaitExit(ctx, p)
}

func awaitExit(ctx context.Context, p local.Process) error {
	ctx, cancel := context.WithTimeout(ctx, exitTime)
	defer cancel()
	if err := p.Wait(ctx); err != nil {
		return fmt.Errorf("the daemon (pid %d) did not stop within %v; see its log", p.PID, exitTime)
	}
	return nil
}

func NewKubeconfigCommand(a *client.App) *cobra.Command {
	var dir string
	var ask access.CredentialRequest
	var ttl time.Duration
	c := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Print a kubeconfig for yourself or for another user",
		Long: `Print the kubeconfig of the local node's owner, who has full access. It has a
context for each member. If the cluster has a floating address, the current
context is any.node, which leads there and so outlives any one node. Otherwise,
on a node with --advertise, it is NODE.advertised, which other sites can reach.

With --user, create a credential for another user and print a kubeconfig with
it. The user's rights come from the Roles and RoleBindings of that user and the
groups; create them with 'kubectl create rolebinding'. The credential's serial
number, which you need to revoke it, is printed to stderr.

With --ttl the credential expires, according to the time of day that most
reachable nodes agree on.`,
		Example: `  holon kubeconfig > ~/.kube/config
  KUBECONFIG=<(holon kubeconfig) kubectl get nodes
  holon kubeconfig --user eve --group devs --ttl 720h > eve.kubeconfig
  holon kubeconfig --user ci --token --ttl 1h > ci.kubeconfig`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case cmd.Flags().Changed("ttl") && ttl < time.Second:
				return term.Usagef("--ttl must be at least 1s, such as 24h; leave it out for a credential that does not expire")
			case ask.User != "" && dir != "":
				return term.Usagef("--data-dir cannot be used with --user, which needs a running node")
			case ask.User != "":
				ask.TTLSeconds = int64(ttl / time.Second)
				return printKubeconfigFor(cmd.Context(), a, ask)
			case len(ask.Groups) > 0 || ttl > 0 || ask.Token:
				return term.Usagef("--group, --ttl and --token only work with --user")
			}
			if dir == "" {
				dir = local.DataDir()
				if a.Socket != "" {
					dir = filepath.Dir(a.Socket)
				}
			}
			data, err := os.ReadFile(filepath.Join(dir, local.KubeconfigName))
			if errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("no node has used %s; start one with 'holon up', or choose another --data-dir", dir)
			}
			if err != nil {
				return fmt.Errorf("cannot read the node's kubeconfig: %w", err)
			}
			if data, err = access.ForElsewhere(data); err != nil {
				return err
			}
			_, err = term.Exact(a.Out).Write(data)
			return err
		},
	}
	c.Flags().StringVar(&dir, "data-dir", "", "data directory of the node (default: as for 'holon up')")
	_ = c.MarkFlagDirname("data-dir")
	c.Flags().StringVar(&ask.User, "user", "", "create a credential for this user")
	c.Flags().StringSliceVar(&ask.Groups, "group", nil, "groups of the user; system:masters has full access")
	c.Flags().DurationVar(&ttl, "ttl", 0, "how long the credential is valid (default: no limit)")
	c.Flags().BoolVar(&ask.Token, "token", false, "create a bearer token instead of a certificate")
	return c
}
