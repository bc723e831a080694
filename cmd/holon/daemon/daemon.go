package daemon

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/crdt/badger"
	"holon/node"
	"holon/node/api"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/network"
	"holon/node/network/agent"
	"holon/p2p"
	"holon/p2p/cert"
	"holon/p2p/libp2p"
	"holon/runtime"
)

// daemon is a node and what it is wired to.
type daemon struct {
	options   options
	out       io.Writer
	log       *slog.Logger
	systemd   systemd
	isService bool // this process is holon.service
	halting   bool // its machine shuts down
	store     *badger.Store
	identity  node.Identity
	founder   bool
	left      atomic.Bool              // the cluster, for good
	rekeying  atomic.Bool              // it ends in order to take new keys, see live
	blocked   atomic.Pointer[[]string] // what a test network has last told it not to see
	runtime   containerRuntime
	network   *agent.Client // nil: nothing carries connections to Services
	place     network.Place // where it listens
	node      *node.Node
	cache     *cache.Cache
	api       *api.Server
	profiled  bool // this process may be profiled, see profile.go
	addresses atomic.Pointer[addresses]
	owner     access.Credential     // of the kubeconfig beside the data
	contexts  []access.Endpoint     // likewise, as written last
	listOwner func(context.Context) // tells the cluster of it

	serviceRange    netip.Prefix      // a node without a network gives addresses, too
	networkProblems []network.Problem // found at the start
}

// containerRuntime is a runtime that also has a store for volumes.
type containerRuntime interface {
	runtime.Runtime
	VolumeStore() runtime.VolumeStore
}

// printf tells the person at the terminal what is going on.
func (d *daemon) printf(format string, args ...any) {
	fmt.Fprintf(d.out, format+"\n", args...)
}

// withProgress runs one step of the start, and says which if that takes long.
func (d *daemon) withProgress(what string, step func() error) error {
	progress := term.StartProgress(d.out, "%s", what)
	defer progress.Stop()
	return step()
}

func (d *daemon) openStore() (err error) {
	for {
		d.store, err = badger.Open(filepath.Join(d.options.dataDir, node.StateDir), badger.Options{Log: d.log})
		if err != nil {
			return err
		}
		id, err := node.LoadIdentity(d.options.dataDir)
		var settle func(dir string) error
		switch {
		case err != nil: // what is wrong with it is said later
			return nil
		case id.Left != nil: // the daemon before this one was ended when it had almost left
			settle = node.Retire
		case node.HasNextKeys(d.options.dataDir):
			settle = node.AdoptKeys
		default:
			return nil
		}
		if err := errors.Join(d.store.Close(), settle(d.options.dataDir)); err != nil {
			return err
		}
	}
}

// closeStore ends the use of the data directory. One whose node has left is
// free for another life then.
func (d *daemon) closeStore() {
	left, stays := d.left.Load(), error(nil)
	if left {
		how := d.departure()
		// One that was evicted and cannot write that down hears of it again at the next start.
		if err := node.Depart(d.options.dataDir, how); how.Dismissed() {
			stays = err
		}
	}
	if err := d.store.Close(); err != nil {
		d.log.Error("cannot close the store", "error", err)
	}
	if left && stays == nil {
		stays = node.Retire(d.options.dataDir)
	}
	if stays != nil {
		d.log.Error("cannot set the old identity aside", "error", stays)
	}
}

const meshDir = "mesh"

// meshOf adapts the mesh to the function type that the node uses.
type meshOf struct{ *libp2p.Mesh }

func (m meshOf) OpenDoor(admit func(context.Context, cert.JoinRequest) (cert.JoinGrant, error)) error {
	return m.Mesh.OpenDoor(admit)
}

func (d *daemon) newMesh(ctx context.Context, members []p2p.Member, blocked func(p2p.PeerID) bool, events p2p.Events) (node.Mesh, error) {
	chain, err := cert.DecodeChain(d.identity.Chain)
	if err != nil {
		return nil, err
	}
	dir := d.options.path(meshDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	m, err := libp2p.New(ctx, libp2p.Config{
		Key: d.identity.Key, Cluster: d.identity.Cluster, Listen: d.options.listen, Dir: dir,
		Advertise: d.options.advertise, DoorPort: d.options.doorPort, SlowLinks: d.options.profile == "edge",
		Members: members, ClusterKey: d.identity.ClusterKey, Chain: chain, Blocked: blocked, MDNS: !d.options.local(), Logger: d.log,
	}, events)
	if err != nil {
		return nil, err
	}
	d.printForwards(m.Ports())
	return meshOf{m}, nil
}

// run is the daemon until a signal, or until it has left the cluster.
func (d *daemon) run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go manageMemory(ctx)
	cache, err := d.newCache()
	if err != nil {
		return err
	}
	d.cache = cache
	var carrier network.Network
	var carried []network.Service
	if d.network != nil {
		carrier, carried = d.network, d.network.Known()
	}
	tunnel, err := d.identity.Tunnel(cmp.Or(d.options.tunnelPort, tunnelPort))
	if err != nil {
		return err
	}
	devices, err := node.DeviceFinder(d.options.deviceRoot, d.options.devices, d.log)
	if err != nil {
		return err
	}
	disks, err := d.diskEngine()
	if err != nil {
		return err
	}
	restart := func() { d.rekeying.Store(true); stop(nil) }
	stored := &identityFile{dir: d.options.dataDir, identity: d.identity}
	d.node, err = node.New(node.Config{
		Identity: d.identity, Store: d.store, DataDir: d.options.dataDir, Runtime: d.runtime, Volumes: d.runtime.VolumeStore(),
		LeaseDir: local.LeaseDir(d.options.dataDir), Network: carrier, NewMesh: d.newMesh, Cache: cache, Logger: d.log,
		Core: core.Config{Swim: swimProfiles[d.options.profile](), ServiceRange: d.serviceRange, PodRange: d.place.Pods, Tunnel: tunnel, Carried: carried},
		Host: d.hostFacts(), NetworkProblems: d.networkProblems, Devices: devices, Socket: filepath.Join(d.options.dataDir, local.SocketName),
		Introduce: !d.options.noIntroduce, Blocked: d.options.blocked, Disks: disks, Dial: new(net.Dialer).DialContext, Listen: d.listenBesideAPI,
		SaveDataKeys: stored.saveDataKeys, SaveClusterKey: stored.saveClusterKey,
		Left: func() { d.left.Store(true); stop(nil) }, Restart: restart, ProbeDisks: true,
	})
	if err != nil {
		return err
	}
	if err := d.newAPI(cache); err != nil {
		return err
	}
	defer d.api.Close()
	defer d.closeNetwork()
	defer d.closeDisks()
	if err := d.publish(); err != nil {
		return err
	}
	defer d.unpublish()
	d.publishAddresses()
	return d.serve(ctx, restart)
}

