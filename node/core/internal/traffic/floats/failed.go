package floats

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// lookAgain is how often the members that are out of reach are judged, while one of them answers for an address.
const lookAgain = time.Second

// failures says which nodes are to lose floating addresses because they are out of the majority's reach. Their kernels may go on
// answering for them.
type failures struct {
	cards  []network.MAC // of other nodes
	yields bool          // this node is among them

	aloneSince step.Instant // it has had no majority; 0: it has
	dueAt      step.Instant // 0: only a change can alter this
}

func (ad *Adviser) findFailures(all map[netip.Addr]*standing) {
	f, now := failures{}, ad.env.Now
	defer func() { ad.failures = f }()
	if len(all) == 0 {
		return
	}
	if !ad.roster.Majority() { // it yields a little before the others may ask for that
		f.aloneSince, f.dueAt = cmp.Or(ad.failures.aloneSince, now), now+lookAgain
		f.yields = now >= f.aloneSince+step.SilentDaemonPatience/2
		return
	}
	for _, name := range ad.roster.Nodes() {
		status := ad.statuses.Of(name)
		if status == nil || ad.roster.Live(name) {
			continue
		}
		cards := cardsOf(&status.Floating)
		if answers(all, cards) {
			f.dueAt = now + lookAgain
		}
		if ad.superseded(status) {
			f.cards = append(f.cards, cards...)
		}
	}
}

// addTo puts them into the advice on one address, with the sick nodes in reach that a better one should replace.
func (f *failures) addTo(advice *network.Float, s *standing, self string) {
	advice.Failed, advice.Yields = slices.Clone(f.cards), f.yields
	for _, n := range s.sick {
		if n.name == self {
			advice.Yields = true
		} else if s.displaced(n.name) {
			advice.Failed = append(advice.Failed, cardsOf(n.says)...)
		}
	}
}

func cardsOf(says *state.Floating) (cards []network.MAC) {
	for _, link := range says.Links {
		cards = append(cards, network.MAC(link.MAC))
	}
	return cards
}

// answers reports whether one of some cards has been seen to hold an address.
func answers(all map[netip.Addr]*standing, cards []network.MAC) bool {
	for _, s := range all {
		if slices.Contains(cards, network.MAC(s.seen)) {
			return true
		}
	}
	return false
}

// superseded reports whether clients are better off without a node that is out of reach. They are not while it has a pod that only
// it can lead them to, unless it also leads them to one that has lost its volume.
func (ad *Adviser) superseded(last *state.NodeStatus) bool {
	if member, _ := ad.roster.Member(last.Node); ad.env.Now < member.Since+step.SilentDaemonPatience {
		return false
	}
	return !ad.plan.ServesAlone(last) || slices.ContainsFunc(last.Disks.Images, func(had state.Image) bool {
		return had.Primary && slices.ContainsFunc(ad.roster.LiveNodes(), func(name string) bool {
			image := ad.statuses.Of(name).Image(had.Volume)
			return image != nil && image.Mounted
		})
	})
}
