package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const (
	reasonsMax      = 3               // that a command repeats; 'holon why' has all
	reasonsTimeout  = 5 * time.Second // for asking, as the command may be past its own timeout
	reasonsInterval = 5 * time.Second // between two looks during a wait
)

// AskWhy asks the node why a workload runs where it does.
func AskWhy(ctx context.Context, c *client.Client, r client.Resource, namespace, name string) (why holonv1.Why, err error) {
	path := strings.Join([]string{holonv1.WhyPath, r.GroupResource(), cmp.Or(namespace, "-"), name}, "/")
	err = c.Get(ctx, path, nil, &why)
	return why, err
}

// WithReasons ends an error with what holds the workload up.
func WithReasons(ctx context.Context, c *client.Client, r client.Resource, name string, err error) error {
	for _, reason := range AskReasons(ctx, c, r, name) {
		err = fmt.Errorf("%w\n  %s", err, reason)
	}
	return err
}

// TellReasons prints what holds a workload up whenever that changes, until ctx ends.
func TellReasons(ctx context.Context, a *client.App, c *client.Client, r client.Resource, name string) {
	var told []string
	for typed.Pause(ctx, reasonsInterval) == nil {
		reasons := AskReasons(ctx, c, r, name)
		for _, reason := range reasons {
			if !slices.Contains(told, reason) {
				term.Fprintf(a.Err, "  %s\n", reason)
			}
		}
		told = reasons
	}
}

// AskReasons only adds to another answer, so what cannot be read is left out.
func AskReasons(ctx context.Context, c *client.Client, r client.Resource, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, reasonsTimeout)
	defer cancel()
	why, err := AskWhy(ctx, c, r, c.Namespace, name)
	if err != nil {
		return nil
	}
	var reasons []string
	var pods []corev1.Pod
	if o, err := typed.Object(ctx, c, r.Path(c.Namespace, name)); err == nil {
		if spec, _ := o.Object["spec"].(map[string]any); spec["paused"] == true {
			reasons = []string{fmt.Sprintf("the rollout is paused; see 'holon rollout resume %s'", r.Name(name))}
		}
		if selector, err := LabelSelector(o, r); err == nil {
			pods, _ = PodsOf(ctx, c, selector)
		}
	}
	reasons = append(reasons, obstacles(why, pods)...)
	return reasons[:min(len(reasons), reasonsMax)]
}

// obstacles picks from an explanation what is not in order, each cause once.
func obstacles(why holonv1.Why, pods []corev1.Pod) (found []string) {
	unready := map[string]bool{}
	for i := range pods {
		unready[pods[i].Name] = !client.PodReady(&pods[i])
	}
	seen := map[string]bool{}
	add := func(subject, cause string) {
		if cause != "" && !seen[cause] {
			seen[cause], found = true, append(found, subject+": "+cause)
		}
	}
	for _, slot := range why.Slots {
		if slot.Home == "" || len(slot.Runs) == 0 {
			add(strings.ToLower(SlotName(slot.Index)), strings.Join(slot.Reasons, "; "))
			continue
		}
		for _, run := range slot.Runs { // "POD on NODE: STATE"
			where, state, _ := strings.Cut(run, ": ")
			switch pod, _, _ := strings.Cut(where, " "); {
			case state == string(corev1.PodPending):
				add(where, strings.Join(append([]string{state}, slot.Reasons...), "; "))
			case state != string(corev1.PodRunning):
				add(where, state)
			case unready[pod]:
				add(where, "Running, but not ready; 'holon events' shows failed probes")
			}
		}
	}
	return append(found, why.Reasons[min(1, len(why.Reasons)):]...) // the first only names the scheduler
}

// SlotName names a slot; those of DaemonSets are told by their homes.
func SlotName(index state.SlotIndex) string {
	if index >= state.ReplicasMax {
		return "Slot of its node"
	}
	return fmt.Sprintf("Slot %d", index)
}
