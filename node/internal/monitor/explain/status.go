package explain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/monitor/problems"
	"holon/node/internal/snapshot"
)

// Status is this node's view of the cluster, with the sentences an operator
// should read first.
func (x *Explainer) Status(context.Context) (holonv1.ClusterStatus, error) {
	v := x.cfg.View()
	s := holonv1.ClusterStatus{Cluster: x.cfg.Cluster, Node: x.cfg.Node, Peer: string(x.cfg.Peer), Majority: v.Majority, Counted: v.Counted, Reached: v.CountedThere, Awaited: v.Awaited, Records: v.Records, Members: []holonv1.MemberInfo{}}
	rt := x.cfg.Host.Current().Runtime
	s.Runtime = strings.TrimSpace(rt.Name + " " + rt.Version)
	s.ServicePath = x.cfg.Traffic.Path()
	s.FloatingServer = x.floatingServer(v)
	s.Voters, s.NoQuorum = x.votersLine(v), len(v.Quorum.Voters) > 0 && !v.Quorum.InReach
	if r := x.cfg.PodRange; r.IsValid() {
		s.PodRange = r.String()
	}
	lost := []string{}
	for _, m := range v.Members {
		info := holonv1.MemberInfo{Name: m.Name, Peer: string(m.Peer), State: m.State, Since: (x.cfg.Now() - m.Since).Round(time.Second).String(), Addrs: m.Addrs}
		info.ShutOut = m.ShutOut
		info.SinceTime, info.LastHeard = x.history.Member(m.Name)
		info.Server, info.Advertised = x.serversOf(&m)
		if m.Status != nil {
			info.Runtime, info.Witness = m.Status.Runtime, m.Status.Witness
			if !m.Status.Witness { // or Compose would leave all pods without isolation
				info.NoPolicies = m.Status.Enforcement.WhyNot()
			}
			info.Level = max(m.Status.Level, state.FirstLevel)
		}
		if m.State == "unreachable" {
			lost = append(lost, m.Name)
		}
		s.Members = append(s.Members, info)
	}
	s.Sentences = slices.Concat(sentences(v, lost, x.cfg.DiskError()), unsteady(v, x.cfg.Now()), pressed(v), awaiting(v), clockOff(v), otherProfiles(v, x.cfg.Node), otherRanges(v), strayCopies(v), lackedData(v), doubles(v), x.cfg.Traffic.Troubles(),
		x.unprotected(), addressLines(x.cfg.Cache.Now()), sharedForwards(s.Members), backupTroubles(x.cfg.Cache.Now()), rt.Notes, x.adviser.Advice(x.cfg.Cache.Now()))
	s.Problems = x.Problems()
	s.Notes = slices.Concat(reachNotes(lost, s.Problems), asides(v), unsteady(v, x.cfg.Now()), otherProfiles(v, x.cfg.Node), strayCopies(v),
		heldLines(x.cfg.Cache.Now()), sharedForwards(s.Members), rt.Notes, x.adviser.Advice(x.cfg.Cache.Now()))
	return s, nil
}

const allReachable = "Every member is reachable."

// reachNotes names the members whose absence is no problem.
func reachNotes(lost []string, listed []view.Problem) []string {
	if len(lost) == 0 {
		return []string{allReachable}
	}
	planned := slices.DeleteFunc(slices.Clone(lost), func(node string) bool {
		return slices.ContainsFunc(listed, func(p view.Problem) bool { return p.Reason == "NodeUnreachable" && p.Object.Name == node })
	})
	if len(planned) == 0 {
		return nil
	}
	return []string{"Unreachable as planned, after a drain or a shutdown: " + strings.Join(planned, ", ") + "."}
}

// Unheard lists the members that are out of reach.
func (x *Explainer) Unheard() (list []holonv1.Unheard) {
	for _, m := range x.cfg.View().Members {
		if m.State == "unreachable" {
			list = append(list, holonv1.Unheard{Node: m.Name, For: x.cfg.Now() - m.Since})
		}
	}
	return list
}

