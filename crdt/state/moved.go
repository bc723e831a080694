package state

import (
	"slices"
	"strconv"
	"strings"
)

// leftMax bounds the copies of earlier moves that a Binding names. An older one stays until a user removes it.
const leftMax = 4

// MovedSuffix ends the name of the copy that a move has left at its source. No binding ever names such a
// volume, so the source cannot start a pod on it, even if its database is rolled back.
const MovedSuffix = "-moved"

// MovedTo is the binding that hands a claim's data over to another node.
func (c *Claim) MovedTo(node string) Binding {
	left := append(strings.Fields(c.Left), c.Node+"/"+c.Volume)
	return Binding{
		Node: node, Volume: volumePrefix + c.UID.String() + "-" + strconv.FormatUint(c.Round+1, 10), Round: c.Round + 1,
		Left: strings.Join(left[max(len(left)-leftMax, 0):], " "),
	}
}

// Moved reports whether the data came to its node by a move.
func (b *Binding) Moved() bool { return b.Left != "" }

// Supersedes reports whether a volume on a node is a copy that a confirmed move has left behind.
func (b *Binding) Supersedes(node, volume string) bool {
	return slices.Contains(strings.Fields(b.Left), node+"/"+strings.TrimSuffix(volume, MovedSuffix))
}

// Staged is the name under which the target of a move keeps a volume until its binding arrives. It has the
// source in it, because two nodes that have each bound a claim during a split would give the volume the same name.
func Staged(volume, source string) string { return volume + "@" + source }

// Unstaged is the name that a staged volume gets.
func Unstaged(staged string) string {
	volume, _, _ := strings.Cut(staged, "@")
	return volume
}

// Staged is the name that the data had at its node while it was being moved there; empty if it was not moved.
func (b *Binding) Staged() string {
	if !b.Moved() {
		return ""
	}
	source, _, _ := strings.Cut(b.Left[strings.LastIndexByte(b.Left, ' ')+1:], "/")
	return Staged(b.Volume, source)
}
