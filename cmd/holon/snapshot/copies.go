package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

const snapshotsPath = holonv1.Path + "/snapshots"

// pollInterval is the pace at which `snapshot create --wait` looks.
const pollInterval = 300 * time.Millisecond

func pathOf(name string) string { return snapshotsPath + "/" + url.PathEscape(name) }

func createCommand(a *app) *cobra.Command {
	var nodes []string
	var wait bool
	var timeout time.Duration
	c := &cobra.Command{
		Use:   "create NAME",
		Short: "Keep a copy of the cluster state on the nodes' own disks",
		Long: `Create a Snapshot, an object that makes nodes keep a copy of the cluster state
on their own disks. ('kubectl create' of a Snapshot does the same.) Each node
writes its copy when it hears of the Snapshot, so copies can differ slightly,
and during a partition each copy contains the state of its own side. The copies
are kept until the Snapshot is deleted.

A node keeps at most 16 copies, and writes none if its disk does not have enough
space; it reports that and tries again. These copies protect against mistakes,
not against the loss of all disks: for that, save one elsewhere with
'holon snapshot save FILE --of NAME'.`,
		Example: `  holon snapshot create before-upgrade --wait
  holon snapshot create before-upgrade --nodes n1,n3`,
		Args: term.Args(1, 1, "a name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			s := kinds.Snapshot{ObjectMeta: metav1.ObjectMeta{Name: args[0]}, Spec: kinds.SnapshotSpec{Nodes: nodes}}
			s.APIVersion, s.Kind = "holon.dev/v1", "Snapshot"
			if err := c.Post(cmd.Context(), snapshotsPath, s, nil); err != nil {
				return err
			}
			term.Fprintf(a.Out, "snapshot.holon.dev/%s created\n", args[0])
			if !wait {
				return nil
			}
			ctx, cancel := client.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			return a.waitForCopies(ctx, c, args[0])
		},
	}
	c.Flags().StringSliceVar(&nodes, "nodes", nil, "nodes that keep a copy (default: all)")
	c.Flags().BoolVar(&wait, "wait", false, "wait until every reachable node has written its copy or failed to")
	c.Flags().DurationVar(&timeout, "timeout", time.Minute, "with --wait: how long to wait; 0: no limit")
	return c
}

// waitForCopies waits until no copy is on its way any more, and fails unless all are there.
func (a *app) waitForCopies(ctx context.Context, c *client.Client, name string) error {
	for {
		var s kinds.Snapshot
		if err := c.Get(ctx, pathOf(name), nil, &s); err != nil {
			return client.TimeoutCause(ctx, err)
		}
		switch s.Status.Phase {
		case "", "Pending":
		case "Kept":
			term.Fprintf(a.Out, "kept by %s\n", term.Plural(len(s.Status.Copies), "node"))
			return nil
		default:
			a.printCopies([]kinds.Snapshot{s})
			return fmt.Errorf("snapshot %s is %s", name, s.Status.Phase)
		}
		select {
		case <-ctx.Done():
			a.printCopies([]kinds.Snapshot{s})
			return fmt.Errorf("gave up waiting for snapshot %s: not every node has its copy yet; the nodes keep trying", name)
		case <-time.After(pollInterval):
		}
	}
}

func listCommand(a *app) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List the copies that nodes keep",
		Example: "  holon snapshot ls\n  holon snapshot ls -o json\n  kubectl get snapshots",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var list struct {
				Items []kinds.Snapshot `json:"items"`
			}
			if err := c.Get(cmd.Context(), snapshotsPath, nil, &list); err != nil {
				return err
			}
			switch {
			case output != "":
				return term.Print(a.Out, output, list)
			case len(list.Items) == 0:
				term.Fprintf(a.Out, "no snapshots\n")
			default:
				a.printCopies(list.Items)
			}
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func (a *app) printCopies(list []kinds.Snapshot) {
	var rows [][]string
	for i := range list {
		for _, k := range list[i].Status.Copies {
			objects, size, taken := "-", "-", "-"
			if k.SHA256 != "" {
				objects, size, taken = fmt.Sprint(k.Objects), term.FormatBytes(k.Bytes), cmp.Or(k.TakenAt, "-")
			}
			message := k.Message
			if len(k.Also) > 0 {
				message = strings.TrimPrefix(message+"; also of --uid "+strings.Join(k.Also, ", "), "; ")
			}
			rows = append(rows, []string{list[i].Name, k.Node, k.State, objects, size, taken, message})
		}
	}
	term.PrintTable(a.Out, []string{"SNAPSHOT", "NODE", "STATE", "OBJECTS", "SIZE", "TAKEN", "MESSAGE"}, rows)
}

func removeCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "rm NAME...",
		Aliases: []string{"remove", "delete"},
		Short:   "Delete Snapshots and the copies that nodes keep for them",
		Example: "  holon snapshot rm before-upgrade",
		Args:    term.Args(1, 100, "the names of Snapshots, see 'holon snapshot ls'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var failed []error
			for _, name := range args {
				if err := typed.Delete(cmd.Context(), c, pathOf(name)); err != nil {
					failed = append(failed, err)
				} else {
					term.Fprintf(a.Out, "snapshot.holon.dev/%s deleted; each node removes its copy when it hears of this\n", name)
				}
			}
			return errors.Join(failed...)
		},
	}
}

// copyRef names a copy that a node keeps for a Snapshot.
type copyRef struct{ of, node, uid string }

func (k *copyRef) addFlags(c *cobra.Command, what string) {
	c.Flags().StringVar(&k.of, "of", "", what+" that nodes keep for this Snapshot, see 'holon snapshot ls'")
	c.Flags().StringVar(&k.node, "node", "", "with --of: use the copy on this node (default: any available copy)")
	c.Flags().StringVar(&k.uid, "uid", "", "with --of: UID of a Snapshot that lost its name when two sides of a partition merged")
}

// fetchTo streams a copy to out, and checks all of it and that it is one that the Snapshot's
// status names.
func fetchTo(ctx context.Context, c *client.Client, k copyRef, out io.Writer, wait *term.Progress) (summary, error) {
	query := url.Values{}
	if k.node != "" {
		query.Set("node", k.node)
	}
	if k.uid != "" {
		query.Set("uid", k.uid)
	}
	info, err := saveFrom(ctx, c, client.Request{Path: pathOf(k.of) + "/data", Query: query, Accept: "*/*"}, out, wait)
	if err != nil {
		return info, err
	}
	var s kinds.Snapshot
	if err := c.Get(ctx, pathOf(k.of), nil, &s); err != nil {
		return info, err
	}
	if k.uid != "" && k.uid != string(s.UID) {
		if info.UID != k.uid {
			return info, fmt.Errorf("received a copy of the wrong Snapshot, with UID %s", info.UID)
		}
		return info, nil // nobody tells the sum of that one
	}
	var sums []string
	for _, at := range s.Status.Copies {
		if at.Node != info.Node || at.SHA256 == "" {
			continue
		}
		if at.SHA256 == info.SHA256 {
			return info, nil
		}
		sums = append(sums, at.SHA256)
	}
	return info, fmt.Errorf("the copy received from %s has the SHA-256 %s, expected %s",
		info.Node, info.SHA256, cmp.Or(strings.Join(sums, " or "), "none: the node no longer keeps that copy"))
}

// fetchFile puts a copy into a file for a while, for who reads it twice.
func (a *app) fetchFile(ctx context.Context, k copyRef) (file string, remove func(), err error) {
	c, err := a.Connect()
	if err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp("", "holon-snapshot-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }
	wait := a.StartProgress("fetching a copy of snapshot %s through %s", k.of, c.Server)
	defer wait.Stop()
	file = dir + "/" + k.of + ".snap"
	if err := cli.WriteFile(file, func(out io.Writer) error { _, err := fetchTo(ctx, c, k, out, wait); return err }); err != nil {
		remove()
		return "", nil, err
	}
	return file, remove, nil
}