// unsteady says who gets new pods only where nobody else fits, and for how long.
func unsteady(v *core.View, now core.Instant) (say []string) {
	for _, m := range v.Members {
		if left := m.Unsteady - now; left > 0 && m.State != "left" {
			say = append(say, fmt.Sprintf("%s keeps disconnecting and is the last choice for new pods for %v", m.Name, left.Round(time.Second)))
		}
	}
	return say
}

// pressed says who lacks memory, disk or what runs its pods, in its own words.
func pressed(v *core.View) (say []string) {
	for _, m := range v.Members {
		if m.Status == nil || !m.InReach() {
			continue
		}
		for _, c := range m.Status.Conditions {
			if c.True && c.Type != string(corev1.NodeReady) {
				say = append(say, fmt.Sprintf("%s reports %s: %s", m.Name, c.Type, c.Message))
			}
			if c.Reason == state.RuntimeUnavailable {
				say = append(say, fmt.Sprintf("%s is waiting for its container runtime: %s", m.Name, c.Message))
			}
		}
	}
	return say
}

// awaits says why what was written last of a workload does not run yet.
func awaits(tooOld []string) []string {
	if len(tooOld) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the latest changes are waiting, because the version of holon on %s is too old for them. Update it "+
		"there, or use 'holon node forget NODE' if a node is gone for good", strings.Join(tooOld, ", "))}
}

// awaitingMax bounds how many objects are named that wait for the same reason.
const awaitingMax = 8

// awaiting says what waits until members are updated, and which.
func awaiting(v *core.View) []string {
	if len(v.Awaiting) == 0 {
		return nil
	}
	var objects, nodes []string
	for _, a := range v.Awaiting {
		nodes = append(nodes, a.Nodes...)
		if len(objects) < awaitingMax {
			objects = append(objects, string(a.Key))
		}
	}
	if more := len(v.Awaiting) - len(objects); more > 0 {
		objects = append(objects, fmt.Sprintf("%d more", more))
	}
	slices.Sort(nodes)
	return []string{fmt.Sprintf("The version of holon on %s is too old for the latest changes to %s: until it is updated there, the "+
		"previous version runs. If a node is gone for good, use 'holon node forget NODE'.",
		strings.Join(slices.Compact(nodes), ", "), strings.Join(objects, ", "))}
}

// clockOff says that this node's clock is wrong, and what that means.
func clockOff(v *core.View) []string {
	if v.ClockOff == 0 {
		return nil
	}
	way := "ahead of"
	if v.ClockOff < 0 {
		way = "behind"
	}
	return []string{fmt.Sprintf("This node's clock is %v %s those of most members. CronJobs use the time of the others, but times that "+
		"this node writes into objects and logs are wrong. Set the clock, or use NTP.", v.ClockOff.Abs(), way)}
}

// otherProfiles says who judges silence otherwise than this node.
func otherProfiles(v *core.View, self string) []string {
	own, others := "", []string{}
	for _, m := range v.Members {
		if m.Name == self && m.Status != nil {
			own = m.Status.Profile
		}
	}
	for _, m := range v.Members {
		if m.State != "left" && m.Status != nil && m.Status.Profile != "" && m.Status.Profile != own {
			others = append(others, fmt.Sprintf("%s (%s)", m.Name, m.Status.Profile))
		}
	}
	if own == "" || len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("This node has the profile %s, but others have a different one: %s. So the sides of a partition notice "+
		"it at different times: use the same 'holon up --profile' on all nodes.", own, strings.Join(others, ", "))}
}

// otherRanges says if nodes were started with different ranges of Services.
func otherRanges(v *core.View) []string {
	nodes := map[string][]string{}
	for _, m := range v.Members {
		if m.InReach() && m.Status != nil {
			within := m.Status.ServiceRange().String()
			nodes[within] = append(nodes[within], m.Name)
		}
	}
	if len(nodes) < 2 {
		return nil
	}
	var each []string
	for within, names := range nodes {
		each = append(each, within+" on "+strings.Join(names, ", "))
	}
	slices.Sort(each)
	return []string{"Nodes report different ranges of Services (" + strings.Join(each, "; ") + "), and each answers only in its own: " +
		"use the same 'holon up --service-range' on all nodes."}
}

