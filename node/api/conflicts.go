package api

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/cache"
	"holon/node/api/kinds"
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
		return ofBackend(err, holonResource("conflicts"), "")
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

// Settlement is what a user decides about one conflict.
type Settlement struct {
	Field string `json:"field"`
	// Loser is the index of the version to take; nil keeps the winner.
	Loser *int `json:"loser,omitempty"`
}

// Compaction asks that what removed fields hold of an object is freed.
type Compaction struct {
	Recreate bool `json:"recreate"`
}

// Compacted is the answer to it.
type Compacted struct {
	UID string `json:"uid"`
}

// objectOf is the object that the path of a request names. Its kind is nil if that is not served.
func objectOf(r *http.Request) (cache.Key, *kinds.Kind) {
	k := intentIn(r.Context()).kinds.Named(r.PathValue("resource"))
	key := cache.Key{Resource: r.PathValue("resource"), Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
	if k != nil {
		key.Resource = k.Key()
	}
	if key.Namespace == noNamespace {
		key.Namespace = ""
	}
	return key, k
}

func (h *conflictHandlers) settleConflict(w http.ResponseWriter, r *http.Request) error {
	key, _ := objectOf(r)
	var ask Settlement
	if err := readAsk(w, r, &ask); err != nil {
		return err
	}
	loser := KeepWinner
	if ask.Loser != nil {
		if loser = *ask.Loser; loser < 0 {
			return apierrors.NewBadRequest("loser must be 0 or greater")
		}
	}
	err := h.backend.Settle(r.Context(), key, ask.Field, loser)
	if errors.Is(err, ErrNotFound) { // the field, not the object
		return statusError(http.StatusNotFound, metav1.StatusReasonNotFound, "%v", err)
	}
	if err != nil {
		return ofBackend(err, schema.ParseGroupResource(key.Resource), key.Name)
	}
	writeJSON(w, r, http.StatusOK, successStatus())
	return nil
}

func (h *conflictHandlers) compact(w http.ResponseWriter, r *http.Request) error {
	key, k := objectOf(r)
	if k == nil {
		return notServed()
	}
	var ask Compaction
	if err := readAsk(w, r, &ask); err != nil {
		return err
	}
	uid, err := h.backend.Compact(r.Context(), key, ask.Recreate)
	if err != nil {
		return ofBackend(err, k.GroupResource(), key.Name)
	}
	writeJSON(w, r, http.StatusOK, Compacted{UID: uid})
	return nil
}

// readAsk reads the JSON body of one of holon's own requests.
func readAsk(w http.ResponseWriter, r *http.Request, into any) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return apierrors.NewBadRequest("the body cannot be read: " + err.Error())
	}
	return nil
}

// KeepWinner stands for the winner of a conflict.
const KeepWinner = -1
