package image

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/node/image/internal/transfer"
	"holon/p2p"
	"holon/runtime"
)

// dial sends a request and returns the answer. The stream is reset when ctx ends.
func (s *Store) dial(ctx context.Context, peer p2p.PeerID, req request) (io.ReadCloser, error) {
	line, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	opening, opened := context.WithTimeout(ctx, transfer.StallTimeout)
	st, err := s.cfg.Open(opening, peer, Protocol)
	opened()
	if err != nil {
		return nil, err
	}
	answer := answerStream{st, context.AfterFunc(ctx, st.Reset)}
	if _, err = st.Write(append(line, '\n')); err == nil {
		err = st.CloseWrite()
	}
	if err != nil {
		_ = answer.Close()
		return nil, err
	}
	return answer, nil
}

// answerStream is a stream that is reset when a context ends, until it is closed.
type answerStream struct {
	p2p.Stream
	stopReset func() bool
}

func (a answerStream) Close() error {
	a.stopReset()
	return a.Stream.Close()
}

// reply is the answer to a question.
type reply struct {
	stream   io.Reader
	asked    time.Time
	progress func()
}

func (r *reply) Read(p []byte) (int, error) {
	defer r.progress()
	return r.stream.Read(p)
}

// question asks one peer, and gives up when nothing has come for as long as patience.
func (s *Store) question(ctx context.Context, patience time.Duration, p Peer, req request, take func(*reply) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	asked, idle := time.Now(), time.AfterFunc(patience, cancel)
	defer idle.Stop()
	st, err := s.dial(ctx, p.ID, req)
	if err != nil {
		return err
	}
	defer st.Close()
	return take(&reply{st, asked, func() { idle.Reset(patience) }})
}

// each asks every peer a question, at most asksMax at once, and returns the names of
// those that did not answer.
func (s *Store) each(ctx context.Context, peers []Peer, req request, take func(Peer, *reply) error) (silent []string) {
	var mu sync.Mutex
	var group sync.WaitGroup
	turns := make(chan struct{}, asksMax)
	for _, p := range peers {
		turns <- struct{}{}
		group.Go(func() {
			defer func() { <-turns }()
			if err := s.question(ctx, askTimeout, p, req, func(r *reply) error { return take(p, r) }); err != nil {
				mu.Lock()
				silent = append(silent, p.Name)
				mu.Unlock()
			}
		})
	}
	group.Wait()
	slices.Sort(silent)
	return silent
}

// holder is a peer that has an image.
type holder struct {
	peer Peer
	offer
	trip     time.Duration // of the question, without the time that the peer took
	distance int           // see nearestFirst
}

const (
	// askSettle is how long the first offer waits for others: one node that does not
	// answer shall not keep a pod waiting.
	askSettle = 300 * time.Millisecond
	// zoneSettle takes its place for an offer from another zone while nodes of this one have yet to answer. A slow
	// machine next door is still the better source.
	zoneSettle = 2 * time.Second
)

// ask finds out which peers have an image of that name. A name stands for another
// image on each architecture, so only those of this node's own are asked.
func (s *Store) ask(ctx context.Context, ref string) (found []holder) {
	ctx, settled := context.WithCancel(ctx)
	defer settled()
	var mu sync.Mutex
	alike := slices.DeleteFunc(slices.Clone(s.cfg.Peers()), func(p Peer) bool { return p.Arch != s.cfg.Arch })
	zone := s.zone()
	near, far := partition(alike, func(p Peer) bool { return p.in(zone) })
	awaited := len(near)
	s.each(ctx, append(near, far...), request{Op: opAsk, Ref: ref}, func(p Peer, r *reply) error {
		var o offer
		if err := json.NewDecoder(io.LimitReader(r, requestMax)).Decode(&o); err != nil {
			return err
		}
		if o.ID != "" && !validOffer(o) {
			return errors.New("invalid answer")
		}
		trip := max(time.Since(r.asked)-time.Duration(o.Micros)*time.Microsecond, 0)
		mu.Lock()
		defer mu.Unlock()
		if p.in(zone) {
			awaited--
		}
		if o.ID != "" {
			found = append(found, holder{peer: p, offer: o, trip: trip})
		}
		switch {
		case len(found) == 0:
		case awaited == 0 || o.ID != "" && p.in(zone):
			time.AfterFunc(askSettle, settled)
		default:
			time.AfterFunc(zoneSettle, settled)
		}
		return nil
	})
	slices.SortFunc(found, func(a, b holder) int { return strings.Compare(a.peer.Name, b.peer.Name) })
	return byName(ref, found)
}

