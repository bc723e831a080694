package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/core"
)

func undeleteCommand(a *client.App) *cobra.Command {
	var from string
	var yes bool
	c := &cobra.Command{
		Use:   "undelete [NAMESPACE/]CLAIM",
		Short: "Bring back the data of a deleted claim",
		Long: `Bind a claim again to a volume that 'holon volume ls' lists as deleted. A missing
claim is created with its former spec, labels and annotations, and so is a
missing namespace.

If a claim of that name has been made since, it gets the old data and its pods
restart. The data that it had until now is kept as an unused volume.

With --from you choose the volume. It can also be an unused one, which undoes an
undelete, an import, a restore, a conversion, a forced promotion or
'holon volume abandon'. Of a replicated volume, the image of its last primary is
taken, and the copies are built again.`,
		Example: "  holon volume undelete shop/store-db-0\n  holon volume undelete db --from n2/pvc-5b1c2a9e-1f0a-4d5e-9c43-0a1b2c3d4e5f",
		Args:    term.Args(1, 1, "a claim as NAMESPACE/CLAIM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var u holonv1.VolumeUndeletion
			var named bool
			if u.Namespace, u.Claim, named = strings.Cut(args[0], "/"); !named {
				u.Namespace, u.Claim = c.Namespace, args[0]
			}
			if u.Namespace == "" || u.Claim == "" {
				return term.Usagef("%q is not NAMESPACE/CLAIM", args[0])
			}
			if u.Node, u.Volume, _ = strings.Cut(from, "/"); from != "" && (u.Node == "" || u.Volume == "") {
				return term.Usagef("--from %q is not NODE/VOLUME", from)
			}
			return undeleteVolume(cmd.Context(), a, c, u, yes)
		},
	}
	c.Flags().StringVar(&from, "from", "", "the volume, as NODE/VOLUME")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before a claim that has data gets other data")
	return c
}

func undeleteVolume(ctx context.Context, a *client.App, c *client.Client, u holonv1.VolumeUndeletion, yes bool) error {
	list, err := c.Volumes(ctx)
	if err != nil {
		return err
	}
	v, err := chooseVolume(&list, u)
	if err != nil {
		return err
	}
	claim := u.Namespace + "/" + u.Claim
	if len(list.Missing) > 0 && u.Volume == "" {
		a.Warn("no answer from " + strings.Join(list.Missing, ", ") + ", where newer data of " + claim + " may wait")
	}
	hasData := slices.ContainsFunc(list.Items, func(v holonv1.VolumeInfo) bool { return claimOf(v) == claim && v.HoldsClaim() })
	question := cli.Question{
		Text: "Claim " + claim + " has data now. That is kept as an unused volume, and its pods restart with the other data. Continue?",
		Yes:  yes || !hasData, Basis: claimBasis(c, claim),
	}
	if err := question.Ask(ctx, a); err != nil {
		return err
	}
	u.Node, u.Volume = v.Node, v.Volume
	done, err := c.UndeleteVolume(ctx, u)
	if lacksNamespace(err) {
		if err = createNamespace(ctx, a, c, u.Namespace); err == nil {
			done, err = c.UndeleteVolume(ctx, u)
		}
	}
	if err != nil {
		return err
	}
	if done.Created {
		term.Fprintf(a.Out, "claim %s is back with its data on %s%s\n", claim, v.Node, sizeText(v))
	} else {
		term.Fprintf(a.Out, "claim %s has its earlier data on %s again%s; its pods restart\n", claim, v.Node, sizeText(v))
	}
	if done.Replaced != "" {
		term.Fprintf(a.Out, "the data that it had until now is kept:\n  to go back:   holon volume undelete %s --from %s\n  to remove it: holon volume rm %[2]s\n",
			claim, done.Replaced)
	}
	return nil
}

