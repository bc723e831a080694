package updates

import (
	"context"
	"slices"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/shell/object"
)

// Gather gets the images of some workloads before they are applied: onto the nodes that run them now, and at least one. A rollout
// may stop the old pod first, and over a thin or broken link the new one would then be long in coming.
// An error that waiting will not mend is an images.Unavailable.
func (p *Parts) Gather(ctx context.Context, workloads []holonv1.GitWorkload) error {
	return gather(ctx, p.nodes, p.node.Cache.Now(), workloads)
}

func gather(ctx context.Context, n nodes, now *cache.State, workloads []holonv1.GitWorkload) error {
	if len(n.able()) == 0 {
		return nil // plain host processes have no images
	}
	for _, w := range workloads {
		q, runners := imageQuestion{Namespace: w.Namespace, Secrets: pullSecrets(now, w.Namespace, w.Account, w.Secrets), AsNamed: true}, runnersOf(now, &w)
		for _, image := range w.Images {
			q.Image, q.NoRegistry = image, slices.Contains(w.NeverPulled, image)
			if err := gatherOne(ctx, n, q, runners); err != nil && !lacksLogin(now, &w, q.Secrets) {
				return err
			}
		}
	}
	return nil
}

func gatherOne(ctx context.Context, n nodes, q imageQuestion, runners []string) error {
	_, err := spread(ctx, n, q, runners)
	// A new workload may be for the one machine of another architecture.
	if able := n.able(); err != nil && len(runners) == 0 && len(able) > sparesTried {
		for _, node := range able[sparesTried:] {
			if _, failure := n.pin(ctx, node, q); failure == nil {
				return nil
			}
		}
	}
	return err
}

func runnersOf(now *cache.State, w *holonv1.GitWorkload) (nodes []string) {
	key := state.MakeKey(w.Resource, w.Namespace, w.Name)
	for _, pod := range now.List(state.Pods, w.Namespace) {
		spec, _ := pod.Value()["spec"].(map[string]any)
		if node, _ := spec["nodeName"].(string); node != "" && object.PodRef(pod).Workload == key {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// lacksLogin reports whether the credentials for a workload's images may come only with the commit, which then cannot wait for them.
func lacksLogin(now *cache.State, w *holonv1.GitWorkload, secrets []string) bool {
	missing := func(resource, name string) bool {
		return now.Find(cache.Key{Resource: resource, Namespace: w.Namespace, Name: name}) == nil
	}
	return len(w.Secrets) == 0 && w.Account != "" && missing(state.ServiceAccounts, w.Account) ||
		slices.ContainsFunc(secrets, func(name string) bool { return missing(state.Secrets, name) })
}
