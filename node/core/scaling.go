package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/autoscale"
	"holon/runtime"
	"holon/scheduler"
)

// Pace of autoscalers, with Kubernetes' figure.
const (
	scaleEvery = 15 * time.Second
	surveyMax  = 30 * time.Second // after which an answer is not waited for any more
	scaleLevel = 2                // of workloads, at which a holon knows autoscalers
)

// Survey asks what the pods in reach use, wherever they are, if any autoscaler is to decide. The
// shell answers with Surveyed.
type Survey struct{}

// Surveyed is what pods use, by run. Those of nodes that did not answer are not in it.
type Surveyed struct{ Runs map[runtime.RunID][]Used }

// Used is what one container uses.
type Used struct {
	Container string
	CPU       int64 // billionths of a core
	Memory    int64 // bytes
}

func (Surveyed) event() {}

// autoscalers are the HorizontalPodAutoscalers of this view. The scheduler of a workload looks at
// what its pods use, again and again, and writes its replicas as a user would, so that all that
// plans by them is as ever. So each side of a split scales by what it sees. What the looks have
// come to is in the status of the node that acts, and gone with it: who comes next begins with
// what there is, as Kubernetes does.
type autoscalers struct {
	byKey map[state.Key]*state.Autoscaler
	acts  map[crdt.UID]*acting // those that this node acts for
	next  Instant              // the next look
	asked Instant              // since when an answer is awaited; 0: none is
}

// acting is what a node remembers of an autoscaler that it acts for.
type acting struct {
	past   autoscale.Past
	said   state.Scaled
	served map[state.RunID]bool // what served at the last look; nil: there was none
}

func newAutoscalers() autoscalers {
	return autoscalers{byKey: map[state.Key]*state.Autoscaler{}, acts: map[crdt.UID]*acting{}}
}

func (c *Core) reindexAutoscaler(key state.Key, rec *crdt.Record) error {
	a, err := state.DecodeAutoscaler(key, rec)
	if err != nil {
		return err
	}
	x := &c.autoscalers
	if delete(x.byKey, key); a != nil {
		x.byKey[key] = a
	}
	x.next = sooner(x.next, c.now+time.Second)
	c.changed(anAutoscaler)
	return nil
}

