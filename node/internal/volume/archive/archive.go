// Package archive serves `holon volume export` and `import`. The node that a client asks finds the node with the data
// and carries the tar archive to or from it. Both authorize the user, for as long as that lasts.
package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/rebind"
	"holon/runtime"
)

// Config is what a Porter needs of its node.
type Config struct {
	Node   string
	Log    *slog.Logger
	Cache  *cache.Cache
	Access *access.Access
	Store  runtime.VolumeStore
	Peers  *peers.Peers
	Binder *rebind.Binder
	Ask    func(context.Context, core.Op) (core.Ack, error)
	Record func(core.Fact)
}

// Porter implements api.VolumeArchiver.
type Porter struct {
	cfg    Config
	places places
	// prefix begins the names that this daemon stages, so that they differ from those that an earlier one has left.
	prefix string
}

// New returns a Porter that serves other nodes.
func New(cfg Config) *Porter {
	p := &Porter{cfg: cfg, prefix: stagedPrefix + randomName() + "-"}
	cfg.Peers.Handle(protocol, p.serve)
	return p
}

// Run discards what the imports of an earlier daemon have left, and then ends the transfers of users who lose their rights.
func (p *Porter) Run(ctx context.Context) {
	var tidying sync.WaitGroup
	defer tidying.Wait()
	tidying.Go(func() { p.discardLeftovers(ctx) })
	p.cfg.Access.Follow(ctx)
}

// A transfer is one export or import, as each of its two nodes has it.
type transfer struct {
	request
	in   io.Reader // the archive of an import
	out  io.Writer // takes the archive of an export
	note func(holonv1.ArchiveNote)
}

func (r *request) key() state.Key { return state.MakeKey(state.Claims, r.Namespace, r.Claim) }
func (r *request) name() string   { return r.Namespace + "/" + r.Claim }

// ExportVolume implements api.VolumeArchiver.
func (p *Porter) ExportVolume(ctx context.Context, r holonv1.ArchiveRequest, archive io.Writer, note func(holonv1.ArchiveNote)) (holonv1.ArchiveNote, error) {
	return p.authorized(ctx, &transfer{request: request{ArchiveRequest: r}, out: archive, note: note}, p.route)
}

// ImportVolume implements api.VolumeArchiver.
func (p *Porter) ImportVolume(ctx context.Context, r holonv1.ArchiveRequest, archive io.Reader, note func(holonv1.ArchiveNote)) (holonv1.ArchiveNote, error) {
	return p.authorized(ctx, &transfer{request: request{ArchiveRequest: r, Import: true}, in: archive, note: note}, p.route)
}

// authorized calls do with a context that ends when the user loses the right to the files.
func (p *Porter) authorized(ctx context.Context, t *transfer, do func(context.Context, *transfer) (holonv1.ArchiveNote, error)) (last holonv1.ArchiveNote, err error) {
	ctx, over, denied := p.cfg.Access.Files(ctx, t.Actor, t.Namespace, t.Claim, t.Import)
	defer over()
	if denied == nil {
		if last, err = do(ctx, t); err == nil {
			return last, nil
		}
		denied = access.Over(ctx)
	}
	if denied != nil {
		err = fmt.Errorf("%w: %v", holonv1.ErrDenied, denied)
	}
	p.cfg.Log.Warn("archive of a volume failed", "claim", t.name(), "import", t.Import, "user", t.Actor.User, "error", err)
	return holonv1.ArchiveNote{}, err
}

// route runs a transfer on the node that has the data, or is to get it.
func (p *Porter) route(ctx context.Context, t *transfer) (holonv1.ArchiveNote, error) {
	held, err := p.volumeOf(ctx, &t.request)
	if err != nil {
		return holonv1.ArchiveNote{}, err
	}
	node := held.Node
	if t.Import {
		if node, err = p.receiver(&t.request, held); err != nil {
			return holonv1.ArchiveNote{}, err
		}
	}
	p.cfg.Log.Info("archive of a volume requested", "claim", t.name(), "import", t.Import, "owner", node, "user", t.Actor.User)
	if node == p.cfg.Node {
		return p.here(ctx, t)
	}
	return p.relay(ctx, t, node)
}

