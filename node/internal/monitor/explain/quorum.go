package explain

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/monitor/problems"
)

// Quorum is who votes, and which pods hold a lease or wait for one.
func (x *Explainer) Quorum() holonv1.Quorum { return quorumOf(x.cfg.Node, x.cfg.View(), x.cfg.Now()) }

func quorumOf(node string, v *core.View, now core.Instant) holonv1.Quorum {
	q := holonv1.Quorum{
		Node: node, Members: problems.MemberCount(v), Voters: votersOf(v, v.Quorum.Voters), Next: votersOf(v, v.Quorum.Next),
		InReach: v.Quorum.InReach, LostForGood: problems.VotersLost(&v.Quorum), Awaits: v.Quorum.Awaits, Recoveries: v.Quorum.Recoveries,
		Pods: []holonv1.LeasedPod{},
	}
	if v.Quorum.Calm > now {
		q.CalmSeconds = int64((v.Quorum.Calm - now + time.Second - 1) / time.Second)
	}
	for _, p := range leasedPods(v) {
		q.Pods = append(q.Pods, p)
	}
	slices.SortFunc(q.Pods, func(a, b holonv1.LeasedPod) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
	return q
}

func votersOf(v *core.View, voters []core.VoterView) []holonv1.Voter {
	list := []holonv1.Voter{}
	for _, voter := range voters {
		witness := slices.ContainsFunc(v.Members, func(m core.MemberView) bool { return m.Name == voter.Name && isWitness(m) })
		list = append(list, holonv1.Voter{Name: voter.Name, InReach: voter.InReach, Lost: voter.Lost, Witness: witness})
	}
	return list
}

func isWitness(m core.MemberView) bool {
	return m.State != "left" && m.Status != nil && m.Status.Witness
}

func isVoter(q *core.QuorumView, member string) bool {
	return slices.ContainsFunc(q.Voters, func(v core.VoterView) bool { return v.Name == member && !v.Lost })
}

// leasedPods yields the runs that hold the lease of their slot or wait for it, by what their nodes said last.
func leasedPods(v *core.View) iter.Seq2[state.SlotID, holonv1.LeasedPod] {
	return func(yield func(state.SlotID, holonv1.LeasedPod) bool) {
		for i := range v.Members {
			m := &v.Members[i]
			if m.Status == nil || m.State == "left" {
				continue
			}
			for j := range m.Status.Runs {
				r := &m.Status.Runs[j]
				p := holonv1.LeasedPod{Namespace: r.Namespace, Name: r.Name, Slot: r.Slot.Index, Node: m.Name, Fence: r.Fence, Unheard: !m.InReach()}
				if p.Fence == 0 {
					p.Waits = cmp.Or(awaited(r.Init), awaited(r.Containers))
				}
				if (p.Fence != 0 || p.Waits != "") && !yield(r.Slot, p) {
					return
				}
			}
		}
	}
}

// awaited says for what containers wait that have no lease; empty if they do not.
func awaited(containers []state.ContainerStatus) string {
	for i := range containers {
		if c := &containers[i]; c.Reason == state.AwaitsLease {
			return cmp.Or(c.Message, "it has asked the voters")
		}
	}
	return ""
}

// fenceEntries has a section of its own because a fence is in the status of a node, and not in the Pod.
func (x *Explainer) fenceEntries(view.Entries) view.Entries {
	all := view.Entries{}
	for _, p := range leasedPods(x.cfg.View()) {
		if p.Fence != 0 && !p.Unheard {
			all[p.Namespace+"/"+p.Name] = view.NewEntry(view.ListRight(state.Pods, p.Namespace), view.Fence{Node: p.Node, Fence: p.Fence})
		}
	}
	return all
}

// votersLine is what `holon status` says about the voters. A cluster that asks nothing of them need not hear of them.
func (x *Explainer) votersLine(v *core.View) string {
	if len(v.Quorum.Voters) == 0 || problems.MemberCount(v) < 2 {
		return ""
	}
	if !slices.ContainsFunc(v.Members, isWitness) && !problems.VotersLost(&v.Quorum) && !x.needsVoters(v) {
		return ""
	}
	return votersInWords(v)
}

func (x *Explainer) needsVoters(v *core.View) bool {
	x.problems.mu.Lock()
	defer x.problems.mu.Unlock()
	return x.problems.finder.NeedsVoters(x.cfg.Cache.Now(), v)
}

// votersInWords names the voters, of which there must be some, and says whether they can agree.
func votersInWords(v *core.View) string {
	var names []string
	for _, voter := range votersOf(v, v.Quorum.Voters) {
		switch {
		case voter.Lost:
			voter.Name += " (lost for good)"
		case !voter.InReach:
			voter.Name += " (out of reach)"
		case voter.Witness:
			voter.Name += " (witness)"
		}
		names = append(names, voter.Name)
	}
	if v.Quorum.InReach {
		return strings.Join(names, ", ") + "; this side can agree"
	}
	return strings.Join(names, ", ") + "; this side cannot agree"
}

// whyLeased adds who votes and who holds each slot's lease to the explanation of a workload that runs at most once.
// slots are those of why, in the same order.
func whyLeased(why *holonv1.Why, slots []core.SlotExplanation, term time.Duration, v *core.View) {
	why.Reasons = append(why.Reasons, fmt.Sprintf("it runs at most once: each slot needs a lease of %v from a majority of the voters", term))
	switch q := &v.Quorum; {
	case len(q.Voters) > 0:
		why.Reasons = append(why.Reasons, "the voters are "+votersInWords(v))
	case len(q.Awaits) > 0:
		why.Reasons = append(why.Reasons, "there are no voters until these members are in reach and up to date: "+strings.Join(q.Awaits, ", "))
	default:
		why.Reasons = append(why.Reasons, "there are no voters yet")
	}
	bySlot := map[state.SlotID][]holonv1.LeasedPod{}
	for slot, p := range leasedPods(v) {
		bySlot[slot] = append(bySlot[slot], p)
	}
	for i := range slots {
		s := &why.Slots[i]
		s.Reasons = slices.Clone(s.Reasons) // the core's are shared
		for _, p := range bySlot[slots[i].Slot.ID] {
			switch {
			case p.Fence != 0 && p.Unheard:
				s.Reasons = append(s.Reasons, fmt.Sprintf("%s held the lease with fence %d when it was last heard", p.Node, p.Fence))
			case p.Fence != 0:
				s.Holder, s.Fence = p.Node, p.Fence
				s.Reasons = append(s.Reasons, fmt.Sprintf("%s holds the lease, with fence %d", p.Node, p.Fence))
			case !p.Unheard:
				s.Reasons = append(s.Reasons, fmt.Sprintf("%s waits for the lease: %s", p.Node, p.Waits))
			}
		}
	}
}