// doubles says which machines go on under a name that is another's.
func doubles(v *core.View) (say []string) {
	for _, d := range v.Doubles {
		say = append(say, fmt.Sprintf("Two machines are named %s: peer %s, which joined last, keeps the name. Peer %s stops its pods and "+
			"shuts down; it can join again under another name.", d.Name, d.Bearer, d.Peer))
	}
	return say
}

// lackedData says which claims wait for their data.
func lackedData(v *core.View) (say []string) {
	lacked := problems.Lacked(v)
	for i := 0; i < len(lacked); {
		node, claims := lacked[i].Node, []string{}
		for ; i < len(lacked) && lacked[i].Node == node; i++ {
			_, namespace, name := lacked[i].Claim.Split()
			claims = append(claims, namespace+"/"+name)
		}
		if more := len(claims) - awaitingMax; more > 0 {
			claims = append(claims[:awaitingMax], fmt.Sprintf("%d more", more))
		}
		say = append(say, fmt.Sprintf("%s does not have the data of %s, so their pods are waiting. The data is on a disk that is not "+
			"mounted, or on a machine that had the name before. Mount the disk, or let that machine join again under another name, or give up "+
			"the data with 'holon volume abandon NAMESPACE/CLAIM'.", node, strings.Join(claims, ", ")))
	}
	return say
}

// strayCopies says who keeps copies that nobody will ask for.
func strayCopies(v *core.View) (say []string) {
	for i := 0; i < len(v.Strays); {
		first, count := v.Strays[i], 0
		for ; i < len(v.Strays) && v.Strays[i].Node == first.Node; i++ {
			count++
		}
		say = append(say, fmt.Sprintf("%s has copies of unknown Snapshots: %d in %s/ of its data directory, such as %s%s. They are kept, "+
			"because they may be all that is left. To delete them, stop the node and remove the files.",
			first.Node, count, snapshot.Dir, first.UID, snapshot.CopySuffix))
	}
	return say
}

func sentences(v *core.View, lost []string, disk string) []string {
	say := []string{}
	if disk != "" {
		say = append(say, "This node cannot store anything, so it accepts no writes: "+disk)
	}
	switch {
	case len(lost) == 0:
		say = append(say, allReachable)
	case v.Majority && v.Braked:
		say = append(say, fmt.Sprintf("Unreachable: %s. More than half of the members are reachable: stand-ins start at once.",
			strings.Join(lost, ", ")))
	case v.Majority:
		say = append(say, fmt.Sprintf("Unreachable: %s. More than half of the members are reachable: stand-ins start at once, and pods move "+
			"for good after 5 minutes, or after the time that the workload sets.", strings.Join(lost, ", ")))
	default:
		say = append(say, fmt.Sprintf("Unreachable: %s. Half of the members or fewer are reachable: writes are accepted and stand-ins run, "+
			"but no pod moves for good until the others are back.", strings.Join(lost, ", ")))
	}
	if h := v.Held; h != nil {
		say = append(say, fmt.Sprintf("Peer %s says that %d of the %d objects here were deleted while this node was away. They are kept, "+
			"and nothing is accepted from that peer, until you run 'holon sync confirm' here; the dropped objects are then set aside.",
			h.Peer, h.Objects, h.Of))
	}
	return append(say, asides(v)...)
}

// asides are what the view says beside problems.
func asides(v *core.View) (say []string) {
	if v.Braked {
		say = append(say, "Many members disappeared at once: no pod moves for good until membership has been stable for 2 minutes.")
	}
	if len(v.Awaited) > 0 {
		say = append(say, fmt.Sprintf("Not in effect yet, until more than half of the counted members are known to agree: %s. If the "+
			"missing members are gone for good, use 'holon node forget NODE --force'.", strings.Join(v.Awaited, ", ")))
	}
	if n := len(v.Aside); n > 0 {
		last := v.Aside[n-1]
		say = append(say, fmt.Sprintf("%d objects were set aside (kept for 30 days of uptime), the last one, %s, %v ago: %s",
			n, last.Key, last.Age.Round(time.Second), last.Why))
	}
	if v.Draining {
		say = append(say, fmt.Sprintf("This node is being drained: %d pods are left.", v.Runs))
	}
	return say
}