// volumeOf finds the volume that holds the data of a claim, or fails if the request cannot be met. The volume is zero
// for an import into a claim without data.
func (p *Porter) volumeOf(ctx context.Context, r *request) (held core.KeptVolume, err error) {
	switch err := p.cfg.Binder.Check(ctx, r.key()); {
	case errors.Is(err, holonv1.ErrNotFound) && r.Await:
		return held, nil
	case errors.Is(err, holonv1.ErrStays) && !r.Import:
		return held, fmt.Errorf("%w: %s uses a PersistentVolume that you define; run tar in that directory", holonv1.ErrStays, r.name())
	case err != nil:
		return held, err
	}
	ack, err := p.cfg.Ask(ctx, core.ListVolumes{})
	if err != nil {
		return held, object.APIError(err)
	}
	for _, v := range ack.Volumes {
		if v.Claim == r.key() && (holonv1.VolumeInfo{State: v.State}).HoldsClaim() {
			held = v
		}
	}
	switch {
	case r.Import && held.Node != "" && !r.Replace:
		return held, fmt.Errorf("%w: %s has data on %s; with --replace its pods start again on the imported data, and that volume is kept",
			holonv1.ErrStays, r.name(), held.Node)
	case r.Import:
		return held, object.CheckFinishedPods(p.cfg.Cache, r.Namespace, r.Claim)
	case held.Node == "":
		return held, fmt.Errorf("%w: %s has no data yet, because no pod has used it", holonv1.ErrStays, r.name())
	case held.State == core.VolumeLost || held.State == core.VolumeGone:
		return held, fmt.Errorf("%w: the volume of %s on %s is %s; see 'holon volume ls'", holonv1.ErrStays, r.name(), held.Node, held.State)
	}
	return held, nil
}

// receiver chooses the node for an import. Data that is in reach is replaced where it is, since its pods can run there.
func (p *Porter) receiver(r *request, held core.KeptVolume) (string, error) {
	if held.Node == "" {
		node := cmp.Or(r.Node, p.cfg.Node)
		if r.Node == "" && p.cordoned() {
			return "", fmt.Errorf("%w: %s takes no new pods; name another node for the data with --node", holonv1.ErrStays, node)
		}
		return node, nil
	}
	_, away := p.cfg.Peers.Reach(held.Node)
	switch {
	case held.State == core.VolumeLost || away != nil:
		if r.Node == "" {
			return "", fmt.Errorf("%w: the data of %s is on %s, which is out of reach; to give that up, name another node with --node",
				holonv1.ErrStays, r.name(), held.Node)
		}
		return r.Node, nil
	case r.Node != "" && r.Node != held.Node:
		return "", fmt.Errorf("%w: the data of %s is on %s; import it there, without --node, and then use 'holon volume move'",
			holonv1.ErrStays, r.name(), held.Node)
	}
	return held.Node, nil
}

func (p *Porter) cordoned() bool {
	node, ok := p.cfg.Cache.Get(cache.Key{Resource: state.Nodes, Name: p.cfg.Node})
	if !ok {
		return false
	}
	spec, _ := node.Value()["spec"].(map[string]any)
	return spec["unschedulable"] == true
}

const (
	// strangerPod stands for the pods of other namespaces, whose names the user may not be allowed to see.
	strangerPod = "another namespace's pod"
	// podsMax bounds the names in a note.
	podsMax = 8
)

// users names the pods that have not ended and mount a claim, or the directory of its volume. The latter is how
// Compose lends a volume to another project, and is reported as lent.
func (p *Porter) users(r *request, volume string) (names []string, lent bool) {
	pods, _ := p.cfg.Cache.List(state.Pods, "")
	for _, pod := range pods {
		value := pod.Value()
		spec, _ := value["spec"].(map[string]any)
		status, _ := value["status"].(map[string]any)
		if phase := status["phase"]; phase == "Succeeded" || phase == "Failed" || spec["nodeName"] == nil {
			continue
		}
		name := strangerPod
		if pod.Key.Namespace == r.Namespace {
			name = "pod " + pod.Key.Name
		}
		for _, v := range object.List(spec["volumes"]) {
			claim, _ := v["persistentVolumeClaim"].(map[string]any)
			host, _ := v["hostPath"].(map[string]any)
			path, _ := host["path"].(string)
			borrows := volume != "" && slices.Contains(strings.Split(path, "/"), volume)
			if lent = lent || borrows; borrows || pod.Key.Namespace == r.Namespace && claim["claimName"] == r.Claim {
				names = append(names, name)
			}
		}
	}
	return fewNames(names), lent
}

func fewNames(names []string) []string {
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), podsMax)]
}