func (s *Store) zone() string {
	if s.cfg.Zone == nil {
		return ""
	}
	return s.cfg.Zone()
}

// partition keeps the order within each part.
func partition[T any](list []T, is func(T) bool) (yes, no []T) {
	for _, e := range list {
		if is(e) {
			yes = append(yes, e)
		} else {
			no = append(no, e)
		}
	}
	return yes, no
}

// Here reports whether an image is here.
func (s *Store) Here(ctx context.Context, ref string) bool {
	_, err := s.cfg.Images.FindImage(ctx, ref)
	return err == nil
}

// Holders are the names of the peers that have an image of a name.
func (s *Store) Holders(ctx context.Context, ref string) (names []string) {
	for _, h := range s.ask(ctx, ref) {
		names = append(names, h.peer.Name)
	}
	return names
}

// choose picks one of the images that peers have under a name: that of which most
// containers are made, because it is what runs; else the most common one; else the
// one with the smallest ID, so that all nodes choose alike. note says, if there
// was a choice, how it was made.
func choose(ref string, found []holder) (chosen []holder, note string) {
	type candidate struct {
		id          string
		used, nodes int
	}
	var all []*candidate
	for _, h := range found {
		i := slices.IndexFunc(all, func(c *candidate) bool { return c.id == h.ID })
		if i < 0 {
			i, all = len(all), append(all, &candidate{id: h.ID})
		}
		all[i].used, all[i].nodes = all[i].used+h.Used, all[i].nodes+1
	}
	best := slices.MinFunc(all, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(b.used, a.used), cmp.Compare(b.nodes, a.nodes), cmp.Compare(a.id, b.id))
	})
	for _, h := range found {
		if h.ID == best.id {
			chosen = append(chosen, h)
		}
	}
	if len(all) > 1 {
		note = fmt.Sprintf("the nodes have %d different images named %s; this node uses %s, which %d containers elsewhere are running and %d nodes have",
			len(all), ref, Short(best.id), best.used, best.nodes)
	}
	return chosen, note
}

// Short is the beginning of an ID, as Podman shows it.
func Short(id string) string { return id[:min(12, len(id))] }

// Listing is the images of several nodes.
type Listing struct {
	Nodes  map[string][]runtime.Image
	Silent []string // nodes that did not answer
}

// List asks this node and the peers what they have; want picks the nodes.
func (s *Store) List(ctx context.Context, want func(node string) bool) (Listing, error) {
	l := Listing{Nodes: map[string][]runtime.Image{}}
	if want(s.cfg.Self) {
		list, err := s.cfg.Images.Images(ctx)
		if err != nil {
			return l, err
		}
		l.Nodes[s.cfg.Self] = list
	}
	var mu sync.Mutex
	peers := slices.DeleteFunc(slices.Clone(s.cfg.Peers()), func(p Peer) bool { return !want(p.Name) })
	l.Silent = s.each(ctx, peers, request{Op: opList}, func(p Peer, r *reply) error {
		list, err := decodeImages(r)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			l.Nodes[p.Name] = list
		}
		return err
	})
	return l, nil
}

// order tells a peer to get an image, and waits for the outcome.
func (s *Store) order(ctx context.Context, to Peer, req request, say func(string)) error {
	return transfer.Await(ctx, to.Name, func(ctx context.Context) (io.ReadCloser, error) { return s.dial(ctx, to.ID, req) }, say)
}