// chooseVolume finds the volume that is meant. It never guesses between two.
func chooseVolume(list *holonv1.VolumeList, u holonv1.VolumeUndeletion) (holonv1.VolumeInfo, error) {
	claim, silent := u.Namespace+"/"+u.Claim, ""
	if len(list.Missing) > 0 {
		silent = "; no answer from " + strings.Join(list.Missing, ", ")
	}
	if u.Volume != "" {
		i := slices.IndexFunc(list.Items, func(v holonv1.VolumeInfo) bool { return v.Node == u.Node && v.Volume == u.Volume })
		if i < 0 {
			return holonv1.VolumeInfo{}, fmt.Errorf("there is no volume %s/%s%s; see 'holon volume ls'", u.Node, u.Volume, silent)
		}
		return list.Items[i], nil
	}
	wasBound := slices.DeleteFunc(list.Undeletable(u.Namespace, u.Claim, ""), func(v holonv1.VolumeInfo) bool { return !v.Deleted.WasBound })
	if len(wasBound) == 1 {
		return wasBound[0], nil
	}
	var choices strings.Builder
	for _, v := range list.Items {
		if claimOf(v) == claim && !v.Incomplete && (v.Deleted != nil || v.State == core.VolumeUnused || v.State == core.VolumeMoved) {
			fmt.Fprintf(&choices, "\n  --from %s/%s%s: %s", v.Node, v.Volume, sizeText(v), stateText(v))
			if !v.Written.IsZero() {
				fmt.Fprintf(&choices, ", last written at %s", v.Written.Local().Format(time.DateTime))
			}
		}
	}
	switch {
	case len(wasBound) > 1:
		return holonv1.VolumeInfo{}, fmt.Errorf("%d claims named %s were deleted; choose a volume:%s", len(wasBound), claim, &choices)
	case slices.ContainsFunc(list.Undeletable(u.Namespace, u.Claim, ""), func(v holonv1.VolumeInfo) bool { return state.Replicated(v.Volume) && !v.Incomplete }):
		return holonv1.VolumeInfo{}, fmt.Errorf("the image of the last primary of %s is not in reach%s; choose a copy, which may lack its last writes:%s", claim, silent, &choices)
	case choices.Len() > 0:
		return holonv1.VolumeInfo{}, fmt.Errorf("no data of a deleted claim %s waits%s; there are older copies:%s", claim, silent, &choices)
	}
	return holonv1.VolumeInfo{}, fmt.Errorf("no data of a deleted claim %s waits%s; see 'holon volume ls'", claim, silent)
}

// stateText is the state of a volume for people.
func stateText(v holonv1.VolumeInfo) string {
	switch {
	case v.State == core.VolumeUnused && v.Incomplete:
		return "set aside, incomplete"
	case v.State == core.VolumeUnused && state.Replicated(v.Volume):
		return "set aside"
	case v.State != core.VolumeDeleted || v.Deleted == nil:
		return v.State
	}
	what := "deleted"
	if !v.Deleted.WasBound && state.Replicated(v.Volume) {
		what = "deleted copy"
	} else if !v.Deleted.WasBound {
		what = "old copy"
	}
	if v.InUse {
		return what + ", in use"
	}
	return what + ", " + valid.FormatKeep(time.Duration(v.Deleted.SecondsLeft)*time.Second) + " left"
}

func sizeText(v holonv1.VolumeInfo) string {
	if v.Bytes < 0 {
		return ""
	}
	return " (" + term.FormatBytes(v.Bytes) + ")"
}

func lacksNamespace(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && apierrors.IsNotFound(err) && status.ErrStatus.Details != nil && status.ErrStatus.Details.Kind == "namespaces"
}

func createNamespace(ctx context.Context, a *client.App, c *client.Client, name string) error {
	err := c.Post(ctx, client.MustResource("namespaces").Path("", ""), map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": name}}, nil)
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err == nil {
		term.Fprintf(a.Out, "namespace/%s created\n", name)
	}
	return err
}
