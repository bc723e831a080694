// Package images decides where a node gets an image from, another node or a registry, keeps a second copy of
// images that only one node has, and removes unused ones. Package image does the transfers, and package unused picks what goes.
package images

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/shell/peers"
	"holon/p2p"
	"holon/runtime"
)

// Config is what a Fetcher needs of its node.
type Config struct {
	Node, Arch string
	DataDir    string
	DiskFree   func(dir string) (uint64, error)
	Images     runtime.Images // nil: the runtime has none
	Log        *slog.Logger
	View       func() *core.View
	Cache      *cache.Cache
	Peers      *peers.Peers
	OpenValue  func(core.SealedUse) ([]byte, error) // opens a pull secret
	Record     func(core.Fact)
	Troubles   func([]state.Trouble) // replaces what this part says is wrong on the node
	Offer      func(core.Event)      // tells the core, unless it is too busy
	Go         func(func())          // starts a goroutine that the node waits for
}

// Fetcher gets images for this node. It implements api.Images, api.ImageFinder and api.ImageRemover.
type Fetcher struct {
	cfg     Config
	ready   chan struct{} // closed once Run has set store and pulls up
	store   *image.Store
	books   *books
	steward *steward // nil: the runtime cannot remove images safely
	pulls   pulls    // images on their way from registries
	silent  silence  // registries that did not answer
}

// New returns a Fetcher that serves its images to other nodes. Its methods wait for Run.
func New(cfg Config) *Fetcher {
	f := &Fetcher{cfg: cfg, ready: make(chan struct{})}
	if cfg.Images != nil {
		cfg.Peers.Handle(image.Protocol, func(ctx context.Context, from p2p.PeerID, s p2p.Stream) {
			<-f.ready
			f.store.Serve(ctx, from, s)
		})
	}
	return f
}

// Run keeps spare copies of images and removes unused ones until ctx ends, and then waits for all transfers.
func (f *Fetcher) Run(ctx context.Context) {
	if f.cfg.Images == nil {
		return
	}
	f.books = openBooks(f.cfg.Images, filepath.Join(f.cfg.DataDir, booksFile), f.cfg.Log)
	cfg := image.Config{
		Images: f.books, Dir: filepath.Join(f.cfg.DataDir, transferDir), Self: f.cfg.Node, Arch: f.cfg.Arch,
		Peers: f.imagePeers, Open: f.cfg.Peers.Open, Log: f.cfg.Log, Free: f.cfg.DiskFree,
		Zone: func() string { return f.zoneOf(f.cfg.Node) },
	}
	cfg.Layers, _ = f.cfg.Images.(runtime.ImageLayers)
	if cleaner, ok := f.cfg.Images.(runtime.ImageCleaner); ok {
		f.steward = &steward{
			books: f.books, cleaner: cleaner, wanted: make(chan int64, 1), leaving: map[string]time.Time{}, logins: map[string][]core.SealedUse{},
			vouchers: func(ctx context.Context, id string) []image.Voucher { return f.store.Vouchers(ctx, id) },
			auths: func(sealed []core.SealedUse, ref string) []runtime.Auth {
				return f.pullSecretsOf(core.Order{Sealed: sealed}).forImage(ref)
			},
		}
		cfg.Steward = f.steward
	}
	f.store = image.Start(ctx, cfg)
	f.startPulls(ctx, f.books)
	close(f.ready)
	var collecting sync.WaitGroup
	if f.steward != nil {
		collecting.Go(func() { (&collector{cfg: &f.cfg, steward: f.steward}).run(ctx) })
	}
	f.keepImages(ctx)
	collecting.Wait()
	f.store.Wait()
}

// imageStore waits for Run. It fails if the runtime has no images.
func (f *Fetcher) imageStore(ctx context.Context) (*image.Store, error) {
	if f.cfg.Images == nil {
		return nil, fmt.Errorf("%w: %s runs pods as plain host processes and has no images; ask a node with Podman", holonv1.ErrInvalid, f.cfg.Node)
	}
	select {
	case <-f.ready:
		return f.store, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// imagePeers are the other nodes that are there and may have images.
func (f *Fetcher) imagePeers() (peers []image.Peer) {
	for _, m := range f.cfg.View().Members {
		if m.Name != f.cfg.Node && hasImages(&m) {
			peers = append(peers, image.Peer{Name: m.Name, ID: m.Peer, Arch: m.Status.Arch, Zone: f.zoneOf(m.Name)})
		}
	}
	return peers
}

// zoneOf is empty for a node without that label.
func (f *Fetcher) zoneOf(node string) (zone string) {
	if o, there := f.cfg.Cache.Get(cache.Key{Resource: state.Nodes, Name: node}); there {
		zone, _ = cache.MetaMap(o.Value(), "labels")[corev1.LabelTopologyZone].(string)
	}
	return zone
}

// hasImages leaves out nodes that are out of reach, run plain processes or run nothing.
func hasImages(m *core.MemberView) bool {
	return m.InReach() && m.Status != nil && m.Status.Runtime != "process" && !m.Status.Witness
}
