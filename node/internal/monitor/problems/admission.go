package problems

import (
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/view"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/object"
)

// heldBack finds workloads whose newest template does not run as it is meant to. One that lacks pods has a problem already.
func heldBack(in *Input) (list []view.Problem) {
	in.eachWorkload(func(w *item[workload]) {
		ref := view.RefOf(w.Key)
		target := strings.ToLower(ref.Kind) + "/" + w.Name
		if id := idOf(w.Key) + "/held"; w.summary.refused != "" && !w.summary.short && in.lasted(id, applyPatience) {
			list = append(list, view.Problem{
				ID: id, Severity: view.Warning, Reason: "FailedCreate", Object: ref,
				Summary: nameOf(ref, nil) + " runs an earlier version", Cause: sentence(quote(w.summary.refused)),
				Next: "Mend that, or undo the change. The rollout then goes on by itself.", Command: command(w.Namespace, "describe", target),
			})
		}
		if w.summary.skipped != "" && (w.Resource != state.Jobs || !jobOf(*in.Cache.Find(w.Key)).ended) {
			list = append(list, view.Problem{
				ID: idOf(w.Key) + "/webhook", Severity: view.Warning, Reason: state.WebhookSkipped, Object: ref,
				Summary: "A webhook has not seen the pods of " + nameOf(ref, nil), Cause: sentence(quote(w.summary.skipped)),
				Next: "That lasts until its template changes. Mend the webhook, and then restart it.", Command: command(w.Namespace, "rollout", "restart", target),
			})
		}
	})
	return list
}

// podSecurity finds what breaks the level that its namespace enforces. It keeps running, and comes back after a failure.
func podSecurity(in *Input) (list []view.Problem) {
	found := in.finder.security.All(in.Cache)
	if len(found) == 0 {
		return nil
	}
	next := "Change it so that it meets the level, or lower the label of its namespace."
	if !adoption.Cluster(in.Cache).Has(defaults.PodSecurity) {
		next += " New ones are not refused until you run 'holon defaults adopt " + string(defaults.PodSecurity) + "'."
	}
	owners := map[cache.Key]state.Key{}
	for _, p := range in.pods() {
		owners[p.Key] = p.summary.workload
	}
	for _, v := range found {
		key := v.Pod
		if owner := owners[key]; owner != "" {
			key = object.APIKey(owner)
		}
		ref := view.RefOf(key)
		list = append(list, view.Problem{
			ID: idOf(key) + "/security", Severity: view.Warning, Reason: "PodSecurityViolated", Object: ref,
			Summary: nameOf(ref, nil) + " breaks the Pod Security level of its namespace", Cause: sentence(quote("it violates " + v.Violation)), Next: next,
		})
	}
	return list
}
