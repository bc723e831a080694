// Package convert serves `holon volume convert`: it copies the files of a claim into the other kind of volume on the same
// node, and binds the claim to that. A node converts one claim at a time, and goes on if the client goes away.
// `holon volume repair` takes the same way.
package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/node/internal/volume/rebind"
	"holon/node/internal/volume/room"
	"holon/runtime"
)

const (
	// protocol passes a user's request on to the node that has the data.
	protocol   = "/holon/conversions/1"
	askTimeout = time.Minute // the node measures the files before it answers
	endedMax   = 32          // conversions that are remembered for clients to ask about
)

// Config is what a Converter needs of its node.
type Config struct {
	Node    string
	Scratch string // a directory on disk
	Log     *slog.Logger
	Store   runtime.VolumeStore
	Images  Images
	Peers   *peers.Peers
	Cache   *cache.Cache
	Binder  *rebind.Binder
	Ask     func(context.Context, core.Op) (core.Ack, error)
	Record  func(core.Fact)
}

// Converter implements api.VolumeConverter.
type Converter struct {
	cfg  Config
	next chan *job // has room for the one that is not over

	mu   sync.Mutex // also for their statuses
	jobs []*job     // the oldest first
}

type job struct {
	op        core.ConvertVolume
	status    holonv1.VolumeConversion
	cancelled context.Context
	cancel    context.CancelFunc
}

// New returns a Converter that answers other nodes.
func New(cfg Config) *Converter {
	c := &Converter{cfg: cfg, next: make(chan *job, 1)}
	c.call().Serve(cfg.Peers)
	return c
}

// question begins a conversion if it has a Class, and else asks about one.
type question struct {
	Claim  state.Key `json:"claim"`
	Class  string    `json:"class,omitempty"`
	Repair bool      `json:"repair,omitempty"`
	DryRun bool      `json:"dryRun,omitempty"`
	Cancel bool      `json:"cancel,omitempty"`
}

type reply struct {
	Conversion holonv1.VolumeConversion `json:"conversion"`
	peers.Refusal
}

// ConvertVolume asks the node that has the data of a claim to convert it.
func (c *Converter) ConvertVolume(ctx context.Context, namespace, name string, r holonv1.VolumeConversionRequest) (holonv1.VolumeConversion, error) {
	return c.askFor(ctx, namespace, name, question{Class: r.Class, DryRun: r.DryRun})
}

func (c *Converter) askFor(ctx context.Context, namespace, name string, q question) (holonv1.VolumeConversion, error) {
	claim, ok := c.cfg.Cache.Get(cache.Key{Resource: state.Claims, Namespace: namespace, Name: name})
	if !ok {
		return holonv1.VolumeConversion{}, holonv1.ErrNotFound
	}
	node := state.DataNode(cache.MetaMap(claim.Value(), "annotations"))
	q.Claim = state.MakeKey(state.Claims, namespace, name)
	return c.ask(ctx, cmp.Or(node, c.cfg.Node), q)
}

// VolumeConversion asks a node how its latest conversion of a claim is, and cancels that if asked to.
func (c *Converter) VolumeConversion(ctx context.Context, node, namespace, name string, cancel bool) (holonv1.VolumeConversion, error) {
	return c.ask(ctx, node, question{Claim: state.MakeKey(state.Claims, namespace, name), Cancel: cancel})
}

func (c *Converter) call() peers.Call[question, reply] {
	return peers.Call[question, reply]{Protocol: protocol, Here: c.answer, Level: state.ReplicasLevel, Subject: "replicated volumes are", Away: ", and the data is there"}
}

func (c *Converter) ask(ctx context.Context, node string, q question) (holonv1.VolumeConversion, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r, err := c.call().Ask(ctx, c.cfg.Peers, node, q)
	return r.Conversion, err
}

// answer answers for the claims whose data is on this node.
func (c *Converter) answer(ctx context.Context, q question) (reply, error) {
	r := c.look(q)
	if q.Class == "" || r.Conversion.Class == q.Class && (r.Conversion.Repair != nil) == q.Repair && !r.Conversion.Over() {
		return r, nil
	}
	status, err := c.begin(ctx, q)
	switch {
	case errors.Is(err, holonv1.ErrNotFound):
		return reply{Refusal: peers.Absent()}, nil
	case err != nil:
		return reply{Refusal: peers.Stays(words(err))}, nil
	}
	return reply{Conversion: status}, nil
}

func words(err error) string { return strings.TrimPrefix(err.Error(), holonv1.ErrStays.Error()+": ") }

func (c *Converter) look(q question) reply {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range slices.Backward(c.jobs) {
		if j.op.Claim == q.Claim {
			if q.Cancel {
				j.cancel()
			}
			return reply{Conversion: j.status}
		}
	}
	return reply{Refusal: peers.Absent()}
}

// begin checks all that can be known before a pod stops, and hands the conversion to Run.
func (c *Converter) begin(ctx context.Context, q question) (status holonv1.VolumeConversion, err error) {
	op := core.ConvertVolume{Rebinding: core.Rebinding{Claim: q.Claim, Repairs: q.Repair}, Replicated: q.Class == valid.ReplicatedClass}
	ack, err := c.cfg.Ask(ctx, op)
	if err != nil {
		return status, object.EvictionError(err)
	}
	op.Rebinding = ack.Converting.Rebinding
	_, namespace, name := q.Claim.Split()
	status = holonv1.VolumeConversion{Claim: namespace + "/" + name, Node: c.cfg.Node, Class: q.Class, Phase: holonv1.ConversionCopying, From: op.Converts.Volume}
	if q.Repair {
		status.Phase, status.Repair = holonv1.ConversionStopping, new(holonv1.VolumeRepair)
		status.TotalBytes, err = c.cfg.Images.RoomToRepair(op.Converts.Volume)
	} else {
		status.TotalBytes, err = c.measure(ctx, op, ack.Converting.Size)
	}
	if err != nil {
		return status, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.jobs) - 1; last >= 0 && !c.jobs[last].status.Over() {
		return status, fmt.Errorf("%s is converting a volume already, or repairing one; try again when that has ended", c.cfg.Node)
	}
	if !q.DryRun {
		j := &job{op: op, status: status}
		j.cancelled, j.cancel = context.WithCancel(context.Background())
		c.jobs = append(c.jobs[max(len(c.jobs)-endedMax, 0):], j)
		c.next <- j
	}
	return status, nil
}

// measure returns the size of the files, and fails if they do not fit into the new volume, or that not on the disk.
func (c *Converter) measure(ctx context.Context, op core.ConvertVolume, image int64) (int64, error) {
	files, err := c.cfg.Store.Size(ctx, op.Converts.Volume)
	if err != nil {
		return 0, fmt.Errorf("cannot measure its files: %w", err)
	}
	need := room.Need{Files: files}
	if op.Replicated {
		if least := imageFor(files); least > image {
			return 0, fmt.Errorf("its files take %dMi, and its request of %dMi becomes a limit; raise the request to at least %dMi, as with --size",
				room.Mebi(files), room.Mebi(image), room.Mebi(least))
		}
		need.Image = image
	}
	return files, need.Check(ctx, c.cfg.Node, c.cfg.Store)
}

// imageFor estimates the least size of an image for some files: ext4 takes a share for its tables, and room for its journal.
func imageFor(files int64) int64 { return files + files/8 + 8<<20 }
