package scale

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/autoscale"
	"holon/node/core/internal/step"
	"holon/node/core/internal/workload"
	"holon/runtime"
)

// Surveyed takes what pods use, by run, and decides for all autoscalers that this node acts for.
func (c *Controller) Surveyed(used map[runtime.RunID][]Used) {
	c.asked = 0
	for _, key := range step.SortedKeys(c.byKey) {
		if a := c.byKey[key]; a != nil && c.actsFor(a) {
			c.scale(a, used)
		}
	}
}

// scale has one autoscaler decide.
func (c *Controller) scale(a *state.Autoscaler, used map[runtime.RunID][]Used) {
	by := c.acts[a.UID]
	if by == nil {
		by = &acting{}
		c.acts[a.UID] = by
	}
	w := c.catalog.Workload(c.catalog.UID(a.Target))
	if w == nil || w.Deleting {
		_, _, name := a.Target.Split()
		c.unable(a, by, state.AbleToScale, "FailedGetScale", "the HPA controller was unable to get the target's current scale: "+a.Spec.ScaleTargetRef.Kind+" \""+name+"\" not found")
		return
	}
	if others := c.scales(a.Target); len(others) > 1 {
		c.unable(a, by, state.ScalingActive, "AmbiguousSelector", "several HorizontalPodAutoscalers scale it, so none does: "+namesOf(others))
		return
	}
	pods, served := c.podsUsing(w, by.served, used)
	verdict, past := autoscale.Decide(a.Spec, w.Replicas, pods, by.past, c.env.Now)
	if verdict.Desired != w.Replicas {
		if err := c.setReplicas(w, verdict.Desired); err != nil {
			c.unable(a, by, state.AbleToScale, "FailedUpdateScale", "the HPA controller was unable to update the target scale: "+err.Error())
			return
		}
		by.said.At = c.env.Timestamp()
		c.env.Info(a.Key, "SuccessfulRescale", "New size: %d; reason: %s", verdict.Desired, verdict.Why)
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
func (c *Controller) unable(a *state.Autoscaler, by *acting, kind, reason, message string) {
	c.saidOf(a, by, state.Scaled{Current: by.said.Current, Desired: by.said.Current, Conditions: []state.Condition{{Type: kind, Reason: reason, Message: message}}})
}

// saidOf takes over what an autoscaler has come to, and warns once of what keeps it from deciding.
func (c *Controller) saidOf(a *state.Autoscaler, by *acting, now state.Scaled) {
	now.UID, now.At = a.UID, cmp.Or(now.At, by.said.At)
	for i := range now.Conditions {
		is := &now.Conditions[i]
		before := state.Condition{}
		if at := slices.IndexFunc(by.said.Conditions, func(o state.Condition) bool { return o.Type == is.Type }); at >= 0 {
			before = by.said.Conditions[at]
		}
		if is.Since = c.env.Timestamp(); before.True == is.True && before.Since != "" {
			is.Since = before.Since
		}
		if !is.True && is.Type != state.ScalingLimited && before.Reason != is.Reason {
			c.env.Warn(a.Key, is.Reason, "%s", is.Message)
		}
	}
	if !now.Equal(by.said) {
		by.said = now
		c.env.Journal.Note(step.ReportChanged)
	}
}

const replicasPath = "/spec/replicas"

// setReplicas writes the replicas of a workload, as an edit of a user.
func (c *Controller) setReplicas(w *state.Workload, n int) error {
	live := c.env.Records.Record(w.Key).Live()
	if live == nil {
		return step.ErrNotFound
	}
	old := map[string][]byte{replicasPath: live.Registers[replicasPath].Value}
	return c.env.Edits.Update(w.Key, live, old, map[string][]byte{replicasPath: state.EncodeRegister(n)})
}

// podsUsing lists the pods of a workload, one for each slot, with what they use, and which of
// them serve. One that did not at the look before has just started.
func (c *Controller) podsUsing(w *state.Workload, served map[state.RunID]bool, used map[runtime.RunID][]Used) (pods []autoscale.Pod, serve map[state.RunID]bool) {
	serve = map[state.RunID]bool{}
	for _, s := range c.plan.Slots(w) {
		node, run := c.servedBy(&s)
		template := c.catalog.Template(w.UID, s.Run.Revision)
		if template == nil {
			template = w.Template
		}
		pod := autoscale.Pod{Name: workload.PodName(w, &s, s.Run.Revision, run), Containers: containersUsing(&template.Spec, used[runtime.RunID(run)])}
		switch {
		case node != "":
			serve[run] = true
			pod.Starting = served != nil && !served[run]
		case s.Home.Node == "" || c.plan.Assigned(&s) != "": // or else it is out of reach, and may serve there
			pod.Starting = true
		}
		if c.env.Ablate != step.UnseenRule || len(used[runtime.RunID(run)]) > 0 {
			pods = append(pods, pod)
		}
	}
	return pods, serve
}

// servedBy is who has a ready run of a slot; "": nobody.
func (c *Controller) servedBy(s *state.Slot) (node string, run state.RunID) {
	for _, revision := range []string{s.Run.Revision, s.Run.Prev} {
		for _, node := range []string{c.plan.Assigned(s), s.Home.Node, s.StandIn.Node} {
			run := s.RunID(revision, node)
			if node != "" && revision != "" && c.statuses.Ready(node, run) {
				return node, run
			}
		}
	}
	return "", s.RunID(s.Run.Revision, c.plan.Assigned(s))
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

// Merge settles what autoscalers have written on two sides of a split: the greater number
// counts until the next look. Everybody who merges writes the same, so nobody stops pods
// meanwhile that the other side needed. It returns the record as it is then.
func (c *Controller) Merge(key state.Key, ours, theirs, joined *crdt.Record) *crdt.Record {
	live := joined.Live()
	if live == nil || len(c.scales(key)) == 0 || c.env.Ablate == step.GreaterRule {
		return joined
	}
	g := live.Registers[replicasPath]
	if len(g.Siblings) == 0 || ours.Vector.Covers(theirs.Vector) || theirs.Vector.Covers(ours.Vector) { // it was merged elsewhere
		return joined
	}
	most, _ := strconv.Atoi(string(g.Value)) // what was removed is none
	for _, s := range g.Siblings {
		n, _ := strconv.Atoi(string(s.Value))
		most = max(most, n)
	}
	if err := c.env.Set(key, live.UID, map[string][]byte{replicasPath: state.EncodeRegister(most)}); err != nil {
		c.env.Warn(key, "NotWritten", "the greater number of replicas of two sides: %v", err)
	}
	return c.env.Records.Record(key)
}
