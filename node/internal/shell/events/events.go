// Package events keeps a node's Events in memory, and merges those of all nodes when a client asks. Events are
// never replicated.
package events

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/p2p"
)

// The protocols by which nodes ask each other for Events.
const (
	protocol    = "/holon/events/2"
	oldProtocol = "/holon/events/1" // of earlier versions: a namespace, and the node's own Events
)

// Config is what a Journal needs of its node.
type Config struct {
	Node  string
	Log   *slog.Logger
	Now   func() core.Instant
	Cache *cache.Cache
	Peers *peers.Peers
}

// Journal holds the Events of one node.
type Journal struct {
	cfg   Config
	ring  ring  // what the node has recorded
	notes notes // what clients have written
}

// New returns an empty Journal that answers other nodes.
func New(cfg Config) *Journal {
	j := &Journal{cfg: cfg}
	j.call().Serve(cfg.Peers)
	j.oldCall().Serve(cfg.Peers)
	return j
}

// eventsShownMax is how many Events of all nodes are shown at most, the newest: of the nodes'
// own, and as many that clients wrote.
const eventsShownMax = 5000

// eventsQuestion asks a node for its Events, or has it forget one.
type eventsQuestion struct {
	Namespace string         `json:"namespace,omitempty"`
	Forget    map[string]any `json:"forget,omitempty"` // as it was shown
}

// eventsAnswer has a node's own Events and those that clients wrote there.
type eventsAnswer struct {
	Own     []map[string]any `json:"own,omitempty"`
	Clients []map[string]any `json:"clients,omitempty"`
}

func (j *Journal) answerEvents(_ context.Context, q eventsQuestion) (eventsAnswer, error) {
	if q.Forget != nil {
		j.notes.forget(eventKey(q.Forget))
		j.ring.forget(j.cfg.Node, q.Forget)
		return eventsAnswer{}, nil
	}
	return eventsAnswer{Own: j.ring.list(j.cfg.Now(), q.Namespace), Clients: j.notes.list(j.cfg.Now(), q.Namespace)}, nil
}

func (j *Journal) call() peers.Call[eventsQuestion, eventsAnswer] {
	return peers.Call[eventsQuestion, eventsAnswer]{Protocol: protocol, Here: j.answerEvents}
}

func (j *Journal) oldCall() peers.Call[string, []map[string]any] {
	return peers.Call[string, []map[string]any]{Protocol: oldProtocol, Here: func(_ context.Context, namespace string) ([]map[string]any, error) {
		return j.ring.list(j.cfg.Now(), namespace), nil
	}}
}

// askEvents puts a question to a node. An earlier version has no Events of clients.
func (j *Journal) askEvents(ctx context.Context, peer p2p.PeerID, q eventsQuestion) (eventsAnswer, error) {
	a, err := j.call().AskPeer(ctx, j.cfg.Peers, peer, q)
	if errors.Is(err, p2p.ErrNoHandler) && q.Forget == nil {
		a.Own, err = j.oldCall().AskPeer(ctx, j.cfg.Peers, peer, q.Namespace)
	}
	return a, err
}

// Events asks every reachable node for what it has.
func (j *Journal) Events(ctx context.Context, namespace string) (events []map[string]any, missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, peers.AnswerTimeout)
	defer cancel()
	all, _ := j.answerEvents(ctx, eventsQuestion{Namespace: namespace}) // never fails
	theirs, missing := peers.Gather(j.cfg.Peers, func(m core.MemberView) (eventsAnswer, error) {
		return j.askEvents(ctx, m.Peer, eventsQuestion{Namespace: namespace})
	})
	for _, a := range theirs {
		all.Own, all.Clients = append(all.Own, a.Own...), append(all.Clients, a.Clients...)
	}
	slices.SortStableFunc(all.Own, func(a, b map[string]any) int {
		return strings.Compare(fmt.Sprint(a["lastTimestamp"]), fmt.Sprint(b["lastTimestamp"]))
	})
	return withClients(mergeEvents(all.Own), all.Clients), missing, nil
}

