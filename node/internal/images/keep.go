package images

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiruntime "k8s.io/apimachinery/pkg/runtime"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/image"
	"holon/node/internal/images/unused"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/object"
	"holon/scheduler"
)

// Pace of keeping images.
const (
	keepEvery = 3 * time.Second
	// keepTurn is how long the next node in an image's order waits for the one before.
	keepTurn = 30 * time.Second
	// keepAgain is how long it is taken for granted that an image is kept.
	keepAgain = 10 * time.Minute
	keepRetry = time.Minute // after a failure
)

// keepImages makes sure that no image which pods run from is on one live node only, or in one zone,
// so that a stand-in finds it when that node dies, though no registry may have it or
// answer. Nobody is in charge: the nodes that could keep an image have an order, as
// the schedulers of a workload have. The first one fetches it, in the background
// and one at a time; each later one looks after its turn whether that has worked.
func (f *Fetcher) keepImages(ctx context.Context) {
	tick := time.NewTicker(keepEvery)
	defer tick.Stop()
	due := map[lonelyImage]time.Time{} // when this node looks after it
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		f.store.Sweep()
		lonely := f.lonelyImages()
		for l := range due {
			if !slices.Contains(lonely, l) {
				delete(due, l)
			}
		}
		for _, l := range lonely {
			if _, known := due[l]; !known {
				due[l] = time.Now().Add(time.Duration(l.rank) * keepTurn)
			}
			if time.Now().Before(due[l]) || ctx.Err() != nil {
				continue
			}
			again := keepAgain
			if !f.keepImage(ctx, l) {
				again = keepRetry
			}
			due[l] = time.Now().Add(again)
		}
	}
}

// lonelyImage is a spare that this node could keep. Any change to it, or to this node's place among those who could, makes it another one.
type lonelyImage struct {
	ref, node    string
	among        string // with spaces between them
	copies, rank int
}

// keepImage fetches an image unless enough other nodes have it, it is here, or a user has removed it from here.
func (f *Fetcher) keepImage(ctx context.Context, l lonelyImage) (kept bool) {
	ref, among := l.ref, strings.Fields(l.among)
	elsewhere := func(node string) bool { return !slices.Contains(among, node) }
	if f.store.Here(ctx, ref) || len(slices.DeleteFunc(f.store.Holders(ctx, ref), elsewhere)) >= l.copies || f.refused(ctx, ref) {
		return true
	}
	t := f.store.Bring(ref, image.Wanted{Keep: true})
	<-t.Done() // ends with ctx
	r := t.Result()
	if r.Err != nil {
		f.cfg.Log.Warn("cannot keep a second copy of an image that only one node has", "image", ref, "error", r.Err)
		return false
	}
	f.cfg.Log.Info("keeping a second copy of an image, in case the node that uses it is lost",
		"image", ref, "from", strings.Join(r.From, ","), "bytes", r.Bytes, "took", r.Took)
	return true
}

// refused goes by the ID, so that a new image under the same name is kept again.
func (f *Fetcher) refused(ctx context.Context, ref string) (refused bool) {
	f.books.read(func(l *unused.Ledger) { refused = len(l.Refused) > 0 })
	if refused {
		id, _ := f.store.Resolve(ctx, ref) // if nobody has it, the transfer says so
		f.books.read(func(l *unused.Ledger) { _, refused = l.Refused[id] })
	}
	return refused
}

// lonelyImages are the spare copies that this node could keep. Nodes of other architectures neither have the images nor could.
func (f *Fetcher) lonelyImages() (lonely []lonelyImage) {
	now := f.cfg.Cache.Now()
	byZone := adoption.Cluster(now).Has(defaults.FollowZones)
	var nodes []keeper
	for _, m := range f.cfg.View().Members {
		if m.State == "alive" && hasImages(&m) && m.Status.Arch == f.cfg.Arch {
			k := keeper{Node: scheduler.Node{Name: m.Name}, draining: m.Status.Draining}
			if o := now.Find(cache.Key{Resource: state.Nodes, Name: m.Name}); o != nil && byZone {
				k.Labels = labelsOf(o.Value())
			}
			nodes = append(nodes, k)
		}
	}
	uses := map[string]*imageUse{} // by full name
	for _, pod := range now.List(state.Pods, "") {
		value := pod.Value()
		node, images := runsFrom(value)
		at := slices.IndexFunc(nodes, func(k keeper) bool { return k.Name == node })
		if at < 0 {
			continue
		}
		for _, ref := range images {
			full := unused.FullName(ref)
			u := uses[full]
			if u == nil {
				u = &imageUse{ref: ref, on: map[string]bool{}}
				uses[full] = u
			}
			if len(ref) < len(u.ref) {
				u.ref = ref
			}
			if u.on[node] = true; byZone {
				u.ties = append(u.ties, tiesOf(value))
			}
		}
	}
	for full, u := range uses {
		for _, s := range u.spares(nodes) {
			if rank := scheduler.Rank(orderOf(full), s.keepers, f.cfg.Node); rank >= 0 {
				lonely = append(lonely, lonelyImage{u.ref, s.node, strings.Join(s.among, " "), s.copies, rank})
			}
		}
	}
	return lonely
}

func labelsOf(node map[string]any) map[string]string {
	labels := map[string]string{}
	for key, value := range cache.MetaMap(node, "labels") {
		labels[key], _ = value.(string)
	}
	return labels
}

// tiesOf has what a pod asks of a node's labels. It is decoded only if needed, which is seldom.
func tiesOf(pod map[string]any) func() *corev1.PodSpec {
	spec, _ := pod["spec"].(map[string]any)
	return func() *corev1.PodSpec {
		var ties corev1.PodSpec
		asked := map[string]any{"nodeSelector": spec["nodeSelector"], "affinity": spec["affinity"]}
		_ = apiruntime.DefaultUnstructuredConverter.FromUnstructured(asked, &ties) // unreadable: it could run anywhere
		return &ties
	}
}

// orderOf names an image for the rendezvous order.
func orderOf(ref string) crdt.UID {
	sum := sha256.Sum256([]byte(ref))
	return crdt.UID(sum[:len(crdt.UID{})])
}

// runsFrom gives the images of the containers of a pod that run, and where. Those of init
// containers that have ended belong to it: without them it begins nowhere else.
func runsFrom(pod map[string]any) (node string, images []string) {
	spec, _ := pod["spec"].(map[string]any)
	status, _ := pod["status"].(map[string]any)
	node, _ = spec["nodeName"].(string)
	running := map[any]bool{}
	for _, c := range object.List(status["containerStatuses"]) {
		states, _ := c["state"].(map[string]any)
		running[c["name"]] = states["running"] != nil
	}
	for _, c := range object.List(status["initContainerStatuses"]) {
		states, _ := c["state"].(map[string]any)
		running[c["name"]] = states["running"] != nil || states["terminated"] != nil
	}
	for _, c := range append(object.List(spec["initContainers"]), object.List(spec["containers"])...) {
		if ref, ok := c["image"].(string); ok && running[c["name"]] {
			images = append(images, ref)
		}
	}
	return node, images
}
