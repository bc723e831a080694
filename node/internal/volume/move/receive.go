package move

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/volume/tree"
	"holon/p2p"
)

// Bounds of what other nodes stage here.
const (
	receptionsMax = 64 // at once; a move has one for each of its claims
	offerTimeout  = 10 * time.Second
)

// incoming makes sure that one stream or order at a time works on a staged volume.
type incoming struct {
	mu     sync.Mutex
	byName map[string]*reception // the latest of each staged volume
	active int
}

type reception struct {
	offer offer
	abort func()
	ended chan struct{}
}

// start ends the reception before this one, and waits for that. The caller calls done.
func (in *incoming) start(name string, o offer, abort func()) (done func(), err error) {
	in.mu.Lock()
	before := in.byName[name]
	switch {
	case before != nil && !o.after(before.offer):
		err = errors.New("a later attempt has begun")
	case in.active >= receptionsMax:
		err = fmt.Errorf("it is already receiving %d volumes", receptionsMax)
	}
	if err != nil {
		in.mu.Unlock()
		return nil, err
	}
	r := &reception{o, abort, make(chan struct{})}
	in.byName[name], in.active = r, in.active+1
	in.mu.Unlock()
	before.wait()
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.active--
		close(r.ended)
	}, nil
}

func (r *reception) wait() {
	if r != nil {
		r.abort()
		<-r.ended
	}
}

// end ends the reception of a staged volume and refuses new ones, until the function that it returns forgets the name.
func (in *incoming) end(name string) (forget func()) {
	last := &reception{offer{Epoch: math.MaxUint64}, func() {}, make(chan struct{})}
	in.mu.Lock()
	before := in.byName[name]
	in.byName[name] = last
	in.mu.Unlock()
	before.wait()
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		delete(in.byName, name)
		close(last.ended)
	}
}

// receive stages a volume that another node sends.
func (m *Mover) receive(ctx context.Context, from p2p.PeerID, s p2p.Stream) {
	defer s.Close()
	defer context.AfterFunc(ctx, s.Reset)()
	var o offer
	silent := time.AfterFunc(offerTimeout, s.Reset)
	if err := readLine(s, &o); !silent.Stop() || err != nil {
		return
	}
	name := core.StagedPrefix + o.Staged
	dir, done, err := m.accept(ctx, m.cfg.Peers.NameOf(from), o, s.Reset)
	if err != nil {
		_ = writeLine(s, verdict{Refused: fmt.Sprintf("%s refuses it: %v", m.cfg.Node, err)}) // or the source has gone
		return
	}
	defer done()
	m.cfg.Observe(ctx) // the core has to know of it before the binding arrives
	if err = writeLine(s, verdict{}); err == nil {
		err = tree.Receive(ctx, s, dir)
	}
	if errors.Is(err, tree.ErrFull) { // the pods here need the room more than a move that has failed
		err = errors.Join(err, m.cfg.Store.Discard(ctx, name))
		m.cfg.Observe(ctx)
	}
	if err != nil && ctx.Err() == nil {
		m.cfg.Log.Info("stopped receiving a volume", "volume", o.Staged, "error", err)
	}
}

// accept makes the directory for an offer. A node may only stage under its own name.
func (m *Mover) accept(ctx context.Context, source string, o offer, abort func()) (dir string, done func(), err error) {
	volume := state.Unstaged(o.Staged)
	if _, ours := state.ClaimOfVolume(volume); !ours || o.Staged != state.Staged(volume, source) {
		return "", nil, fmt.Errorf("%q is not the name of a volume from %s", o.Staged, source)
	}
	if _, err := m.cfg.Store.Locate(ctx, volume); err == nil {
		return "", nil, fmt.Errorf("it has a volume %s already; see holon volume ls", volume)
	}
	name := core.StagedPrefix + o.Staged
	if done, err = m.incoming.start(name, o, abort); err != nil {
		return "", nil, err
	}
	if dir, err = m.cfg.Store.Stage(ctx, name); err != nil {
		done()
		return "", nil, err
	}
	return dir, done, nil
}
