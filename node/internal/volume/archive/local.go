package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"holon/crdt"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/rebind"
	"holon/node/internal/volume/tree"
)

const (
	stagedPrefix = "import-"
	// A node reads or writes at most transfersMax archives at a time, and half of those for one user.
	transfersMax = 8
	// heartbeat is how often a transfer says that it goes on, as while a slow disk syncs.
	heartbeat = 10 * time.Second
	// A staged import waits up to claimWait for its claim to be created, and to reach this node.
	claimWait = 30 * time.Second
	claimPoll = 5 * time.Millisecond
)

func randomName() string { return strings.ToLower(rand.Text()[:10]) }

// places counts the transfers on this node's disk.
type places struct {
	mu    sync.Mutex
	users []string
}

func (p *places) take(user string) (release func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := 0
	for _, u := range p.users {
		if u == user {
			own++
		}
	}
	if len(p.users) == transfersMax || own == transfersMax/2 {
		return nil, false
	}
	p.users = append(p.users, user)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		at := slices.Index(p.users, user)
		p.users = slices.Delete(p.users, at, at+1)
	}, true
}

// here runs a transfer on this node's disk.
func (p *Porter) here(ctx context.Context, t *transfer) (holonv1.ArchiveNote, error) {
	release, ok := p.places.take(cmp.Or(t.Actor.By, t.Actor.User))
	if !ok {
		return holonv1.ArchiveNote{}, fmt.Errorf("%w: %s exports and imports at most %d volumes at a time, and %d for one user; try again when one has ended",
			holonv1.ErrBusy, p.cfg.Node, transfersMax, transfersMax/2)
	}
	defer release()
	if t.Import && !t.Await {
		p.awaitClaim(ctx, &t.request) // the other node has it, and this one may be a moment behind
	}
	held, err := p.volumeOf(ctx, &t.request)
	if err != nil {
		return holonv1.ArchiveNote{}, err
	}
	if t.Import {
		return p.load(ctx, t, held)
	}
	return p.export(ctx, t, held)
}

