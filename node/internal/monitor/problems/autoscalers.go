package problems

import (
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// autoscaler is why one cannot decide; zero if it can.
type autoscaler struct {
	why    string
	target cache.Key
}

func autoscalerOf(o cache.Object) autoscaler {
	var a autoscalingv2.HorizontalPodAutoscaler
	if kinds.IntoGo(o.Value(), &a) != nil {
		return autoscaler{}
	}
	for _, c := range a.Status.Conditions {
		// ScalingDisabled is that of a workload which was scaled to zero.
		if c.Status == "False" && c.Type != autoscalingv2.ScalingLimited && c.Reason != "ScalingDisabled" {
			ref := a.Spec.ScaleTargetRef
			return autoscaler{c.Message, cache.Key{Resource: strings.ToLower(ref.Kind) + "s", Namespace: o.Namespace, Name: ref.Name}}
		}
	}
	return autoscaler{}
}

// autoscalers lists those that cannot decide. Pods that are on their way have no usage yet.
func autoscalers(in *Input) (list []view.Problem) {
	for _, a := range in.finder.autoscalers.of(in.Cache, state.Autoscalers, autoscalerOf) {
		id, target := idOf(a.Key), idOf(a.summary.target)
		if a.summary.why == "" || in.finder.undecided[target] || !in.lasted(id, readyPatience) {
			continue
		}
		list = append(list, view.Problem{
			ID: id, Severity: view.Warning, Reason: "AutoscalerFailing", Object: view.RefOf(a.Key), CausedBy: target,
			Summary: "The autoscaler " + a.Namespace + "/" + a.Name + " does not scale", Cause: sentence(quote(a.summary.why)),
			Next:    "Check its target, and that the containers request what it measures. The number of pods stays as it is meanwhile.",
			Command: command(a.Namespace, "describe", "hpa", a.Name),
		})
	}
	return list
}
