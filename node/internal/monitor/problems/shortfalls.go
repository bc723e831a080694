package problems

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/internal/power"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// longestStart is how long a slot may be without a ready pod for any reason, such as a startup probe or a restore.
const longestStart = time.Hour

// workloadResources have slots, as a bare Pod has too.
var workloadResources = [...]string{state.Deployments, state.StatefulSets, state.DaemonSets, state.ReplicaSets, state.ReplicationControllers, state.Jobs}

// workload is what the sources need of one, apart from its pods.
type workload struct {
	short   bool   // fewer pods are ready than it wants, which shows also if it has none at all
	invalid string // why an earlier form of it runs
	refused string // why a quota or admission keeps pods from it
	skipped string // which webhooks have not seen its pods

	stoppedFor power.Reason
	app        string // only if a command has stopped it
}

func workloadOf(o cache.Object) (w workload) {
	value := o.Value()
	spec, _ := value["spec"].(map[string]any)
	status, _ := value["status"].(map[string]any)
	count := func(of map[string]any, field string) int64 {
		n, _ := of[field].(int64)
		return n
	}
	switch o.Resource {
	case state.DaemonSets:
		w.short = count(status, "numberReady") < count(status, "desiredNumberScheduled")
	case state.Jobs:
		w.short = count(status, "ready") == 0 && spec["suspend"] != true && !jobOf(o).ended
	default:
		w.short = count(status, "readyReplicas") < count(spec, "replicas")
	}
	whole := &unstructured.Unstructured{Object: value}
	if w.stoppedFor = power.StoppedFor(whole); w.stoppedFor != power.ByPerson {
		w.app = cmp.Or(whole.GetLabels()[defaults.ProjectLabel], whole.GetAnnotations()["meta.helm.sh/release-name"], o.Namespace)
	}
	for _, c := range object.List(status["conditions"]) {
		switch message, _ := c["message"].(string); c["type"] {
		case mergedInvalid:
			w.invalid = message
		case "ReplicaFailure":
			w.refused = message
		case state.WebhookSkipped:
			w.skipped = message
		}
	}
	return w
}

func (in *Input) eachWorkload(do func(*item[workload])) {
	for i, resource := range workloadResources {
		all := in.finder.workloads[i].of(in.Cache, resource, workloadOf)
		for j := range all {
			do(&all[j])
		}
	}
}

// awaitsTurn reads the reason of a slot in an ordered StatefulSet.
var awaitsTurn = regexp.MustCompile(`^starts once \S+ is ready`)

// unaccounted is the last word on a slot that has no ready pod, and no finding yet. Whatever keeps it down, and however often its pod is
// replaced meanwhile, that is a problem in the end.
func (in *Input) unaccounted(key state.Key, slot *core.SlotExplanation, pods []*item[pod], best podState) *finding {
	why := sentence(quote(strings.Join(slot.Reasons, "; ")))
	f, patience := &finding{flaw: flaw{reason: noPod, cause: "It has no pod that could get ready. " + why}, next: "See what it waits for."}, createPatience
	switch {
	case len(pods) == 0 && awaitsTurn.MatchString(why): // the slot before it is the one to look at
		return nil
	case len(pods) == 0 && slot.Pending: // as under a quota
		f, patience = &finding{flaw: flaw{reason: unplaced, cause: why}}, placePatience
	case key.Resource() == state.Jobs:
		return nil
	case best == starting, best == failing:
		p := pods[slices.IndexFunc(pods, func(p *item[pod]) bool { return p.summary.state != over && p.summary.state != lost })]
		if key.Resource() == state.Pods && p.summary.flaw != nil && p.summary.flaw.finishing {
			return nil
		}
		f, patience = &finding{flaw: flaw{reason: notReady, cause: "Its pod has not got ready in an hour."}, pod: p.Name}, longestStart
		if p.summary.flaw != nil && p.summary.flaw.slowly != "" {
			f.cause += " " + p.summary.flaw.slowly
		}
	}
	what := "slot/" + string(key) + "/" + strconv.FormatInt(int64(slot.Slot.ID.Index), 10)
	if overdue := in.lasted(what, longestStart); !overdue && (patience == longestStart || !in.lasted(what+"/"+f.reason, patience)) {
		return nil
	}
	f.cause = strings.TrimSpace(f.cause)
	f.causedBy, _ = in.blame(why)
	return f
}

const mergedInvalid = "MergedInvalid"

// invalidMerges lists the workloads that do not run what they say.
func invalidMerges(in *Input) (list []view.Problem) {
	in.eachWorkload(func(w *item[workload]) {
		if ref := view.RefOf(w.Key); w.summary.invalid != "" {
			list = append(list, view.Problem{
				ID: idOf(w.Key) + "/merge", Severity: view.Warning, Reason: mergedInvalid, Object: ref,
				Summary: nameOf(ref, nil) + " runs an earlier version", Cause: sentence(quote(w.summary.invalid)),
				Next: "Edit it, or apply it again, so that it is valid.", Command: command(w.Namespace, "get", strings.ToLower(ref.Kind), w.Name, "-o", "yaml"),
			})
		}
	})
	return list
}
