package volume

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/disk"
)

// imageOf finds a volume among the images of its claim's replicated volume; nil if it is none of them.
func imageOf(list *holonv1.VolumeList, v holonv1.VolumeInfo) (*view.Replicated, *view.Replica) {
	if r := list.ReplicatedOf(claimOf(v)); r != nil && r.Volume == v.Volume {
		if at := slices.IndexFunc(r.Images, func(i view.Replica) bool { return i.Node == v.Node }); at >= 0 {
			return r, &r.Images[at]
		}
	}
	return nil, nil
}

// listedState is the STATE cell. That of a primary speaks for the whole volume.
func listedState(list *holonv1.VolumeList, v holonv1.VolumeInfo) string {
	r, image := imageOf(list, v)
	switch {
	case r == nil && v.Flaw != "":
		return stateText(v) + ", " + healthText(v.Flaw)
	case r == nil:
		return stateText(v)
	case v.Node != r.Images[0].Node:
		return "copy, " + copyText(image)
	case r.Health == string(core.VolumeNeedsPromotion):
		return "primary, needs promotion"
	case r.Health == string(core.VolumeWaiting):
		return "primary, waiting"
	}
	return fmt.Sprintf("primary, %s %d/%d", healthText(r.Health), r.InStep, r.Wanted)
}

func healthText(health string) string {
	return cmp.Or(map[string]string{disk.NearlyFull: "nearly full", disk.ReadOnly: "read-only"}[health], strings.ToLower(health))
}

func copyText(image *view.Replica) string {
	text := strings.ToLower(image.State)
	switch {
	case image.State == string(state.ReplicaInconsistent):
		return fmt.Sprintf("catching up %d%%", image.Percent)
	case len(image.Differs) > 0:
		return text + ", differs"
	case image.Lag > 0 && image.State != string(state.ReplicaAway):
		return text + ", lag " + term.FormatBytes(image.Lag)
	}
	return text
}

// primaryFirst orders the volumes of each claim that has a replicated one: its primary, its copies, and then the others.
func primaryFirst(list *holonv1.VolumeList) []holonv1.VolumeInfo {
	items := slices.Clone(list.Items)
	rank := func(v holonv1.VolumeInfo) int {
		switch r, _ := imageOf(list, v); {
		case r == nil:
			return 2
		case r.Images[0].Node != v.Node:
			return 1
		}
		return 0
	}
	for rest := items; len(rest) > 0; {
		n := 1
		for n < len(rest) && claimOf(rest[n]) == claimOf(rest[0]) {
			n++
		}
		slices.SortStableFunc(rest[:n], func(a, b holonv1.VolumeInfo) int { return rank(a) - rank(b) })
		rest = rest[n:]
	}
	return items
}

// explainReplicated says under the table what each replicated volume lacks.
func explainReplicated(a *client.App, list *holonv1.VolumeList) {
	for _, r := range list.Replicated {
		claim := r.Namespace + "/" + r.Claim
		if r.Health == string(core.VolumeNeedsPromotion) {
			r.Why += "; see 'holon volume promote " + claim + " --dry-run'"
		}
		if r.Why != "" {
			term.PrintWrapped(a.Err, claim+": ", r.Why)
		}
	}
}

// completeElsewhere lists the nodes in reach, other than that of a volume, that have a complete image of it.
func completeElsewhere(list *holonv1.VolumeList, v holonv1.VolumeInfo) (nodes []string) {
	for _, other := range list.Items {
		if state.Replicated(v.Volume) && other.Volume == v.Volume && other.Node != v.Node && !other.Incomplete && other.Bytes >= 0 {
			nodes = append(nodes, other.Node)
		}
	}
	return nodes
}

// imagesOf lists a volume as NODE/VOLUME for each node that has it.
func imagesOf(list *holonv1.VolumeList, volume string) (names []string) {
	for _, v := range list.Items {
		if v.Volume == volume {
			names = append(names, v.Node+"/"+volume)
		}
	}
	return names
}
