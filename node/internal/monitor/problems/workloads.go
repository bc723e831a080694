package problems

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

const composeServiceLabel = "compose.holon.dev/service"

// finding is what is wrong with one slot.
type finding struct {
	flaw
	pod      string
	next     string // empty: that of its reason
	causedBy string
}

// workloads has one problem for each workload that lacks pods, unless they are on their way.
func workloads(in *Input) (list []view.Problem) {
	all := in.pods()
	suspects := map[state.Key][]*item[pod]{}
	for i := range all {
		if p := &all[i].summary; in.doubtful(p) {
			suspects[p.workload] = nil
		}
	}
	in.eachWorkload(func(w *item[workload]) {
		if w.summary.short {
			suspects[state.MakeKey(w.Resource, w.Namespace, w.Name)] = nil
		}
	})
	if len(suspects) == 0 {
		return nil
	}
	for i := range all {
		if pods, is := suspects[all[i].summary.workload]; is {
			suspects[all[i].summary.workload] = append(pods, &all[i])
		}
	}
	for key, pods := range suspects {
		if p, is := in.ofWorkload(key, pods); is {
			list = append(list, p)
		}
	}
	return list
}

// doubtful reports whether a pod is not ready, or has not run for long since it was restarted.
func (in *Input) doubtful(p *pod) bool {
	return p.state != over && (p.state != ready || slices.ContainsFunc(p.restarted, func(r restarted) bool { return !in.Reached(r.calm) }))
}

func (in *Input) ofWorkload(key state.Key, pods []*item[pod]) (p view.Problem, is bool) {
	bySlot := map[state.SlotIndex][]*item[pod]{}
	for _, p := range pods {
		bySlot[p.summary.slot] = append(bySlot[p.summary.slot], p)
	}
	var worst, replacement *finding
	slots, serving, wanted := in.Why(key), 0, 0
	for i := range slots {
		of := bySlot[slots[i].Slot.ID.Index]
		best, f := in.ofSlot(&slots[i], of, key.Resource() == state.Jobs)
		if best == lost && key.Resource() == state.DaemonSets { // it has nothing to do without its node
			continue
		}
		if best != ready {
			f = cmp.Or(f, in.unaccounted(key, &slots[i], of, best))
		}
		switch {
		case best == ready:
			serving, replacement = serving+1, cmp.Or(replacement, f)
		case f != nil && (worst == nil || worst.causedBy != "" && f.causedBy == ""): // a node's trouble must not hide the workload's own
			worst = f
		}
		wanted++
	}
	o := in.Cache.Find(object.APIKey(key))
	if o == nil {
		return p, false
	}
	f := cmp.Or(worst, replacement)
	if f == nil {
		in.undecide(o, serving < wanted || len(slots)+len(pods) == 0, pods)
		return p, false
	}
	value := o.Value()
	if cache.MetaString(value, "deletionTimestamp") != "" {
		return p, false
	}
	p = view.Problem{
		ID: idOf(o.Key), Severity: view.Warning, Reason: f.reason, Object: view.RefOf(o.Key), Cause: f.cause, Since: f.since, CausedBy: f.causedBy,
	}
	p.Next, p.Command = f.advice(p.Object)
	name := nameOf(p.Object, value)
	switch {
	case o.Resource == state.Jobs:
		if j := jobOf(*o); j.ended {
			return p, false
		} else if j.cron != "" {
			cron := cache.Key{Resource: state.CronJobs, Namespace: o.Namespace, Name: j.cron}
			p.ID, p.Object, name = idOf(cron), view.RefOf(cron), "A run of CronJob "+o.Namespace+"/"+j.cron
		}
		p.Summary = name + " is stuck"
	case f.reason == podFailed && o.Resource == state.Pods:
		p.Summary, p.Next = name+" has failed", "Read its log, and then delete it."
	case worst == nil:
		p.Summary = name + " cannot replace its pods; the earlier ones still serve"
	case serving == 0 && f.reason == crashing:
		p.Severity, p.Summary = view.Critical, name+" is down: it keeps crashing"
	case serving == 0:
		p.Severity, p.Summary = view.Critical, name+" is down"
	default:
		p.Summary = fmt.Sprintf("%s has only %d of %d pods ready", name, serving, wanted)
	}
	return p, true
}

