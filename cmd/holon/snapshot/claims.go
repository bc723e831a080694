package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// claimData finds the data of a snapshot's claims among the volumes of deleted claims. It goes by UID, since
// a later claim of the same name may have been somebody else's.
type claimData struct {
	uids map[string]string // by NAMESPACE/NAME, of the selected claims that had a volume of holon's
	list holonv1.VolumeList
	// blind says why data may wait although the list does not show it.
	blind string
}

// note takes a selected object of the snapshot.
func (d *claimData) note(key state.Key, live *crdt.Object) {
	resource, namespace, name := key.Split()
	if b := state.BindingOf(live); resource == state.Claims && b.Node != "" && !state.WrittenVolume(b.Volume) {
		d.uids[namespace+"/"+name] = live.UID.String()
	}
}

// assign matches the claims about to be created with their deleted volumes, and returns warnings for the user.
func (d *claimData) assign(ctx context.Context, c *client.Client, changes []*change) (warnings []string, err error) {
	claims := slices.DeleteFunc(slices.Clone(changes), func(i *change) bool {
		uid := d.uids[claimName(i)]
		return i.Kind != "PersistentVolumeClaim" || uid == "" || i.Current != nil && string(i.Current.GetUID()) == uid
	})
	if len(claims) == 0 {
		return nil, nil
	}
	switch d.list, err = c.Volumes(ctx); {
	case apierrors.IsForbidden(err):
		d.blind = "you may not list volumes"
	case err != nil:
		return nil, fmt.Errorf("cannot look for the data of deleted claims, so nothing was changed: %w", err)
	case len(d.list.Missing) > 0:
		d.blind = "there is no answer from " + strings.Join(d.list.Missing, ", ")
	}
	for _, i := range claims {
		if warning := d.assignOne(i); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings, nil
}

func (d *claimData) assignOne(i *change) (warning string) {
	name := claimName(i)
	found := d.list.Undeletable(i.Object.GetNamespace(), i.Object.GetName(), d.uids[name])
	undelete := "'holon volume undelete " + name + "'"
	switch {
	case i.Current != nil && len(found) > 0:
		return "claim " + name + " was made anew since the snapshot, and keeps what it has; " + undelete + " gives it the earlier data"
	case i.Current != nil:
		return ""
	case len(found) == 1:
		i.volume = &found[0]
		return ""
	case len(found) > 1:
		return "claim " + name + " starts empty, because several volumes had its data; choose one with " + undelete
	case d.blind != "":
		return "claim " + name + " starts empty, because " + d.blind + "; if its data still waits, " + undelete + " brings it back later"
	}
	return "claim " + name + " starts empty: a snapshot holds no files, and no node has kept its data"
}

func claimName(i *change) string { return i.Object.GetNamespace() + "/" + i.Object.GetName() }

// undelete creates a claim with its waiting volume.
func undelete(ctx context.Context, c *client.Client, i *change) error {
	v := i.volume
	_, err := c.UndeleteVolume(ctx, holonv1.VolumeUndeletion{Namespace: v.Namespace, Claim: v.Claim, Node: v.Node, Volume: v.Volume})
	if err != nil {
		return fmt.Errorf("cannot give claim %s its data on %s, so the restore has stopped before any pod starts without it: %w", claimName(i), v.Node, err)
	}
	return nil
}
