package image

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strings"
	"time"
)

// nearSlack is what two round trips may differ by, beyond a factor of two, and still count as equal.
const nearSlack = 10 * time.Millisecond

// nearestFirst sorts holders and gives them their distance: those in the zone come first, and then the round trip decides.
// Among equals, who picks the one to start with, so that nodes that want one image do not all ask the same holder.
func nearestFirst(holders []holder, zone, who string) []holder {
	abroad := func(h holder) int {
		if h.peer.in(zone) {
			return 0
		}
		return 1
	}
	left := slices.SortedFunc(slices.Values(holders), func(a, b holder) int {
		return cmp.Or(cmp.Compare(abroad(a), abroad(b)), cmp.Compare(a.trip, b.trip))
	})
	hash := fnv.New32a()
	hash.Write([]byte(who))
	var sorted []holder
	for distance := 0; len(left) > 0; distance++ {
		n := 1
		for n < len(left) && abroad(left[n]) == abroad(left[0]) && left[n].trip <= 2*left[0].trip+nearSlack {
			n++
		}
		slices.SortFunc(left[:n], func(a, b holder) int { return strings.Compare(a.peer.Name, b.peer.Name) })
		first := int(hash.Sum32() % uint32(n))
		for i := range n {
			h := left[(first+i)%n]
			h.distance = distance
			sorted = append(sorted, h)
		}
		left = left[n:]
	}
	return sorted
}

// in reports whether a peer is in a zone. Nodes without one are not known to be near each other.
func (p Peer) in(zone string) bool { return zone != "" && p.Zone == zone }
