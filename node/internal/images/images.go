// Package images decides where a node gets an image from, another node or a registry, and keeps a second copy of
// images that only one node has. Package image does the transfers.
package images

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"

	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/datadir"
	"holon/node/internal/peers"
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
	Offer      func(core.Event) // tells the core, unless it is too busy
	Go         func(func())     // starts a goroutine that the node waits for
}

// Fetcher gets images for this node. It implements api.Images and api.ImageFinder.
type Fetcher struct {
	cfg    Config
	ready  chan struct{} // closed once Run has set store and pulls up
	store  *image.Store
	pulls  pulls   // images on their way from registries
	silent silence // registries that did not answer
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

// Run keeps spare copies of images until ctx ends, and then waits for all transfers.
func (f *Fetcher) Run(ctx context.Context) {
	if f.cfg.Images == nil {
		return
	}
	f.store = image.Start(ctx, image.Config{
		Images: f.cfg.Images, Dir: filepath.Join(f.cfg.DataDir, datadir.ImagesDir), Self: f.cfg.Node, Arch: f.cfg.Arch,
		Peers: f.imagePeers, Open: f.cfg.Peers.Open, Log: f.cfg.Log, Free: f.cfg.DiskFree,
	})
	f.startPulls(ctx, f.cfg.Images)
	close(f.ready)
	f.keepImages(ctx)
	f.store.Wait()
}

// imageStore waits for Run. It fails if the runtime has no images.
func (f *Fetcher) imageStore(ctx context.Context) (*image.Store, error) {
	if f.cfg.Images == nil {
		return nil, fmt.Errorf("%w: %s runs pods as plain host processes and has no images; ask a node with Podman", api.ErrInvalid, f.cfg.Node)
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
			peers = append(peers, image.Peer{Name: m.Name, ID: m.Peer, Arch: m.Status.Arch})
		}
	}
	return peers
}

// hasImages leaves out nodes that are out of reach or run plain processes.
func hasImages(m *core.MemberView) bool {
	return m.InReach() && m.Status != nil && m.Status.Runtime != "process"
}