// begin sends the first note of a transfer, and heartbeats until end is called.
func begin(t *transfer, first holonv1.ArchiveNote) (end func()) {
	t.note(first)
	done := make(chan struct{})
	var beating sync.WaitGroup
	beating.Go(func() {
		tick := time.NewTicker(heartbeat)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				t.note(holonv1.ArchiveNote{})
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		beating.Wait()
	}
}

func (p *Porter) export(ctx context.Context, t *transfer, held core.KeptVolume) (last holonv1.ArchiveNote, err error) {
	if held.Node != p.cfg.Node {
		return last, fmt.Errorf("%w: the data of %s has just moved to %s; try again", holonv1.ErrStays, t.name(), held.Node)
	}
	dir, err := p.cfg.Store.Locate(ctx, held.Name)
	if err != nil {
		return last, err
	}
	before, _ := p.users(&t.request, held.Name)
	defer begin(t, holonv1.ArchiveNote{Node: p.cfg.Node, Pods: before})()
	// The last block is held back, so that an archive only gets its end once the volume is known to be still there.
	out := &lastBlock{w: t.out}
	stats, err := tree.Export(ctx, dir, out)
	if err != nil {
		return last, fmt.Errorf("%w: cannot export %s on %s: %v", holonv1.ErrStays, t.name(), p.cfg.Node, err)
	}
	// A volume is renamed before it is removed. The walk takes files that vanish for ones that the pod has deleted.
	if _, err := p.cfg.Store.Locate(ctx, held.Name); err != nil {
		return last, fmt.Errorf("%w: the volume of %s was moved or removed while it was read; try again", holonv1.ErrStays, t.name())
	}
	after, _ := p.users(&t.request, held.Name)
	p.cfg.Record(core.Fact{About: t.key(), Reason: "VolumeExported", Message: "its files were exported by " + t.Actor.User})
	return holonv1.ArchiveNote{
		Node: p.cfg.Node, Pods: fewNames(slices.Concat(before, after)), Done: true, Entries: stats.Entries, Bytes: stats.Bytes, Volume: held.Name,
	}, out.flush()
}

// endBytes is the length of the zeros that end an archive.
const endBytes = 1024

// lastBlock passes on all but the last endBytes that were written.
type lastBlock struct {
	w    io.Writer
	held []byte
}

func (l *lastBlock) Write(p []byte) (int, error) {
	l.held = append(l.held, p...)
	if ready := len(l.held) - endBytes; ready > 0 {
		if _, err := l.w.Write(l.held[:ready]); err != nil {
			return 0, err
		}
		l.held = l.held[:copy(l.held, l.held[ready:])]
	}
	return len(p), nil
}

func (l *lastBlock) flush() error {
	_, err := l.w.Write(l.held)
	return err
}

// load unpacks an archive into a staged volume, which the claim gets when it is complete.
func (p *Porter) load(ctx context.Context, t *transfer, held core.KeptVolume) (last holonv1.ArchiveNote, err error) {
	pods, lent := p.users(&t.request, held.Name)
	if lent {
		return last, fmt.Errorf("%w: a pod mounts the directory of %s as a hostPath, as another Compose project does, and would stay on the old data; "+
			"take it down first", holonv1.ErrStays, t.name())
	}
	uid, _ := p.claimUID(&t.request)
	staged := p.prefix + randomName()
	dir, err := p.cfg.Store.Stage(ctx, staged)
	defer p.discard(context.WithoutCancel(ctx), staged) // nothing is left of it after a commit
	if err != nil {
		return last, err
	}
	defer begin(t, holonv1.ArchiveNote{Node: p.cfg.Node, Pods: pods})()
	stats, err := tree.Import(ctx, dir, t.in)
	switch {
	case errors.Is(err, tree.ErrFull) || errors.Is(err, syscall.ENOSPC):
		return last, fmt.Errorf("%w: nothing was imported on %s: %v", holonv1.ErrStays, p.cfg.Node, err)
	case err != nil:
		return last, fmt.Errorf("%w: nothing was imported: %v", holonv1.ErrInvalid, err)
	}
	t.note(holonv1.ArchiveNote{Staged: true})
	if uid == (crdt.UID{}) {
		uid = p.awaitClaim(ctx, &t.request)
	}
	if err := ctx.Err(); err != nil {
		return last, err
	}
	what := rebind.Request{Claim: t.key(), UID: uid, Reason: "VolumeImported", Why: "an archive that " + t.Actor.User + " has imported"}
	bound, err := p.cfg.Binder.Bind(ctx, what, func(volume string) error { return p.cfg.Store.Commit(ctx, staged, volume) })
	if err != nil {
		return last, err
	}
	return holonv1.ArchiveNote{
		Node: p.cfg.Node, Pods: pods, Done: true, Entries: stats.Entries, Bytes: stats.Bytes, Volume: bound.Volume, Replaced: bound.Replaced,
	}, nil
}

func (p *Porter) claimUID(r *request) (crdt.UID, bool) {
	claim, ok := p.cfg.Cache.Get(object.APIKey(r.key()))
	if !ok {
		return crdt.UID{}, false
	}
	meta, _ := claim.Value()["metadata"].(map[string]any)
	text, _ := meta["uid"].(string)
	uid, err := crdt.ParseUID(text)
	return uid, err == nil
}

// awaitClaim returns the UID of the claim once this node has it, or zero after claimWait.
func (p *Porter) awaitClaim(ctx context.Context, r *request) crdt.UID {
	ctx, cancel := context.WithTimeout(ctx, claimWait)
	defer cancel()
	for {
		if uid, ok := p.claimUID(r); ok || !host.Sleep(ctx, claimPoll) {
			return uid
		}
	}
}

func (p *Porter) discard(ctx context.Context, staged string) {
	if err := p.cfg.Store.Discard(ctx, staged); err != nil {
		p.cfg.Log.Warn("cannot remove an unfinished import; the next start tries again", "staged", staged, "error", err)
	}
}

func (p *Porter) discardLeftovers(ctx context.Context) {
	all, err := p.cfg.Store.Staged(ctx)
	if err != nil {
		p.cfg.Log.Warn("cannot look for unfinished imports", "error", err)
	}
	for _, name := range all {
		if strings.HasPrefix(name, stagedPrefix) && !strings.HasPrefix(name, p.prefix) {
			p.discard(ctx, name)
		}
	}
}
