package explain

import (
	"context"
	"fmt"
	"strings"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// Why explains a placement from what the core published with its last plan.
func (x *Explainer) Why(_ context.Context, k cache.Key) (holonv1.Why, error) {
	asked, there := x.cfg.Cache.Get(k)
	switch {
	case k.Resource == state.Services:
		return x.whyService(k)
	case k.Resource == state.Claims && there:
		return x.whyClaim(&asked), nil
	case k.Resource == state.Ingresses && there:
		reasons, err := x.cfg.Ingresses.Why(k)
		return x.whyIn(k, reasons...), err
	}
	owner := k
	if k.Resource == state.Pods {
		pod, _ := x.cfg.Cache.Get(k)
		owner = object.APIKey(object.PodRef(pod).Workload)
	}
	said, ok := x.reasons.Load(state.MakeKey(owner.Resource, owner.Namespace, owner.Name))
	if !ok && there && k.Resource != state.Pods && !state.IsWorkload(k.Resource) {
		return x.whyIn(k, "it exists, but 'holon why' explains only workloads, pods, claims, Services and Ingresses: see 'holon describe'"), nil
	}
	workload, exists := x.cfg.Cache.Get(owner)
	if !ok || !exists {
		return holonv1.Why{}, fmt.Errorf("%w: no workload %s %s/%s", holonv1.ErrNotFound, k.Resource, k.Namespace, k.Name)
	}
	e := said.(core.Explanation)
	kind := x.cfg.Cache.Now().Kinds().Look(owner.Resource).Kind
	order := e.Order()
	why := holonv1.Why{
		Kind: kind, Namespace: owner.Namespace, Name: owner.Name, Node: x.cfg.Node,
		Scheduler: order[0], Standbys: order[1:], Majority: e.Majority, Slots: []holonv1.WhySlot{},
		Reasons: []string{fmt.Sprintf("%s schedules this workload: it is first in line among the reachable nodes", order[0])},
	}
	why.Reasons = append(why.Reasons, awaits(e.TooOld)...)
	why.Reasons = append(why.Reasons, unsteady(x.cfg.View(), x.cfg.Now())...)
	why.Reasons = append(why.Reasons, pressed(x.cfg.View())...)
	why.Reasons = append(why.Reasons, x.whyIsolated(owner)...)
	why.Volumes = x.volumesOf(owner)
	runs := x.runsOf(owner)
	for _, s := range e.Slots {
		why.Slots = append(why.Slots, holonv1.WhySlot{
			Index: s.Slot.ID.Index, Home: s.Slot.Home.Node, Term: s.Slot.Home.Term, StandIn: s.StandIn, Reasons: s.Reasons, Runs: runs[s.Slot.ID],
		})
	}
	if term := kinds.LeaseTerm(workload.Value()); term > 0 && owner.Resource != state.DaemonSets {
		whyLeased(&why, e.Slots, term, x.cfg.View())
	}
	return why, nil
}

// whyIn is the answer about an object that has no pods of its own.
func (x *Explainer) whyIn(k cache.Key, reasons ...string) holonv1.Why {
	kind := x.cfg.Cache.Now().Kinds().Look(k.Resource).Kind
	return holonv1.Why{
		Kind: kind, Namespace: k.Namespace, Name: k.Name, Node: x.cfg.Node, Majority: x.cfg.View().Majority,
		Reasons: reasons, Standbys: []string{}, Slots: []holonv1.WhySlot{},
	}
}

// runsOf lists the pods of a workload in words, by slot.
func (x *Explainer) runsOf(owner cache.Key) map[state.SlotID][]string {
	found := map[state.SlotID][]string{}
	pods, _ := x.cfg.Cache.List(state.Pods, owner.Namespace)
	for _, pod := range pods {
		ref := object.PodRef(pod)
		if object.APIKey(ref.Workload) != owner {
			continue
		}
		status, _ := pod.Value()["status"].(map[string]any)
		found[ref.Slot] = append(found[ref.Slot], fmt.Sprintf("%s on %s: %s", pod.Name, orNone(ref.Node), runWords(status)))
	}
	return found
}

// runWords says how a pod is, and of what does not run in it, why.
func runWords(status map[string]any) string {
	text := fmt.Sprint(status["phase"])
	if reason, ok := status["reason"]; ok {
		text += fmt.Sprintf(", %v: %v", reason, status["message"])
	}
	for _, c := range append(object.List(status["initContainerStatuses"]), object.List(status["containerStatuses"])...) {
		now, _ := c["state"].(map[string]any)
		before, _ := c["lastState"].(map[string]any)
		words := stateWords(now)
		if now["waiting"] != nil { // of one that runs, what was before explains nothing
			words = append(words, stateWords(before)...)
		}
		if len(words) > 0 {
			text += fmt.Sprintf("; container %v: %s", c["name"], strings.Join(words, ", "))
			if n, ok := c["restartCount"].(int64); ok && n > 0 {
				text += fmt.Sprintf(", restarts: %d", n)
			}
		}
	}
	return text
}

// stateWords says why a container does not run; nothing of one that runs or has
// done its work.
func stateWords(of map[string]any) []string {
	var words []string
	for _, kind := range []string{"waiting", "terminated"} {
		s, ok := of[kind].(map[string]any)
		code, exited := s["exitCode"].(int64)
		if !ok || exited && code == 0 && s["reason"] == "Completed" {
			continue
		}
		word := fmt.Sprint(s["reason"])
		if exited {
			word += fmt.Sprintf(" (exit code %d)", code)
		}
		if message, ok := s["message"].(string); ok && message != "" {
			word += ": " + strings.ReplaceAll(strings.TrimSpace(message), "\n", "; ")
		}
		words = append(words, word)
	}
	return words
}

func orNone(s string) string {
	if s == "" {
		return "<none>"
	}
	return s
}
