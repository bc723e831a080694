package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt/state/valid"
	"k8s.io/apimachinery/pkg/types"
)

// HasVolume is the condition of a claim that waits for a volume; FailedBinding is its reason, and
// that of the Event.
const (
	HasVolume     = "HasVolume"
	FailedBinding = "FailedBinding"
)

// Pairs say which claims have which of the volumes that users have written.
type Pairs struct {
	Volume map[Key]*Volume // by claim
	Claim  map[Key]*Claim  // by volume
	// Waits says why a claim has none that may have no other, by claim. One that has a Node has
	// lost its volume: to an older claim, or because it was deleted.
	Waits map[Key]string
	// classes are those of which users write the volumes: holon makes none of them.
	classes map[string]bool
}

// Pair finds them, the same on each node that knows the same. First come the claims whose pods have
// started, by age: of two that both sides of a split have bound to one volume the older keeps it. The
// others get volumes as if each of both had been seen when it was made, so that nobody's changes
// with what is made later, or with the start of somebody else's pod.
func Pair(claims map[Key]*Claim, volumes map[Key]*Volume) Pairs {
	p := Pairs{Volume: map[Key]*Volume{}, Claim: map[Key]*Claim{}, Waits: map[Key]string{}, classes: map[string]bool{}}
	var bound, free []*Claim
	for _, c := range claims {
		switch {
		case c.Written() || c.Remote != "":
			bound = append(bound, c)
		case c.Node == "" && !c.Restoring(): // a backup goes into a volume that holon makes
			free = append(free, c)
		}
	}
	slices.SortFunc(bound, older)
	slices.SortFunc(free, older)
	for _, v := range volumes {
		p.classes[v.Spec.StorageClassName] = true
	}
	for _, c := range bound {
		p.classes[c.class()] = true
		p.keep(c, volumes[MakeKey(Volumes, "", cmp.Or(c.Volume, c.Remote))])
	}
	delete(p.classes, LocalClass)
	sorted := slices.SortedFunc(maps.Values(volumes), func(a, b *Volume) int { return a.Born.Compare(b.Born) })
	there := 0
	for i, c := range free {
		for ; there < len(sorted) && sorted[there].Born.Compare(c.Born) < 0; there++ {
			p.offer(sorted[there], free[:i])
		}
		p.choose(c, sorted[:there])
	}
	for _, v := range sorted[there:] {
		p.offer(v, free)
	}
	for _, c := range free {
		if why := p.wants(c, sorted); why != "" {
			p.Waits[c.Key] = why
		}
	}
	return p
}

// older goes by births, as everywhere: on two sides of a split their order may not be that of the clocks.
func older(a, b *Claim) int { return cmp.Or(a.Born.Compare(b.Born), a.UID.Compare(b.UID)) }

func (p *Pairs) join(c *Claim, v *Volume) { p.Volume[c.Key], p.Claim[v.Key] = v, c }

// keep leaves a claim the volume that its data is in.
func (p *Pairs) keep(c *Claim, v *Volume) {
	if v == nil {
		p.Waits[c.Key] = fmt.Sprintf("persistentvolume %q not found", cmp.Or(c.Volume, c.Remote))
	} else if v.Remote() != (c.Remote != "") {
		p.Waits[c.Key] = fmt.Sprintf("persistentvolume %q was created anew with another type; create the claim anew too", v.Name)
	} else if by := p.Claim[v.Key]; by != nil {
		p.Waits[c.Key] = fmt.Sprintf("persistentvolume %q was bound to two claims on two sides of a partition, and %s/%s keeps it", v.Name, by.Namespace, by.Name)
	} else {
		p.join(c, v)
	}
}

// obstacle says why a claim cannot have a volume; empty: it can.
func (p *Pairs) obstacle(c *Claim, v *Volume) string { return cmp.Or(p.taken(c, v), c.unfit(v)) }

// offer gives a new volume to the first of those that wait for one and can have it.
func (p *Pairs) offer(v *Volume, waiting []*Claim) {
	for _, c := range waiting {
		if p.Volume[c.Key] == nil && p.obstacle(c, v) == "" {
			p.join(c, v)
			return
		}
	}
}

