package convert

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
)

// This file says which copy of a project's data counts: the one in the project's volume if its claim lists it, and else the one at its path
// or in its own claim. A move changes that list in one write, while nothing runs on either copy.

// supersededAnnotation is written together with that list. It names the workloads that had the data where it was before.
const supersededAnnotation = "compose.holon.dev/superseded"

// Switch is the annotations of the project's volume by which a move takes effect.
func (d *Data) Switch() map[string]string {
	var superseded []string
	for _, o := range d.Users {
		superseded = append(superseded, formOf(o))
	}
	return map[string]string{ContentsAnnotation: encode(append([]Content{}, d.Contents...)), supersededAnnotation: strings.Join(superseded, " ")}
}

// formOf changes with each up that gives a workload other pods.
func formOf(workload *unstructured.Unstructured) string {
	return digest(workload.GetUID(), revision(workload))
}

// current selects the workloads that no move has superseded.
func (l Live) current() Live {
	var superseded []string
	if claim := l.ProjectVolume(); claim != nil {
		superseded = strings.Fields(claim.GetAnnotations()[supersededAnnotation])
	}
	return l.Workloads().where(func(o *unstructured.Unstructured) bool { return !slices.Contains(superseded, formOf(o)) })
}

// Contents lists what the project's volume has. Current workloads correct the list on its claim: that learns of a new, empty
// directory only after them, and 0.4.0 told it of a move only once all services had started.
func (l Live) Contents() (all []Content) {
	claim := l.ProjectVolume()
	if claim == nil {
		return nil
	}
	_ = json.Unmarshal([]byte(claim.GetAnnotations()[ContentsAnnotation]), &all) // the workloads know the rest
	workloads := l.current()
	all = slices.DeleteFunc(all, func(content Content) bool {
		return slices.ContainsFunc(l.twinsOf(content), func(twin *unstructured.Unstructured) bool { return workloads.UserOf(twin) != "" })
	})
	return contentsWith(all, workloads)
}

// contentsWith adds what some workloads mount of the project's volume, and drops what they have taken out of it.
func contentsWith(all []Content, workloads Live) []Content {
	for _, o := range workloads {
		m, _ := memoryOf(o)
		for _, content := range m.Contents {
			all = slices.DeleteFunc(all, func(known Content) bool { return known.Dir == content.Dir })
			for i := range all {
				all[i].Released = all[i].Released || all[i].Volume != "" && all[i].Volume == content.Volume
			}
			all = append(all, content)
		}
		all = slices.DeleteFunc(all, func(known Content) bool { return slices.Contains(m.Returned, known.Dir) })
	}
	slices.SortFunc(all, func(a, b Content) int { return cmp.Compare(a.Dir, b.Dir) })
	return all
}

// twinsOf selects the claims that stand for the same path or named volume as a directory of the project's volume.
// An anonymous volume has none: its claims are earlier generations.
func (l Live) twinsOf(content Content) Live {
	return l.Claims().where(func(o *unstructured.Unstructured) bool {
		if content.Path != "" {
			return o.GetAnnotations()[state.PathAnnotation] == content.Path && (!liesInPlace(o) || cmp.Or(nodeOfClaim(o), content.Node) == content.Node)
		}
		return o.GetName() == content.Volume && content.Owner == "" && !content.Released
	})
}

// StaleClaims selects those whose data does not count. An interrupted move leaves them.
func (o *Options) StaleClaims() (stale Live) {
	live := o.Cluster.Live
	if len(live.Workloads()) == 0 {
		stale = live.Claims().where(func(claim *unstructured.Unstructured) bool { return slices.Contains(o.DockerCopies, claim.GetName()) })
		live = live.Without(stale)
	}
	contents, volume := live.Contents(), live.ProjectVolume()
	for _, content := range contents {
		stale = append(stale, live.twinsOf(content)...)
	}
	if volume == nil || live.current().UserOf(volume) != "" || slices.ContainsFunc(contents, func(content Content) bool { return !content.Released }) {
		return stale
	}
	// No move fills a claim that an earlier one has made. That one may be deleting it on the other side of a split.
	if !o.Replicated || len(contents) == 0 {
		stale = append(stale, volume)
	}
	return stale
}