// undecide notes if a workload is not well, although nothing is wrong with it yet.
func (in *Input) undecide(o *cache.Object, short bool, pods []*item[pod]) {
	id := idOf(o.Key)
	unwell := short || slices.ContainsFunc(pods, func(p *item[pod]) bool { return p.summary.state != lost && in.doubtful(&p.summary) })
	if o.Resource == state.Jobs {
		j := jobOf(*o)
		if j.cron != "" {
			id = idOf(cache.Key{Resource: state.CronJobs, Namespace: o.Namespace, Name: j.cron})
		}
		unwell = !j.ended && !slices.ContainsFunc(pods, func(p *item[pod]) bool { return p.summary.state == ready })
	}
	if unwell {
		in.finder.undecided[id] = true
	}
}

// nameOf calls a workload what its user does.
func nameOf(ref view.Ref, value map[string]any) string {
	labels := cache.MetaMap(value, "labels")
	service, _ := labels[composeServiceLabel].(string)
	if project, _ := labels[defaults.ProjectLabel].(string); project != "" && service != "" {
		return "Service " + service + " of the Compose project " + project
	}
	return ref.Kind + " " + ref.Namespace + "/" + ref.Name
}

// ofSlot returns the state of a slot's best pod. With a ready one, the finding is about the pod that should replace it.
func (in *Input) ofSlot(slot *core.SlotExplanation, pods []*item[pod], finite bool) (best podState, found *finding) {
	var away *item[pod]
	for _, p := range pods {
		is, f := in.stateNow(slot, p)
		if finite && f != nil && (f.reason == podFailed || f.reason == notReady) { // a Job tries again, and need not get ready
			continue
		}
		if best = max(best, is); is == lost {
			away = p
		}
		if id, broken := in.broken[p.summary.node]; found == nil && f != nil && (!broken || id != "") {
			found = &finding{flaw: *f, pod: p.Name}
			if f.reason != crashing {
				found.causedBy = id
			}
		}
	}
	why := strings.Join(slot.Reasons, "; ")
	if best == lost || found != nil && found.unreported {
		if f, awaits := in.awaitsVolume(pods[0], why); awaits {
			return best, f
		}
	}
	switch {
	case best == lost:
		return best, in.waiting(away, why)
	case found == nil:
		return best, nil
	case found.reason == waitsForVolume:
		blamed, _ := in.awaitsVolume(pods[0], found.cause)
		return best, cmp.Or(blamed, found)
	case found.reason == awaitsLease && !in.View.Quorum.InReach:
		found.causedBy = votersID
	case found.unreported && dataIsOn.MatchString(why):
		return best, in.waiting(pods[0], why)
	case found.unreported:
		id, blamed := in.blame(why)
		if blamed && id == "" {
			return best, nil
		}
		found.causedBy = cmp.Or(id, found.causedBy)
	}
	for _, l := range in.View.Lacked {
		if _, namespace, claim := l.Claim.Split(); namespace == pods[0].Namespace && strings.Contains(found.cause, `"`+claim+`"`) {
			found.causedBy = lackedDataID(l.Node)
		}
	}
	return best, found
}