// choose finds the volume of a new claim: the one that is reserved for it, or else the smallest that
// will do.
func (p *Pairs) choose(c *Claim, there []*Volume) {
	var best *Volume
	for _, v := range there {
		if p.obstacle(c, v) == "" && (best == nil || v.before(best, c)) {
			best = v
		}
	}
	if best != nil {
		p.join(c, best)
	}
}

// before reports whether a claim prefers a volume to another one.
func (v *Volume) before(o *Volume, c *Claim) bool {
	if v.reserved(c) != o.reserved(c) {
		return v.reserved(c)
	}
	return cmp.Or(v.size().Cmp(*o.size()), cmp.Compare(v.Name, o.Name)) < 0
}

// wants says why a claim has no volume though holon makes none for it; empty: it has one, or gets it.
func (p *Pairs) wants(c *Claim, volumes []*Volume) string {
	named := c.spec.VolumeName
	switch {
	case p.Volume[c.Key] != nil:
		return ""
	case named != "":
		for _, v := range volumes {
			if v.Name == named {
				return fmt.Sprintf("persistentvolume %q %s", named, p.obstacle(c, v))
			}
		}
		return fmt.Sprintf("persistentvolume %q not found", named)
	case p.classes[c.class()] || c.class() == "" || c.spec.Selector != nil:
		return fmt.Sprintf("no persistent volumes available for this claim: none of class %q is free, large enough, and has its access modes and labels", c.class())
	}
	return ""
}

// taken says who else has a volume, or is to have it; empty: nobody.
func (p *Pairs) taken(c *Claim, v *Volume) string {
	ref := v.Spec.ClaimRef
	switch by := p.Claim[v.Key]; {
	case by != nil:
		return fmt.Sprintf("is bound to claim %s/%s", by.Namespace, by.Name)
	case v.Ends:
		return "is being deleted"
	case ref == nil || v.reserved(c):
		return ""
	case ref.UID == "":
		return fmt.Sprintf("is reserved for claim %s/%s", ref.Namespace, ref.Name)
	}
	return fmt.Sprintf("still holds the data of claim %s/%s, which is gone; remove its spec.claimRef to use it again", ref.Namespace, ref.Name)
}

// reserved reports whether a volume says itself that it is for a claim.
func (v *Volume) reserved(c *Claim) bool {
	ref := v.Spec.ClaimRef
	return ref != nil && ref.Namespace == c.Namespace && ref.Name == c.Name && (ref.UID == "" || ref.UID == uidOf(c))
}

func uidOf(c *Claim) types.UID { return types.UID(c.UID.String()) }

// unfit says what is in the way of a claim having a volume, by Kubernetes' rules; empty: nothing. Most
// are of other classes, so that comes first.
func (c *Claim) unfit(v *Volume) string {
	named, reserved := c.spec.VolumeName, v.reserved(c)
	switch {
	case named != "" && named != v.Name:
		return "is another one"
	case v.Spec.StorageClassName != c.class() && (named != "" || !reserved):
		return "is of another storage class"
	case v.size().Cmp(*c.spec.Resources.Requests.Storage()) < 0:
		return "is too small"
	case slices.ContainsFunc(c.spec.AccessModes, func(m corev1.PersistentVolumeAccessMode) bool { return !slices.Contains(v.Spec.AccessModes, m) }):
		return "lacks an access mode of the claim"
	case named == "" && !reserved && !c.selects(v):
		return "has other labels"
	}
	return ""
}

func (c *Claim) selects(v *Volume) bool {
	selector, err := metav1.LabelSelectorAsSelector(c.spec.Selector)
	return c.spec.Selector == nil || err == nil && selector.Matches(labels.Set(v.Labels))
}

// MayWait reports whether a claim names a class other than holon's own, whose volumes people may be
// about to write.
func (c *Claim) MayWait() bool { return c.class() != LocalClass && c.class() != valid.ReplicatedClass }

func (c *Claim) class() string {
	if c.spec.StorageClassName == nil {
		return LocalClass
	}
	return *c.spec.StorageClassName
}
