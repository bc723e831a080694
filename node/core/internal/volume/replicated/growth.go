package replicated

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
)

// size is what a primary's image is to have. A volume never shrinks, and a copy that cannot follow a growth is lost. So it grows only
// once all copies in reach have the room. The engine checks that of this node itself. why is set while it waits.
func (k *Keeper) size(v *volume, claim *state.Claim, copies []string) (size int64, why string) {
	want := claim.WantedSize()
	if want <= v.state.Size {
		return v.state.Size, ""
	}
	for _, node := range copies {
		if image := k.imageOn(node, claim); k.statuses.Believed(node) && (image == nil || !image.Failed) && !k.mayGrow(node, claim) {
			return v.state.Size, fmt.Sprintf("the disk of %s has no room for a copy of %s", node, claim.Request)
		}
	}
	return want, ""
}

// mayGrow reports whether a node has room for a claim's growth. All primaries share that room out in the same order: first to what
// has grown elsewhere already, and then by claim, leaving out those that do not fit.
func (k *Keeper) mayGrow(node string, claim *state.Claim) bool {
	s := k.statuses.Of(node)
	has := func(c *state.Claim) int64 {
		if image := s.Image(c.Volume); image != nil {
			return cmp.Or(image.Size, c.ImageSize()) // an earlier release does not say
		}
		return 0
	}
	free := s.Disks.Free
	there := slices.DeleteFunc(slices.Clone(k.bound()), func(c *state.Claim) bool { return c.Key != claim.Key && !slices.Contains(c.Custody.Nodes(), node) })
	for _, c := range there {
		free -= max(c.ImageSize()-has(c), 0)
	}
	for _, c := range there {
		more := max(c.WantedSize()-max(c.ImageSize(), has(c)), 0)
		if c.Key == claim.Key {
			return more <= free
		} else if more <= free {
			free -= more
		}
	}
	return false
}
