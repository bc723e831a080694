package nodes

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/daemon"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func NewUninstallCommand(a *client.App) *cobra.Command {
	var where daemon.Where
	var yes, keepData bool
	var move volume.MoveChoice
	c := &cobra.Command{
		Use:   "uninstall",
		Short: "Remove the local node, its service and its data from this machine",
		Long: `Undo 'holon up --install', or 'holon up'. The node hands its pods to the other
members and leaves the cluster. Then its service, network devices, routes,
firewall rules and data directory are removed, including the volumes in it.

The command first lists what it will delete, and asks. Scripts need --yes.
A running node hands over its replicated volumes as for 'holon node leave', and
nothing is removed if it cannot. --move-volumes saves the other volumes too.

The program and its configuration file stay until you remove the package. Images
in Podman and the directories of hostPath volumes are not touched.`,
		Example: `  holon uninstall
  holon uninstall --keep-data   # 'holon up' can bring this node back`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.Socket != "" || a.Kubeconfig != "" || a.Context != "" {
				return term.Usagef("uninstall only works on this machine; choose the node with --data-dir")
			}
			n, err := where.Find()
			if err != nil {
				return err
			}
			if !n.Service && !n.HasData() {
				if _, err := os.Stat(local.SystemDataDir); err == nil && os.Geteuid() != 0 && where.DataDir == "" {
					return fmt.Errorf("the node in %s belongs to root; use sudo", local.SystemDataDir)
				}
				term.Fprintf(a.Out, "nothing to uninstall: no node has used %s\n", n.Dir)
				return nil
			}
			if move.Yes && (keepData || !n.Daemon.Alive()) {
				return term.Usagef("--move-volumes needs a running node, and cannot be used with --keep-data")
			}
			if !keepData && n.HasData() {
				if err := partWithData(cmd.Context(), a, n, &move, yes); err != nil {
					return err
				}
			}
			return uninstall(cmd.Context(), a, n, keepData)
		},
	}
	where.AddFlags(c)
	cli.AddYesFlag(c, &yes)
	move.AddPartingFlag(c)
	c.Flags().BoolVar(&keepData, "keep-data", false, "keep the data directory, and with it the membership and the volumes")
	return c
}

// ownNodeTimeout bounds a question to a daemon that is about to be removed, perhaps because it hangs.
const ownNodeTimeout = 15 * time.Second

func askOwnNode(ctx context.Context, a *client.App, n *daemon.LocalNode, path string, answer any) error {
	c := a.SocketClient(n.Socket())
	c.Timeout = ownNodeTimeout
	return c.Get(ctx, path, nil, answer)
}

