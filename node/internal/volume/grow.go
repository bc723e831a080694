package volume

import (
	"context"
	"log/slog"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/core"
	"holon/node/internal/kube/limits"
	"holon/node/internal/shell/host"
	"holon/node/internal/volume/gauge"
	"holon/node/internal/volume/room"
	"holon/runtime"
)

const (
	growEvery = 2 * time.Second
	// A volume grows when less than a quarter of it is free, or less than headroom: a fast writer fills that between two looks.
	headroom = 512 << 20
	// It grows by half, and by at least growthLeast. If the disk lacks the room, it takes half of what there is, down to stepLeast.
	growthLeast = 1 << 30
	stepLeast   = 64 << 20
)

// A grower raises the requests of the replicated claims that ask for that. The core then grows their volumes as for any request.
type grower struct {
	log     *slog.Logger
	cache   *cache.Cache
	store   runtime.VolumeStore
	volumes func() []gauge.Volume
	mutate  func(context.Context, holonv1.Mutation) (cache.Object, error)
	record  func(core.Fact)
}

func (g *grower) run(ctx context.Context) {
	for host.Sleep(ctx, growEvery) {
		for _, v := range g.volumes() {
			if !state.Replicated(v.Name) {
				continue
			}
			if err := g.tend(ctx, &v); err != nil {
				g.log.Debug("a volume is not grown", "claim", v.Namespace+"/"+v.Claim, "error", err) // a full one is a problem of its own
			}
		}
	}
}

func (g *grower) tend(ctx context.Context, v *gauge.Volume) error {
	stored, ok := g.cache.Get(cache.Key{Resource: state.Claims, Namespace: v.Namespace, Name: v.Claim})
	images, able := g.store.(room.Images)
	if !ok || !able || cache.Annotations(stored.Value())[state.GrowAnnotation] != "true" {
		return nil
	}
	var claim corev1.PersistentVolumeClaim
	if err := kinds.IntoGo(stored.Value(), &claim); err != nil {
		return err
	}
	size := claim.Spec.Resources.Requests.Storage().Value()
	if claim.Status.Capacity.Storage().Value() < size { // it is growing, or waits for room on a copy
		return nil
	}
	dir, err := g.store.Locate(ctx, v.Name)
	if err != nil {
		return err
	}
	reading, err := gauge.Read(dir)
	if err != nil {
		return err
	}
	spare, _ := images.SpareForImages()
	next := resource.NewQuantity(grown(size, reading, spare), resource.BinarySI)
	if next.Value() == size {
		return nil
	}
	raised := claim.DeepCopy()
	raised.Spec.Resources.Requests[corev1.ResourceStorage] = *next
	release, err := limits.NewQuotas(g.cache).Reserve(state.Claims, v.Namespace, raised, &claim)
	if err != nil {
		return err
	}
	defer release()
	written := (&unstructured.Unstructured{Object: stored.Value()}).DeepCopy()
	_ = unstructured.SetNestedField(written.Object, next.String(), "spec", "resources", "requests", "storage") // it is a valid claim
	if _, err := g.mutate(ctx, holonv1.Mutation{Key: stored.Key, UID: string(claim.UID), Old: stored.Value(), New: written.Object}); err != nil {
		return err
	}
	g.record(core.Fact{About: state.MakeKey(state.Claims, v.Namespace, v.Claim), Reason: "VolumeGrows", Message: "it runs low, and grows to " + next.String()})
	return nil
}

// grown is the size that a volume is to have, given the room that its node can spare.
func grown(size int64, r gauge.Reading, spare int64) int64 {
	if r.Available >= max(r.Capacity/4, headroom) && r.InodesFree >= r.Inodes/4 {
		return size
	}
	step := min(max(size/2, growthLeast), spare/2, state.ReplicatedMost-size) / stepLeast * stepLeast
	return size + max(step, 0)
}