// newCache makes the cache with a tag of this boot.
func (d *daemon) newCache() (*cache.Cache, error) {
	start, reserve, err := node.RVBlock(d.store)
	if err != nil {
		return nil, err
	}
	var tag [4]byte
	if _, err := rand.Read(tag[:]); err != nil {
		return nil, err
	}
	return cache.New(binary.BigEndian.Uint32(tag[:])>>12, start, reserve), nil
}

func (d *daemon) newAPI(cache *cache.Cache) error {
	ca, err := access.LoadCA(d.identity.CACert, d.identity.CAKey)
	if err != nil {
		return err
	}
	config := api.Config{
		Backend: d.node.Backend(), Cache: cache, Logger: d.log, CA: ca, Hosts: d.certificateHosts(*d.addresses.Load()), ServiceAddress: d.place.API(),
		Listen: d.options.apiListen, SocketPath: filepath.Join(d.options.dataDir, local.SocketName),
		ServiceRange: d.serviceRange, Viewer: d.node.Backend(), Console: d.newConsole(ca),
	}
	if d.options.runtime == "process" {
		config.Review = reviewForProcesses
	}
	if d.options.control {
		d.profiled = profilingEnabled()
		config.TestControl = http.HandlerFunc(d.testControl)
	}
	d.api, err = api.New(config)
	return err
}

// serve runs node and API until ctx ends; then the others are told that this
// node will be back, unless it was emptied or its machine shuts down.
func (d *daemon) serve(ctx context.Context, restart func()) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	all, life := errgroup.WithContext(life)
	all.Go(func() error { return d.node.Run(life) })
	all.Go(func() error { return d.api.Run(life) })
	all.Go(func() error { d.keepWatchdog(life); return nil })
	all.Go(func() error { d.followAddresses(life); return nil })
	all.Go(func() error { d.yieldToRejoin(life, restart); return nil })
	all.Go(func() error {
		// Without a bound: nobody may be in reach for as long as a partition lasts.
		err := d.withProgress("waiting to hear from a member of the cluster; this node is not Ready until then",
			func() error { return d.node.Introduce(life, d.founder, d.options.labels) })
		if err != nil {
			return err
		}
		if err := ignoreMissing(os.Remove(d.options.path(foundingFile))); err != nil {
			return err
		}
		d.listOwner(life)
		d.printServer("is up")
		d.inviteFromTerminal(life)
		return nil
	})
	all.Go(func() error {
		select {
		case <-ctx.Done():
		case <-life.Done():
			return nil
		}
		if d.halting = d.shutDown(life); !d.halting {
			d.sayStopping()
			d.node.SayRestarting(life)
		}
		end()
		return nil
	})
	err := all.Wait()
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// publish writes what the CLI looks for: the daemon's pid and a kubeconfig.
func (d *daemon) publish() error {
	if err := local.WriteProcess(filepath.Join(d.options.dataDir, local.PIDFileName)); err != nil {
		return err
	}
	return d.issueOwner()
}

func (d *daemon) unpublish() {
	os.Remove(filepath.Join(d.options.dataDir, local.PIDFileName)) // a stale one is recognised by its start time
}

// testControl plays partition: POST block {"peers": [names]}; and if asked for by
// the environment, GET profile/NAME.
func (d *daemon) testControl(w http.ResponseWriter, r *http.Request) {
	if name, found := strings.CutPrefix(r.URL.Path, "/profile/"); found && d.profiled && r.Method == http.MethodGet {
		serveProfile(w, r, name)
		return
	}
	var body struct {
		Peers []string `json:"peers"`
	}
	if r.Method != http.MethodPost || filepath.Base(r.URL.Path) != "block" {
		http.NotFound(w, r)
		return
	}
	if err := json.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(&body); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	d.blocked.Store(&body.Peers)
	if err := d.node.Block(r.Context(), body.Peers); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