// stateNow lets time pass for a pod. Only one that is failing has a flaw.
func (in *Input) stateNow(slot *core.SlotExplanation, of *item[pod]) (podState, *flaw) {
	p := &of.summary
	if p.state == failing {
		return failing, p.flaw
	}
	for i := range p.restarted {
		if r := &p.restarted[i]; (r.calm.IsZero() || !in.Reached(r.calm)) && r.ends-in.spared(p, r.container) >= crashesMin {
			return failing, &r.flaw
		}
	}
	switch f := p.flaw; {
	case f == nil:
	case f.patience != 0 && in.lasted("stopped/"+of.Namespace+"/"+of.Name, f.patience):
		return failing, f
	case f.reason == awaitsLease && in.leaseOverdue(of):
		return failing, f
	case f.reason == waitsForVolume:
		if blamed, _ := in.awaitsVolume(of, f.cause); blamed != nil || in.lasted("mount/"+of.Namespace+"/"+of.Name, readyPatience) {
			return failing, f
		}
	case f.unreported && slot.Pending:
		return failing, &flaw{reason: unplaced, cause: sentence(quote(strings.Join(slot.Reasons, "; "))), unreported: true}
	case f.unreported && in.lasted(of.Namespace+"/"+of.Name, readyPatience), !f.due.IsZero() && in.Reached(f.due):
		return failing, f
	}
	return p.state, nil
}

// spared is how many ends of a container were no crashes as far as its node knows. A Pod has no field for that.
func (in *Input) spared(p *pod, container string) int {
	for i := range in.View.Members {
		if m := &in.View.Members[i]; m.Name == p.node && m.Status != nil {
			if at := slices.IndexFunc(m.Status.Runs, func(r state.RunStatus) bool { return r.Run == p.run }); at >= 0 {
				for _, c := range slices.Concat(m.Status.Runs[at].Init, m.Status.Runs[at].Containers) {
					if c.Name == container {
						return c.Spared
					}
				}
			}
		}
	}
	return 0
}

// dataIsOn reads the reason of a slot that begins with scheduler.VolumeOnUnreachableNode.
var dataIsOn = regexp.MustCompile(`VolumeOnUnreachableNode: the data of persistentvolumeclaim "([^"]+)" is on (\S+), which is (unreachable|gone)`)

// waiting is the finding for a slot that nobody runs while a node is away; nil if that is planned and short.
func (in *Input) waiting(p *item[pod], why string) *finding {
	node := p.summary.node
	f := &finding{flaw: flaw{reason: waitsForNode}, pod: p.Name}
	if m := dataIsOn.FindStringSubmatch(why); m != nil {
		node = m[2]
		f.cause = fmt.Sprintf("It waits for %s, which has its data (claim %s).", node, m[1])
		f.next = fmt.Sprintf("Bring %s back. If it is gone for good, restore a backup, or give up the data with 'holon volume abandon %s/%s'.", node, p.Namespace, m[1])
	} else {
		f.cause = "It ran on " + node + ", and no other node has taken over."
		if why != "" {
			f.cause += " " + sentence(quote(why))
		}
		f.next = "Bring " + node + " back."
	}
	id, broken := in.broken[node]
	if f.causedBy, f.since = id, in.StateSince(node); broken && id == "" {
		return nil
	}
	return f
}

// advice is the next step.
func (f *finding) advice(workload view.Ref) (next, line string) {
	why := command(workload.Namespace, "why", strings.ToLower(workload.Kind)+"/"+workload.Name)
	logs := []string{"logs", f.pod}
	if f.container != "" {
		logs = append(logs, "-c", f.container)
	}
	switch f.reason {
	case crashing:
		return "Read the log of its last run.", command(workload.Namespace, slices.Concat(logs, []string{"--previous"})...)
	case notReady, podFailed:
		return "Read its log.", command(workload.Namespace, logs...)
	case imageMissing:
		return "Check the image's name and the registry's credentials, or bring it with 'holon image load'.", command(workload.Namespace, "describe", "pod", f.pod)
	case awaitsLease:
		return "See who holds the lease, and whether its node reaches a majority of the voters.", why
	case cannotStart:
		return "Supply what it lacks, or correct its manifest.", command(workload.Namespace, "describe", "pod", f.pod)
	}
	return cmp.Or(f.next, "Give it what it waits for, or let it ask for less."), why
}
