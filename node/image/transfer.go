package image

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/runtime"
)

// ErrNobody: no live node of this one's architecture has the image.
var ErrNobody = errors.New("no live node has it for this node's architecture")

// Wanted says more of an image than its name.
type Wanted struct {
	ID string // empty: choose
	// Keep: nobody waits for it, so it comes after what pods need, and leaves more
	// of the disk free.
	Keep bool
}

// Result is what became of a transfer.
type Result struct {
	Image runtime.Image
	From  []string // the nodes that sent something, in order
	Bytes int64    // that went over the network
	// Layers is how many the image has if it came by layer, and LayersHere how many of them did not have to come.
	Layers, LayersHere int
	Took               time.Duration
	Note               string // what the operator should know
	Err                error
}

// Transfer is an image on its way here, under one name.
type Transfer struct {
	ref    string
	wanted Wanted
	id     string // of the image, once it is chosen; only bring and what it calls see it
	began  time.Time
	found  chan struct{} // closed once a node is known that has the image
	done   chan struct{}
	result Result // once done is closed
	ended  time.Time

	mu     sync.Mutex
	words  string
	joined map[string]bool
}

// Done is closed when the transfer has ended.
func (t *Transfer) Done() <-chan struct{} { return t.done }

// Found waits until it is known whether anybody has the image.
func (t *Transfer) Found() bool {
	select {
	case <-t.found:
		return true
	case <-t.done:
	}
	select {
	case <-t.found:
		return true
	default:
		return false
	}
}

// Result is what became of it; call it once Done is closed.
func (t *Transfer) Result() Result { return t.result }

// Words say how far it is.
func (t *Transfer) Words() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.words
}

// Join notes that somebody waits for it, and reports whether that is new.
func (t *Transfer) Join(who string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.joined[who]
	t.joined[who] = true
	return !before
}

func (t *Transfer) say(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.words = fmt.Sprintf(format, args...)
}

func (t *Transfer) ending() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// Bring begins to get an image from other nodes, or joins those who do already. A
// failure is the answer to all who ask for it within failedFor.
func (s *Store) Bring(ref string, wanted Wanted) *Transfer {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forget()
	key := keyOf(ref)
	if t := s.transfers[key]; t != nil && t.serves(wanted) {
		return t
	}
	t := &Transfer{ref: ref, wanted: wanted, began: time.Now(), found: make(chan struct{}), done: make(chan struct{}), joined: map[string]bool{}, words: "asking the other nodes for " + ref}
	if len(s.transfers) >= knownMax || s.life.Err() != nil {
		t.result.Err = errors.New("this node is already getting as many images as it can")
		close(t.done)
		return t
	}
	s.transfers[key] = t
	s.group.Go(func() {
		t.result = s.bring(s.life, t)
		t.result.Took = time.Since(t.began)
		t.ended = time.Now()
		close(t.done)
	})
	return t
}

// serves reports whether whoever wants an image can take what t brings. A pod may
// have more of the disk than what is only kept.
func (t *Transfer) serves(w Wanted) bool {
	if w.ID != "" && t.wanted.ID != w.ID {
		return false
	}
	return !t.wanted.Keep || w.Keep || !t.ending() || t.result.Err == nil
}

// forget drops transfers that have ended and answer nobody any more. s.mu is held.
func (s *Store) forget() {
	for key, t := range s.transfers {
		if t.ending() && (t.result.Err == nil || time.Since(t.ended) >= failedFor) {
			delete(s.transfers, key)
		}
	}
}

// bring does all of a transfer.
func (s *Store) bring(ctx context.Context, t *Transfer) (r Result) {
	if t.wanted.ID != "" && strings.Contains(t.ref, "@") { // no node may know it by that digest
		if _, err := s.cfg.Images.FindImage(ctx, t.wanted.ID); err == nil {
			if r.Err = s.cfg.Images.TagImage(ctx, t.wanted.ID, t.ref); r.Err == nil {
				r.Image, r.Err = s.cfg.Images.FindImage(ctx, t.ref)
			}
			return r
		}
	}
	found := s.ask(ctx, t.ref)
	if t.wanted.ID != "" {
		found = slices.DeleteFunc(found, func(h holder) bool { return h.ID != t.wanted.ID })
	}
	if len(found) == 0 {
		r.Err = ErrNobody
		return r
	}
	close(t.found)
	holders, note := choose(t.ref, found)
	r.Note = note
	id := holders[0].ID
	t.id = id
	permits := s.fetches
	if t.wanted.Keep { // has a turn of its own, so that no pod waits for it
		permits = s.keeps
	}
	t.say("waiting for other images to arrive before getting %s", t.ref)
	release, err := take(ctx, permits)
	if err != nil {
		r.Err = err
		return r
	}
	defer release()
	if _, err := s.lockFiles(ctx, id); err != nil {
		r.Err = err
		return r
	}
	defer s.unlockFiles(id)
	if r.Image, err = s.cfg.Images.FindImage(ctx, id); err != nil { // it may be here under another name
		if r.Err = s.fetch(ctx, t, holders, &r); r.Err != nil {
			return r
		}
	}
	if s.cfg.Steward != nil {
		for _, h := range holders {
			s.cfg.Steward.Arrived(id, h.Sources)
		}
	}
	name := nameHere(t.ref, holders[0])
	if r.Err = s.cfg.Images.TagImage(ctx, id, name); r.Err == nil {
		r.Err = s.addDigests(ctx, id, name, holders[0].Digests)
	}
	if r.Err == nil {
		r.Image, r.Err = s.cfg.Images.FindImage(ctx, id)
	}
	return r
}

// lockFiles makes the caller the only one who writes some files. That of an ID stands for the image, whatever its names.
// It takes all or none, so two callers never wait for each other.
func (s *Store) lockFiles(ctx context.Context, names ...string) (waited bool, err error) {
	tick := time.NewTicker(lockEvery)
	defer tick.Stop()
	for ; ; waited = true {
		s.mu.Lock()
		free := !slices.ContainsFunc(names, func(name string) bool { return s.files[name] })
		if free {
			for _, name := range names {
				s.files[name] = true
			}
		}
		s.mu.Unlock()
		if free {
			return waited, nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return waited, ctx.Err()
		}
	}
}

const lockEvery = 100 * time.Millisecond

func (s *Store) unlockFiles(names ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		delete(s.files, name)
		s.touched[name] = time.Now()
	}
}
