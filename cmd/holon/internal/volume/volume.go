// Package volume is `holon volume`, and what the verbs that empty or remove a node say and do about its volumes.
package volume

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

func NewCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("volume", "Manage the data of PersistentVolumeClaims",
		`Manage the data of PersistentVolumeClaims. It is stored in a directory on one
node, and pods that use the claim can only run there. A claim of the class
replicated also has copies on other nodes. For the claims themselves use
'holon get pvc'.`,
		"  holon volume ls\n  holon volume abandon shop/store-db-0\n  holon volume rm n2/pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f",
		listCommand(a), moveCommand(a), promoteCommand(a), convertCommand(a), repairCommand(a), exportCommand(a), importCommand(a),
		abandonCommand(a), undeleteCommand(a), removeCommand(a))
}

func listCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "ls",
		Aliases: []string{"list"},
		Short:   "List the volumes of all nodes",
		Long: `List the volumes of all nodes, the disk space that they use, and the age of
their last good backup. On a narrow terminal, -o wide adds their names.

A volume is either bound to a claim or unused. It is unused if its data was
given up or replaced, if the claim was bound to another volume when two sides of
a partition merged, or if its claim is unknown. Unused volumes are only removed
by you, with 'holon volume rm'. The volume of a deleted claim is listed with the
time that is left for 'holon volume undelete'.

A replicated volume has a row for its primary, with the volume's health and how
many of its copies are in step, and one for each other copy. Its unused images
are listed as set aside. A volume that is nearly full, full or read-only says so.`,
		Example: "  holon volume ls\n  holon volume ls -o json",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var list holonv1.VolumeList
			if err := c.Get(cmd.Context(), holonv1.VolumesPath, nil, &list); err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, list)
			}
			printVolumes(a, &list)
			cli.PrintUnsaved(cmd.Context(), a.Err, c)
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func printVolumes(a *client.App, list *holonv1.VolumeList) {
	if len(list.Missing) > 0 {
		term.Fprintf(a.Err, "no answer from %s\n", strings.Join(list.Missing, ", "))
	}
	if len(list.Items) == 0 {
		term.Fprintf(a.Out, "no volumes\n")
		return
	}
	var rows [][]string
	for _, v := range primaryFirst(list) {
		claim, size := "-", "-"
		if v.Claim != "" {
			claim = v.Namespace + "/" + v.Claim
		}
		if v.Bytes >= 0 {
			size = term.FormatBytes(v.Bytes)
		}
		rows = append(rows, []string{claim, v.Node, listedState(list, v), size, backupText(v.Backup), v.Volume})
	}
	// VOLUME stays last: states and sizes have spaces, so that is how scripts find it.
	term.PrintTable(a.Out, []string{"CLAIM", "NODE", "STATE", "USED", "BACKUP", "VOLUME"}, rows)
	explainReplicated(a, list)
	adviseBackups(a, list.Items)
}

func abandonCommand(a *client.App) *cobra.Command {
	var force, yes bool
	c := &cobra.Command{
		Use:   "abandon NAMESPACE/CLAIM",
		Short: "Give up the data of a claim, so that its pods can start elsewhere",
		Long: `Unbind a claim from the node that has its data. Pods that use the claim then
start on another node with an empty volume. Use this if the node will not come
back. If the node is reachable, this is refused unless you pass --force. So it is
if a node in reach has a copy of a replicated volume: use 'holon volume promote'.

If the node does come back, its old volume stays there unused, until you remove
it with 'holon volume rm'. The data is not copied to the new volume.`,
		Example: "  holon volume abandon shop/store-db-0\n  holon volume abandon shop/store-db-0 --yes",
		Args:    term.Args(1, 1, "a claim as NAMESPACE/CLAIM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			namespace, claim, ok := strings.Cut(args[0], "/")
			if !ok || namespace == "" || claim == "" {
				return term.Usagef("%q is not NAMESPACE/CLAIM", args[0])
			}
			return abandonVolume(cmd.Context(), a, namespace, claim, force, yes)
		},
	}
	c.Flags().BoolVar(&force, "force", false, "give up the data even if its node is reachable")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func abandonVolume(ctx context.Context, a *client.App, namespace, claim string, force, yes bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var list holonv1.VolumeList
	if err := c.Get(ctx, holonv1.VolumesPath, nil, &list); err != nil {
		return err
	}
	what := "the data of claim " + namespace + "/" + claim
	for _, v := range list.Items {
		if v.Namespace == namespace && v.Claim == claim && v.HoldsClaim() {
			what += " on " + v.Node
			if v.Bytes >= 0 {
				what += " (" + term.FormatBytes(v.Bytes) + ")"
			}
			if nodes := completeElsewhere(&list, v); len(nodes) > 0 {
				what += " and its copies on " + strings.Join(nodes, ", ")
			}
			break
		}
	}
	question := cli.Question{Text: "This gives up " + what + "; its pods will start with an empty volume. Continue?", Yes: yes, Basis: claimBasis(c, namespace+"/"+claim)}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	if err := c.Post(ctx, holonv1.AbandonPath+"/"+namespace+"/"+claim, holonv1.VolumeAbandonment{Force: force}, nil); err != nil {
		return err
	}
	term.Fprintf(a.Out, "gave up %s; the next pod that uses the claim starts with an empty volume\n", what)
	return nil
}

func removeCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:     "rm NODE/VOLUME...",
		Aliases: []string{"remove"},
		Short:   "Remove unused or deleted volumes and their data",
		Long: `Remove volumes that 'holon volume ls' lists as unused or deleted, including their
data. This cannot be undone. For a bound volume, delete its claim first.

Each node's image of a replicated volume is removed by itself. A copy can be
removed while its primary works, and is then built again.`,
		Example: "  holon volume rm n2/pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f",
		Args:    term.Args(1, 100, "volumes as NODE/VOLUME, see 'holon volume ls'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var failed []error
			var images []string // of replicated volumes, that were removed
			for _, arg := range args {
				if node, volume, ok := strings.Cut(arg, "/"); !ok || node == "" || volume == "" {
					failed = append(failed, term.Usagef("%q is not NODE/VOLUME", arg))
				} else if err := typed.Delete(cmd.Context(), c, holonv1.VolumesPath+"/"+arg); err != nil {
					failed = append(failed, fmt.Errorf("%s: %w", arg, err))
				} else {
					term.Fprintf(a.Out, "volume %s removed\n", arg)
					if state.Replicated(volume) {
						images = append(images, arg)
					}
				}
			}
			sayOtherImages(cmd.Context(), a, c, images)
			return errors.Join(failed...)
		},
	}
}

// sayOtherImages says what is left of the replicated volumes of which some images, given as NODE/VOLUME, were removed.
func sayOtherImages(ctx context.Context, a *client.App, c *client.Client, removed []string) {
	if len(removed) == 0 {
		return
	}
	list, err := c.Volumes(ctx)
	if err != nil {
		return // they are removed all the same
	}
	var left []string
	for _, v := range list.Items {
		name, r := v.Node+"/"+v.Volume, list.ReplicatedOf(claimOf(v))
		switch {
		case slices.Contains(removed, name) || !slices.ContainsFunc(removed, func(other string) bool { return path.Base(other) == v.Volume }):
		case r == nil || r.Volume != v.Volume:
			left = append(left, name)
		case v.HoldsClaim():
			term.Fprintf(a.Out, "that was a copy of %s; holon builds another if the volume needs it\n", claimOf(v))
		}
	}
	if len(left) > 0 {
		term.Fprintf(a.Out, "other nodes still have an image; to remove those too:\n  holon volume rm %s\n", strings.Join(left, " "))
	}
}
