package limits

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"log/slog"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/lib/quota"
)

// countEvery is the least time between two counts for the statuses. Admission counts by itself.
const countEvery = 500 * time.Millisecond

// Quotas judges by the ResourceQuotas of a cache.
type Quotas struct {
	cache *cache.Cache
	seed  maphash.Seed
	turns [32]sync.Mutex // by namespace
	shown sync.Mutex     // so that an older count does not replace a newer one
}

// NewQuotas makes one.
func NewQuotas(c *cache.Cache) *Quotas { return &Quotas{cache: c, seed: maphash.MakeSeed()} }

// Reserve refuses a write that would exceed a quota. old is what obj replaces, or nil. The caller releases once the write is
// shown, so that of two requests to this node only one gets the last unit. Nodes do not ask each other.
func (qs *Quotas) Reserve(resource, namespace string, obj, old runtime.Object) (release func(), err error) {
	if namespace == "" || !qs.cache.Exceeds(state.Quotas, namespace, 0) {
		return func() {}, nil
	}
	turn := &qs.turns[maphash.String(qs.seed, namespace)%uint64(len(qs.turns))]
	turn.Lock()
	now := qs.cache.Now()
	more, pod := useOf(resource, obj)
	if old != nil {
		before, _ := useOf(resource, old)
		quota.Add(more, before, -1)
	}
	for _, q := range decoded[corev1.ResourceQuota](now.List(state.Quotas, namespace)) {
		if !quota.Covers(&q.Spec, pod) {
			continue
		}
		why := ""
		if pod != nil && old == nil {
			why = quota.Unstated(q.Name, q.Spec.Hard, pod)
		}
		if why = cmp.Or(why, quota.Exceeded(q.Name, q.Spec.Hard, used(now, q, resource), more)); why != "" {
			turn.Unlock()
			return nil, errors.New(why)
		}
	}
	return turn.Unlock, nil
}

// useOf is what an object uses, and its spec if it is a pod. obj may be nil for a kind of which only the number counts.
func useOf(resource string, obj runtime.Object) (corev1.ResourceList, *corev1.PodSpec) {
	switch o := obj.(type) {
	case *corev1.Pod:
		if o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed {
			return quota.OfObject(resource), &o.Spec
		}
		return quota.OfPod(&o.Spec), &o.Spec
	case *corev1.Service:
		return quota.OfService(o), nil
	case *corev1.PersistentVolumeClaim:
		return quota.OfClaim(o), nil
	}
	return quota.OfObject(resource), nil
}

// used sums up what a quota limits, of the objects of one resource or of all.
func used(now *cache.State, q *corev1.ResourceQuota, only string) corev1.ResourceList {
	sum, counted := corev1.ResourceList{}, map[string]bool{}
	for name := range q.Spec.Hard {
		resource := quota.Counted(name)
		if counted[resource] || only != "" && only != resource {
			continue
		}
		counted[resource] = true
		for _, o := range now.List(resource, q.Namespace) {
			var obj runtime.Object
			if resource == state.Pods || resource == state.Services || resource == state.Claims {
				obj = kinds.Builtin().Named(resource).Make()
				_ = kinds.IntoGo(o.Value(), obj) // one that cannot be read still counts as one
			}
			if use, pod := useOf(resource, obj); quota.Covers(&q.Spec, pod) {
				quota.Add(sum, use, 1)
			}
		}
	}
	return sum
}

// Follow keeps the statuses of the quotas up to date until ctx ends.
func (qs *Quotas) Follow(ctx context.Context, log *slog.Logger) {
	for {
		changed := qs.cache.Changed()
		if err := qs.Show(); err != nil {
			log.Warn("cannot show the use of quotas", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		select {
		case <-ctx.Done():
		case <-time.After(countEvery):
		}
	}
}

// Show brings the statuses up to date now.
func (qs *Quotas) Show() error {
	if !qs.cache.Exceeds(state.Quotas, "", 0) {
		return nil
	}
	qs.shown.Lock()
	defer qs.shown.Unlock()
	return qs.cache.SetStatusesOf(state.Quotas, statuses(qs.cache.Now()))
}

func statuses(now *cache.State) map[cache.Key]map[string]any {
	all := map[cache.Key]map[string]any{}
	for _, q := range decoded[corev1.ResourceQuota](now.List(state.Quotas, "")) {
		sum, hard, shown := used(now, q, ""), map[string]any{}, map[string]any{}
		for name, limit := range q.Spec.Hard {
			has := sum[name]
			hard[string(name)], shown[string(name)] = limit.String(), has.String()
		}
		all[cache.Key{Resource: state.Quotas, Namespace: q.Namespace, Name: q.Name}] = map[string]any{"hard": hard, "used": shown}
	}
	return all
}
