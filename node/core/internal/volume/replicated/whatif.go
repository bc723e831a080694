package replicated

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/plan"
)

// WhatIf says what would become of the volumes that have an image on some nodes, if those were lost. It changes nothing.
func (k *Keeper) WhatIf(lose []string) (fates []plan.VolumeFate) {
	l := loss{lose: lose, majority: k.roster.MajorityWithout(lose), voters: len(k.votes.View().Voters)}
	l.quorum = l.voters > 0 && k.votes.QuorumWithout(lose...)
	for _, claim := range k.bound() {
		if slices.ContainsFunc(claim.Custody.Nodes(), l.takes) {
			v, g := k.judge(claim), k.group(claim)
			fates = append(fates, l.fate(&v, k.succession(claim, g, lose), func(node string) bool { return k.hasAll(node, g.others(claim)) }))
		}
	}
	return fates
}

// hasAll reports whether a node has the data of some claims, or a usable image of it.
func (k *Keeper) hasAll(node string, claims []*state.Claim) bool {
	return !slices.ContainsFunc(claims, func(c *state.Claim) bool {
		image := k.imageOn(node, c)
		return c.Node != node && (image == nil || !image.Usable)
	})
}

// loss is what would be left of the cluster.
type loss struct {
	lose             []string
	voters           int
	majority, quorum bool // of the members, and of the voters
}

func (l *loss) takes(node string) bool { return slices.Contains(l.lose, node) }

// fate follows the decisions of lead and succeed. usable reports whether a node has images of the other claims of the volume's pods.
func (l *loss) fate(v *Volume, s succession, usable func(node string) bool) plan.VolumeFate {
	f := plan.VolumeFate{Claim: v.Claim, From: v.Images[0].Node}
	var inStep, behind []string
	pinnedGone := false
	for _, image := range v.Images {
		switch {
		case l.takes(image.Node) || image.State == state.ReplicaAway:
			pinnedGone = pinnedGone || image.TakesOver
		case image.State == state.ReplicaBehind:
			behind = append(behind, image.Node)
		case image.State != state.ReplicaInconsistent && image.State != state.ReplicaFailed:
			inStep = append(inStep, image.Node)
		}
	}
	line := slices.DeleteFunc(slices.Clone(s.line), func(node string) bool { return !slices.Contains(inStep, node) })
	f.Left = slices.Concat(inStep, behind)
	few := fmt.Sprintf("writes would wait, because %s asks for %d copies, until a node returns or another copy is built after %v",
		valid.MinCopiesAnnotation, v.Policy.MinCopies, rebuildAfter)
	switch newest := slices.IndexFunc(f.Left, usable); {
	case len(f.Left) == 0:
		f.State, f.Why = plan.VolumeLost, "no other node in reach has a complete copy"
	case f.Left[0] == f.From && pinnedGone && !l.quorum:
		f.State, f.Why = plan.VolumeHeld, "writes would wait, because "+f.From+" needs a majority of the voters to go on without a copy"
		if v.Policy.Failover != valid.FailoverManual {
			f.Why += ", and its pods would be frozen"
		}
	case f.Left[0] == f.From && len(inStep) < v.Policy.MinCopies:
		f.State, f.Why = plan.VolumeHeld, few
	case f.Left[0] == f.From:
		f.State, f.Why = plan.VolumeGoesOn, fmt.Sprintf("%s would go on with %d of %d copies", f.From, len(inStep), v.Policy.Copies)
	case s.useless != "":
		f.State, f.Why = plan.VolumeStays, "it would wait for "+f.From+", because "+s.useless
	case v.Policy.Failover != valid.FailoverManual && len(line) > 0 && l.quorum:
		f.State, f.To, f.After = plan.VolumeFailsOver, cmp.Or(s.onward, line[0]), v.Policy.Delay
		f.Why = fmt.Sprintf("%s would take over after %v, with every acknowledged write", line[0], f.After)
		if f.To != line[0] {
			f.Why += ", and then move it to " + f.To + " for its pods"
		}
	case v.Policy.Failover == valid.FailoverLossy && len(line) == 0 && l.majority && newest >= 0:
		f.State, f.To, f.After = plan.VolumeFailsOver, f.Left[newest], v.Policy.Delay
		f.Why = fmt.Sprintf("%s would take over after %v, and may lack the last writes", f.To, f.After)
	default:
		f.State, f.Why = plan.VolumeNeedsPromotion, "you would have to promote a copy: "+l.obstacle(v, line)
	}
	if f.State == plan.VolumeFailsOver && len(f.Left) < v.Policy.MinCopies {
		f.State, f.Why = plan.VolumeHeld, f.Why+", but "+few
	}
	return f
}

// obstacle says why no copy would take over by itself.
func (l *loss) obstacle(v *Volume, line []string) string {
	switch {
	case v.Policy.Failover == valid.FailoverManual:
		return valid.FailoverAnnotation + " is " + string(valid.FailoverManual)
	case l.voters < votersLeast:
		return "it takes a third machine for one to take over by itself"
	case !l.quorum:
		return "the voters would have no majority"
	case len(line) == 0 && slices.ContainsFunc(v.Images, func(i Image) bool { return i.TakesOver && !l.takes(i.Node) }):
		return groupBehind
	}
	return "none is known to have every acknowledged write"
}
