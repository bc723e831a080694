package api

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// conflictsEvery is how soon whoever watches conflicts hears of one, at the latest, and how
// often they are looked for at most.
const conflictsEvery = time.Second

// Settler knows what was written on two sides of a partition.
type Settler interface {
	// Conflicts lists, from this node's own replica, what was written on two sides
	// of a partition and nobody has settled, by namespace, kind, name and field.
	Conflicts(ctx context.Context) ([]kinds.ConflictSpec, error)
	// Settle answers a conflict of k at a field, as Conflict spells it: by the value
	// of loser, from 0 on, or by that of the winner if loser is KeepWinner.
	Settle(ctx context.Context, k cache.Key, field string, loser int) error
	// Compact frees what removed fields hold of an object, and gives its new UID.
	// Without recreate it fails with ErrInvalid and says what that means.
	Compact(ctx context.Context, k cache.Key, recreate bool) (uid string, err error)
}

// conflictHandlers mirror conflicts into the cache, settle them, and compact objects.
type conflictHandlers struct {
	backend Settler
	cache   *cache.Cache
	log     *slog.Logger
	mu      sync.Mutex // held while the mirror is refreshed
}

// mirrorConflicts brings what is in conflict now into the cache, from which it is listed and
// watched like everything else.
func (h *conflictHandlers) mirrorConflicts(ctx context.Context) error {
	h.mu.Lock() // or an older answer could undo a newer one
	defer h.mu.Unlock()
	found, err := h.backend.Conflicts(ctx)
	if err != nil {
		return route.ErrorFor(err, route.Resource("conflicts"), "")
	}
	objects, there := make([]cache.Object, len(found)), map[cache.Key]bool{}
	for i := range found {
		c := found[i].Conflict(kinds.ConflictKind)
		value, err := kinds.ToMap(c)
		if err != nil {
			return err
		}
		objects[i] = cache.Object{Key: cache.Key{Resource: kinds.ConflictKind.Key(), Namespace: c.Namespace, Name: c.Name}, Source: cache.Decoded(value)}
		there[objects[i].Key] = true
	}
	var settled []cache.Key
	shown, _ := h.cache.List(kinds.ConflictKind.Key(), "")
	for _, o := range shown {
		if !there[o.Key] {
			settled = append(settled, o.Key)
		}
	}
	return h.cache.Apply(objects, settled)
}

// keepConflicts has the mirror follow what is stored, until release is called.
func (h *conflictHandlers) keepConflicts(ctx context.Context) (release func()) {
	ctx, cancel := context.WithCancel(ctx)
	var own sync.WaitGroup
	own.Go(func() {
		tick := time.NewTicker(conflictsEvery)
		defer tick.Stop()
		for {
			changed := h.cache.Changed()
			if err := h.mirrorConflicts(ctx); err != nil && ctx.Err() == nil {
				h.log.Debug("conflicts could not be listed", "err", err)
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		own.Wait()
	}
}

func (h *conflictHandlers) routes() []route.Row {
	return []route.Row{
		{Method: "POST", Path: holonv1.ConflictsPath + ofObject, Serve: route.JSON(h.settle)},
		{Method: "POST", Path: holonv1.CompactPath + ofObject, Serve: ifServed(route.JSON(h.compact))},
	}
}

func (h *conflictHandlers) settle(c *route.Call, ask holonv1.Settlement) (none route.None, err error) {
	key, _ := objectOf(c)
	loser := holonv1.KeepWinner
	if ask.Loser != nil {
		if loser = *ask.Loser; loser < 0 {
			return none, apierrors.NewBadRequest("loser must be 0 or greater")
		}
	}
	if err = h.backend.Settle(c.Context(), key, ask.Field, loser); errors.Is(err, holonv1.ErrNotFound) { // the field, not the object
		return none, route.Error(http.StatusNotFound, metav1.StatusReasonNotFound, "%v", err)
	}
	return none, route.ErrorFor(err, schema.ParseGroupResource(key.Resource), key.Name)
}

func (h *conflictHandlers) compact(c *route.Call, ask holonv1.Compaction) (holonv1.Compacted, error) {
	key, _ := objectOf(c)
	uid, err := h.backend.Compact(c.Context(), key, ask.Recreate)
	return holonv1.Compacted{UID: uid}, err
}