// withClients puts the Events of clients beside the nodes' own, of each the newest. One that two
// nodes have, because it was written on two sides of a split, is that which was seen last.
func withClients(own, clients []map[string]any) []map[string]any {
	slices.SortStableFunc(clients, func(a, b map[string]any) int { return lastSeen(b).Compare(lastSeen(a)) })
	theirs := map[cache.Key]bool{}
	clients = slices.DeleteFunc(clients, func(e map[string]any) bool {
		k := eventKey(e)
		older := theirs[k]
		theirs[k] = true
		return older
	})
	own = slices.DeleteFunc(own, func(e map[string]any) bool { return theirs[eventKey(e)] })
	return append(own[max(len(own)-eventsShownMax, 0):], clients[:min(len(clients), eventsShownMax)]...)
}

func eventKey(e map[string]any) cache.Key {
	meta, _ := e["metadata"].(map[string]any)
	namespace, _ := meta["namespace"].(string)
	name, _ := meta["name"].(string)
	return cache.Key{Resource: state.Events, Namespace: namespace, Name: name}
}

// lastSeen is when what an Event tells of happened last, by the clock of whoever tells it.
func lastSeen(e map[string]any) time.Time {
	series, _ := e["series"].(map[string]any)
	for _, said := range []any{series["lastObservedTime"], e["lastTimestamp"], e["eventTime"]} {
		text, _ := said.(string)
		if t, err := time.Parse(time.RFC3339, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

// Write performs a client's write of an Event: this node keeps it then, whoever had it
// before.
func (j *Journal) Write(ctx context.Context, m holonv1.Mutation) (cache.Object, error) {
	before, there := j.cfg.Cache.Get(m.Key)
	switch {
	case m.UID == "" && there:
		return cache.Object{}, holonv1.ErrExists
	case m.UID != "" && !there:
		return cache.Object{}, holonv1.ErrNotFound
	case m.New == nil:
		j.forgetAll(ctx, before.Value())
		return before, j.cfg.Cache.Apply(nil, []cache.Key{m.Key})
	}
	value := m.New
	if m.UID == "" {
		uid, err := object.NewUID()
		if err != nil {
			return cache.Object{}, err
		}
		value = object.WithCreation(value)
		value["metadata"].(map[string]any)["uid"] = uid.String()
	}
	known, gone, err := j.notes.keep(j.cfg.Now(), m.Key, value)
	if err != nil {
		return cache.Object{}, err
	}
	if there && !known {
		j.forgetElsewhere(ctx, before.Value())
	}
	o := cache.Object{Key: m.Key, Token: j.notes.token.Add(1), Source: cache.Decoded(value)}
	return o, j.cfg.Cache.Apply([]cache.Object{o}, gone)
}

// forgetAll has every node forget an Event.
func (j *Journal) forgetAll(ctx context.Context, event map[string]any) {
	j.notes.forget(eventKey(event))
	j.forgetElsewhere(ctx, event)
}

// forgetElsewhere is forgetAll but for what clients wrote here. Who is out of reach shows the
// Event again when it is back, for the rest of its hour.
func (j *Journal) forgetElsewhere(ctx context.Context, event map[string]any) {
	ctx, cancel := context.WithTimeout(ctx, peers.AnswerTimeout)
	defer cancel()
	j.ring.forget(j.cfg.Node, event)
	_, missing := peers.Gather(j.cfg.Peers, func(m core.MemberView) (eventsAnswer, error) {
		return j.askEvents(ctx, m.Peer, eventsQuestion{Forget: event})
	})
	if len(missing) > 0 {
		j.cfg.Log.Info("a deleted Event may reappear from nodes that did not answer", "event", eventKey(event).Name, "nodes", missing)
	}
}