// partWithData asks the user which volumes to keep and whether the others may be deleted, and then moves the former to other nodes.
func partWithData(ctx context.Context, a *client.App, n *daemon.LocalNode, move *volume.MoveChoice, yes bool) (err error) {
	c := a.SocketClient(n.Socket())
	c.Timeout = ownNodeTimeout
	var moving []holonv1.VolumeInfo
	if n.Daemon.Alive() {
		if moving, err = move.BeforeParting(ctx, a, c, "", !yes); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if err := agreedToDelete(ctx, a, n, moving, yes); err != nil {
		return err
	}
	if err := volume.HandOver(ctx, a, c, moving); err != nil {
		return fmt.Errorf("nothing was removed: %w", err)
	}
	return nil
}

// agreedToDelete lists the data that will be lost. Unlike elsewhere, a script has to agree too.
func agreedToDelete(ctx context.Context, a *client.App, n *daemon.LocalNode, moving []holonv1.VolumeInfo, yes bool) error {
	volumes, err := n.Volumes()
	if err != nil {
		return fmt.Errorf("cannot tell which volumes would be lost: %w", err)
	}
	lost := []string{"the keys of " + n.Name + " and its copy of the cluster's state"}
	switch {
	case n.Name == "":
		lost[0] = "the keys and state of a node that is not in a cluster"
	case n.Alone:
		lost[0] = "the whole cluster, with all objects and Secrets: " + n.Name + " is its only member"
	}
	if copies := n.Snapshots(); copies > 0 {
		lost = append(lost, term.Plural(copies, "snapshot"))
	}
	var known holonv1.VolumeList
	_ = askOwnNode(ctx, a, n, holonv1.VolumesPath, &known) // only a running node knows the names of the claims
	for _, v := range volumes {
		what := "volume " + v.Name
		for _, k := range known.Items {
			if k.Volume == v.Name && k.Claim != "" {
				what = "the volume of claim " + k.Namespace + "/" + k.Claim
			}
		}
		what += " (" + term.FormatBytes(v.Bytes) + ")"
		if slices.ContainsFunc(moving, func(m holonv1.VolumeInfo) bool { return m.Volume == v.Name }) {
			what += ", after its data has moved to another node"
		}
		lost = append(lost, what)
	}
	term.Fprintf(a.Err, "This stops the pods on this machine and deletes from %s:\n  %s\n", n.Dir, strings.Join(lost, "\n  "))
	c := a.SocketClient(n.Socket())
	c.Timeout = ownNodeTimeout
	return cli.Question{
		Text: "This cannot be undone. Continue?", Yes: yes, Basis: volume.NodeBasis(c, n.Name),
		Script: term.Usagef("nothing was changed; add --yes to delete this data, or --keep-data to keep it"),
	}.Ask(ctx, a)
}

// uninstall removes the service's files last: a second attempt finds the node by them.
func uninstall(ctx context.Context, a *client.App, n *daemon.LocalNode, keepData bool) error {
	told := n.Daemon.Alive() && handOver(ctx, a, n, keepData)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := n.StopService(); err != nil {
		return err
	}
	if err := terminate(ctx, n.Daemon); err != nil {
		return err
	}
	if n.HasData() {
		if err := removeNode(ctx, a, n, keepData); err != nil {
			return err
		}
	}
	if err := n.RemoveService(); err != nil {
		return err
	}
	if !told && !keepData {
		warnStillCounted(a, n)
	}
	term.Fprintf(a.Out, "the node is uninstalled; the holon program and Podman's images are still there\n")
	return nil
}

// handOver has a running node move its pods and, unless it stays a member, leave. It reports whether another member saw that.
func handOver(ctx context.Context, a *client.App, n *daemon.LocalNode, stay bool) bool {
	path := holonv1.LeavePath
	if stay {
		path = holonv1.DrainPath
	}
	var status holonv1.ClusterStatus
	err := askOwnNode(ctx, a, n, holonv1.StatusPath, &status)
	if err == nil {
		err = cli.FollowProgress(ctx, a, a.SocketClient(n.Socket()), path)
	}
	if err == nil && !stay {
		err = awaitExit(ctx, n.Daemon)
	}
	if err != nil {
		a.Warn("the node did not hand over its pods: " + client.ErrorText(err))
		return false
	}
	return slices.ContainsFunc(status.Members, func(m holonv1.MemberInfo) bool { return m.Name != n.Name && m.State == "alive" })
}

func removeNode(ctx context.Context, a *client.App, n *daemon.LocalNode, keepData bool) error {
	defer a.StartProgress("removing pods, network and files").Stop()
	if err := n.StopPods(ctx); err != nil {
		return err
	}
	if disabled, err := n.DisablePodman(); err != nil {
		return err
	} else if disabled {
		term.Fprintf(a.Out, "disabled Podman's socket, which 'holon up' had enabled\n")
	}
	if keepData {
		term.Fprintf(a.Out, "kept %s\n", n.Dir)
		return nil
	}
	foreign, err := n.Delete()
	if len(foreign) > 0 {
		a.Warn(fmt.Sprintf("%s stays, because holon did not create these files in it: %s", n.Dir, strings.Join(foreign, ", ")))
	}
	return err
}
