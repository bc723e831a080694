package floats

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// lookAgain is how often the members that are out of reach are judged, while one of them answers for an address.
const lookAgain = time.Second

// failures says who is to lose floating addresses without being asked. The kernel of a sick machine goes on answering for them.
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
	if f.yields = broken(ad.statuses.Own()); f.yields {
		return
	}
	majority := ad.roster.Majority()
	if !majority { // it yields a little before the others may ask for that
		f.aloneSince, f.dueAt = cmp.Or(ad.failures.aloneSince, now), now+lookAgain
		f.yields = now >= f.aloneSince+step.SilentDaemonPatience/2
	}
	for _, name := range ad.roster.Nodes() {
		status := ad.statuses.Of(name)
		if status == nil {
			continue
		}
		var cards []network.MAC
		for _, link := range status.Floating.Links {
			cards = append(cards, network.MAC(link.MAC))
		}
		silent := majority && !ad.roster.Live(name)
		if silent && answers(all, cards) {
			f.dueAt = now + lookAgain
		}
		if ad.statuses.Believed(name) && broken(status) || silent && ad.superseded(status) {
			f.cards = append(f.cards, cards...)
		}
	}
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

// broken reports whether a node says that its data path does not work, or that it cannot store the changes which that has to follow.
func broken(s *state.NodeStatus) bool {
	return s.DiskFails() || slices.ContainsFunc(s.Conditions, func(c state.Condition) bool { return c.True && c.Type == string(corev1.NodeNetworkUnavailable) })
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