// scales lists the autoscalers of a workload, by name.
func (x *autoscalers) scales(target state.Key) (list []*state.Autoscaler) {
	for _, a := range x.byKey {
		if a.Target == target && !a.Deleting {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, func(a, b *state.Autoscaler) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// actsFor reports whether this node is the one in sight that decides for an autoscaler: the
// scheduler of its workload, or the first standby if that is too old or cannot write.
func (c *Core) actsFor(a *state.Autoscaler) bool {
	if a.Deleting {
		return false
	}
	able := slices.DeleteFunc(c.liveNodes(), func(node string) bool {
		return c.levelOf(node) < scaleLevel || c.health(node) == scheduler.Unfit
	})
	uid, there := c.index.byKey[a.Target]
	if !there {
		uid = a.UID
	}
	return scheduler.Rank(uid, able, c.cfg.Node) == 0
}

// autoscale asks for a look when one is due.
func (c *Core) autoscale() {
	x := &c.autoscalers
	if len(x.byKey)+len(x.acts) == 0 || c.cfg.Passive || c.members.evicted || !c.settled() {
		return
	}
	due := x.next
	if x.asked != 0 {
		due = x.asked + surveyMax
	}
	if c.now < due {
		c.wake(due)
		return
	}
	x.next, x.asked = c.now+scaleEvery, 0
	c.wake(x.next)
	here := map[crdt.UID]bool{}
	for _, a := range x.byKey {
		if c.actsFor(a) {
			here[a.UID] = true
		}
	}
	before := len(x.acts)
	maps.DeleteFunc(x.acts, func(uid crdt.UID, _ *acting) bool { return !here[uid] })
	if len(x.acts) != before {
		c.changed(ownWord)
	}
	if len(here) > 0 {
		x.asked, c.out.Survey = c.now, &Survey{}
	}
}

// surveyed decides for all autoscalers that this node acts for.
func (c *Core) surveyed(ev Surveyed) {
	x := &c.autoscalers
	x.asked = 0
	for _, key := range sortedKeys(x.byKey) {
		if a := x.byKey[key]; a != nil && c.actsFor(a) {
			c.scale(a, ev.Runs)
		}
	}
}

// scale has one autoscaler decide.
func (c *Core) scale(a *state.Autoscaler, used map[runtime.RunID][]Used) {
	by := c.autoscalers.acts[a.UID]
	if by == nil {
		by = &acting{}
		c.autoscalers.acts[a.UID] = by
	}
	w := c.index.workloads[c.index.byKey[a.Target]]
	if w == nil || w.Deleting {
		_, _, name := a.Target.Split()
		c.unable(a, by, state.AbleToScale, "FailedGetScale", "the HPA controller was unable to get the target's current scale: "+a.Spec.ScaleTargetRef.Kind+" \""+name+"\" not found")
		return
	}
	if others := c.autoscalers.scales(a.Target); len(others) > 1 {
		c.unable(a, by, state.ScalingActive, "AmbiguousSelector", "several HorizontalPodAutoscalers scale it, so none does: "+namesOf(others))
		return
	}
	pods, served := c.podsUsing(w, by.served, used)
	verdict, past := autoscale.Decide(a.Spec, w.Replicas, pods, by.past, c.now)
	if verdict.Desired != w.Replicas {
		if err := c.setReplicas(w, verdict.Desired); err != nil {
			c.unable(a, by, state.AbleToScale, "FailedUpdateScale", "the HPA controller was unable to update the target scale: "+err.Error())
			return
		}
		by.said.At = c.display()
		c.fact(false, a.Key, "SuccessfulRescale", "New size: %d; reason: %s", verdict.Desired, verdict.Why)
	}
	by.past, by.served = past, served
	c.saidOf(a, by, state.Scaled{Current: w.Replicas, Desired: verdict.Desired, Readings: verdict.Readings, Conditions: verdict.Conditions})
}

func namesOf(list []*state.Autoscaler) (text string) {
	for i, a := range list {
		if i > 0 {
			text += ", "
		}
		_, _, name := a.Key.Split()
		text += name
	}
	return text
}

// unable says why an autoscaler cannot decide.
func (c *Core) unable(a *state.Autoscaler, by *acting, kind, reason, message string) {
	c.saidOf(a, by, state.Scaled{Current: by.said.Current, Desired: by.said.Current, Conditions: []state.Condition{{Type: kind, Reason: reason, Message: message}}})
}

// saidOf takes over what an autoscaler has come to, and warns once of what keeps it from deciding.
func (c *Core) saidOf(a *state.Autoscaler, by *acting, now state.Scaled) {
	now.UID, now.At = a.UID, cmp.Or(now.At, by.said.At)
	for i := range now.Conditions {
		is := &now.Conditions[i]
		before := state.Condition{}
		if at := slices.IndexFunc(by.said.Conditions, func(o state.Condition) bool { return o.Type == is.Type }); at >= 0 {
			before = by.said.Conditions[at]
		}
		if is.Since = c.display(); before.True == is.True && before.Since != "" {
			is.Since = before.Since
		}
		if !is.True && is.Type != state.ScalingLimited && before.Reason != is.Reason {
			c.fact(true, a.Key, is.Reason, "%s", is.Message)
		}
	}
	if !now.Equal(by.said) {
		by.said = now
		c.changed(ownWord)
	}
}

const replicasPath = "/spec/replicas"

// setReplicas writes the replicas of a workload, as an edit of a user.
func (c *Core) setReplicas(w *state.Workload, n int) error {
	live := c.replica.Record(w.Key).Live()
	if live == nil {
		return ErrNotFound
	}
	old := map[string][]byte{replicasPath: live.Registers[replicasPath].Value}
	return c.edits().Update(w.Key, live, old, map[string][]byte{replicasPath: state.EncodeRegister(n)})
}

// podsUsing lists the pods of a workload, one for each slot, with what they use, and which of
// them serve. One that did not at the look before has just started.
func (c *Core) podsUsing(w *state.Workload, served map[state.RunID]bool, used map[runtime.RunID][]Used) (pods []autoscale.Pod, serve map[state.RunID]bool) {
	serve = map[state.RunID]bool{}
	for _, s := range c.wanted(w) {
		node, run := c.servedBy(&s)
		template := c.index.template(w.UID, s.Run.Revision)
		if template == nil {
			template = w.Template
		}
		pod := autoscale.Pod{Name: podName(w, s.ID, s.Run.Revision, run), Containers: containersUsing(&template.Spec, used[runtime.RunID(run)])}
		switch {
		case node != "":
			serve[run] = true
			pod.Starting = served != nil && !served[run]
		case s.Home.Node == "" || c.assigned(&s) != "": // or else it is out of reach, and may serve there
			pod.Starting = true
		}
		if c.cfg.Ablate != UnseenRule || len(used[runtime.RunID(run)]) > 0 {
			pods = append(pods, pod)
		}
	}
	return pods, serve
}

// servedBy is who has a ready run of a slot; "": nobody.
func (c *Core) servedBy(s *state.Slot) (node string, run state.RunID) {
	for _, revision := range []string{s.Run.Revision, s.Run.Prev} {
		for _, node := range []string{c.assigned(s), s.Home.Node, s.StandIn.Node} {
			run := state.MakeRunID(s.ID, revision, node, s.Run.Nonce)
			if node != "" && revision != "" && c.ready(node, run) {
				return node, run
			}
		}
	}
	return "", state.MakeRunID(s.ID, s.Run.Revision, c.assigned(s), s.Run.Nonce)
}

// containersUsing are the containers that a pod has as long as it serves.
func containersUsing(spec *corev1.PodSpec, used []Used) (list []autoscale.Container) {
	add := func(c *corev1.Container) {
		out := autoscale.Container{Name: c.Name, Requests: map[corev1.ResourceName]int64{}}
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			for _, amounts := range []corev1.ResourceList{c.Resources.Limits, c.Resources.Requests} {
				if q, said := amounts[name]; said {
					out.Requests[name] = q.ScaledValue(resource.Milli)
				}
			}
		}
		if i := slices.IndexFunc(used, func(u Used) bool { return u.Container == c.Name }); i >= 0 {
			out.Use = map[corev1.ResourceName]int64{corev1.ResourceCPU: used[i].CPU / 1e6, corev1.ResourceMemory: used[i].Memory * 1000}
		}
		list = append(list, out)
	}
	for i := range spec.InitContainers {
		if c := &spec.InitContainers[i]; state.Sidecar(c) {
			add(c)
		}
	}
	for i := range spec.Containers {
		add(&spec.Containers[i])
	}
	return list
}
