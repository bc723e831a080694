package problems

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/core"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/object"
)

const (
	votersID = "cluster/voters"
	// votersPatience lets a node that has just started find the voters, and a new cluster choose them.
	votersPatience = 10 * time.Second
	// leasePatience is how long a pod may wait beyond the term of its predecessor's lease.
	leasePatience = 30 * time.Second
)

// MemberCount counts those that have not left, with witnesses.
func MemberCount(v *core.View) (count int) {
	for i := range v.Members {
		if v.Members[i].State != "left" {
			count++
		}
	}
	return count
}

// VotersLost reports whether so many voters are lost for good that the others can never agree again.
func VotersLost(q *core.QuorumView) bool {
	lacksMajority := func(voters []core.VoterView) bool {
		return len(voters) > 0 && 2*len(votersThat(voters, func(v core.VoterView) bool { return !v.Lost })) <= len(voters)
	}
	return !q.InReach && (lacksMajority(q.Voters) || lacksMajority(q.Next))
}

func votersThat(voters []core.VoterView, are func(core.VoterView) bool) (names []string) {
	for _, v := range voters {
		if are(v) && !slices.Contains(names, v.Name) {
			names = append(names, v.Name)
		}
	}
	return names
}

// voters finds that this side cannot agree. While nothing asks for agreement, that matters only if it will not pass.
func voters(in *Input) []view.Problem {
	q := &in.View.Quorum
	if q.InReach || len(q.Voters)+len(q.Awaits) == 0 {
		return nil
	}
	effect := "No pod that runs at most once gets or keeps its lease here, and no Lease or other lock by majority can be taken or renewed."
	if failsOver(in.View) {
		effect += " No replicated volume fails over, or goes on without a copy."
	}
	all, needed := slices.Concat(q.Voters, q.Next), in.finder.NeedsVoters(in.Cache, in.View)
	p := view.Problem{ID: votersID, Severity: view.Critical, Command: "holon quorum"}
	switch {
	case VotersLost(q):
		p.Reason, p.Summary = "VotersLost", "Too many voters are lost for good: "+some(votersThat(all, func(v core.VoterView) bool { return v.Lost }))
		p.Cause = "They have left the cluster or lost their data, and the others are no majority. " + effect
		p.Next, p.Command = "Make sure that they run nowhere, and then have new voters chosen.", "holon quorum recover"
		if !needed {
			p.Severity = view.Notice
		}
		p = in.blameMove(p, votersThat(all, func(v core.VoterView) bool { return v.Lost })...)
	case !needed || !in.lasted(votersID, votersPatience):
		return nil
	case len(q.Voters) == 0:
		p.Reason, p.Summary = "NoVoters", "The cluster has no voters yet"
		p.Cause = "They are chosen once these members are in reach and up to date: " + some(q.Awaits) + ". " + effect
		p.Next = "Start or update holon there. If a node is gone for good, run 'holon node forget NODE'."
	default:
		away := votersThat(all, func(v core.VoterView) bool { return !v.InReach })
		p.Reason, p.Summary = "VotersUnreachable", in.Node+" reaches no majority of the voters"
		p.Cause = "Out of reach: " + cmp.Or(some(away), "none, but they do not answer") + ". " + effect
		p.Next = "Bring them back. If they are gone for good, run 'holon quorum recover'."
		if failsOver(in.View) {
			p.Next += " A volume that waits needs only the command that is listed with it."
		}
	}
	return []view.Problem{p}
}

// leasedResources may run at most once, as may bare Pods.
var leasedResources = [...]string{state.Deployments, state.StatefulSets, state.CronJobs, state.Jobs, state.ReplicaSets, state.ReplicationControllers}

// NeedsVoters reports whether there is a workload that runs at most once, a lock by majority, or a volume that could fail over.
func (f *Finder) NeedsVoters(now *cache.State, v *core.View) bool {
	if failsOver(v) {
		return true
	}
	for i, resource := range leasedResources {
		if slices.ContainsFunc(f.leased[i].of(now, resource, needsLeases), func(w item[bool]) bool { return w.summary }) {
			return true
		}
	}
	if slices.ContainsFunc(f.pods.of(now, state.Pods, podOf), func(p item[pod]) bool { return p.summary.leased }) {
		return true
	}
	byMajority := func(modes []string, usual defaults.Name) bool {
		return slices.Contains(modes, valid.LeaseMajority) || MemberCount(v) >= 3 && slices.Contains(modes, "") && adoption.Cluster(now).Has(usual)
	}
	return byMajority(f.leaseModes(now), defaults.MajorityLeases) || byMajority(f.otherLockModes(now), defaults.MajorityLocks)
}

// lock holds the annotations that decide whether an object is a lock, and who grants it.
type lock struct {
	mode  string // the value of valid.LeaseAnnotation; without one, the namespace's applies
	known bool   // it has the annotations of one of valid.KnownLocks
}

// lockOf decodes only objects that may be locks, since most ConfigMaps are none and some are large.
func lockOf(o cache.Object) lock {
	if has := o.Annotated(); !has(valid.LeaseAnnotation) && !valid.IsKnownLock(has) {
		return lock{}
	}
	notes := cache.Annotations(o.Value())
	return lock{notes[valid.LeaseAnnotation], valid.IsKnownLock(func(name string) bool { return notes[name] != "" })}
}

func (f *Finder) leaseModes(now *cache.State) []string {
	return modesOf(now, f.leases.of(now, state.Leases, lockOf))
}

// otherLockModes has the modes of those ConfigMaps and Endpoints that are locks.
func (f *Finder) otherLockModes(now *cache.State) []string {
	adopted := adoption.Cluster(now).Has(defaults.MajorityLocks)
	all := slices.Concat(f.configMaps.of(now, state.ConfigMaps, lockOf), f.endpoints.of(now, state.Endpoints, lockOf))
	return modesOf(now, slices.DeleteFunc(all, func(l item[lock]) bool {
		return l.summary.mode != valid.LeaseMajority && (!l.summary.known || !adopted)
	}))
}

// modesOf has what each lock or its namespace asks for; empty: the cluster's default.
func modesOf(now *cache.State, locks []item[lock]) (modes []string) {
	ofNamespace := map[string]string{}
	for _, l := range locks {
		if _, known := ofNamespace[l.Namespace]; !known {
			if o := now.Find(cache.Key{Resource: state.Namespaces, Name: l.Namespace}); o != nil {
				ofNamespace[l.Namespace] = lockOf(*o).mode
			}
		}
		modes = append(modes, valid.LeaseMode(l.Namespace, l.Name, l.summary.mode, ofNamespace[l.Namespace]))
	}
	return modes
}

func needsLeases(o cache.Object) bool {
	return kinds.LeaseTerm(o.Value()) > 0 && (o.Resource != state.Jobs || !jobOf(o).ended)
}

// leaseOverdue reports whether a pod has waited for its lease for longer than a failover takes.
func (in *Input) leaseOverdue(of *item[pod]) bool {
	q, patience := &in.View.Quorum, votersPatience
	if q.InReach {
		if q.Calm != 0 { // the administrator was told of this wait
			return false
		}
		patience = leasePatience
		if o := in.Cache.Find(object.APIKey(of.summary.workload)); o != nil {
			patience += kinds.LeaseTerm(o.Value())
		}
	}
	return in.lasted("lease/"+of.Namespace+"/"+of.Name, patience)
}
