package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/object"
	"holon/p2p"
)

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

func (n *Node) answerEvents(_ context.Context, q eventsQuestion) (eventsAnswer, error) {
	if q.Forget != nil {
		n.notes.forget(eventKey(q.Forget))
		n.ring.forget(n.cfg.Identity.Name, q.Forget)
		return eventsAnswer{}, nil
	}
	return eventsAnswer{Own: n.ring.list(n.now(), q.Namespace), Clients: n.notes.list(n.now(), q.Namespace)}, nil
}

// askEvents puts a question to a node. An earlier version has no Events of clients.
func (n *Node) askEvents(ctx context.Context, peer p2p.PeerID, q eventsQuestion) (eventsAnswer, error) {
	a, err := askPeer[eventsAnswer](ctx, n, peer, eventsProtocol, q)
	if errors.Is(err, p2p.ErrNoHandler) && q.Forget == nil {
		a.Own, err = askPeer[[]map[string]any](ctx, n, peer, ownEventsProtocol, q.Namespace)
	}
	return a, err
}

// Events asks every reachable node for what it has.
func (n *Node) Events(ctx context.Context, namespace string) (events []map[string]any, missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	all, _ := n.answerEvents(ctx, eventsQuestion{Namespace: namespace}) // never fails
	missing = n.askOthers(func(m core.MemberView) (func(), error) {
		a, err := n.askEvents(ctx, m.Peer, eventsQuestion{Namespace: namespace})
		return func() { all.Own, all.Clients = append(all.Own, a.Own...), append(all.Clients, a.Clients...) }, err
	})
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

// mutateEvent performs a client's write of an Event: this node keeps it then, whoever had it
// before.
func (n *Node) mutateEvent(ctx context.Context, m api.Mutation) (cache.Object, error) {
	before, there := n.cfg.Cache.Get(m.Key)
	switch {
	case m.UID == "" && there:
		return cache.Object{}, api.ErrExists
	case m.UID != "" && !there:
		return cache.Object{}, api.ErrNotFound
	case m.New == nil:
		n.forgetAll(ctx, before.Value())
		return before, n.cfg.Cache.Apply(nil, []cache.Key{m.Key})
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
	known, gone, err := n.notes.keep(n.now(), m.Key, value)
	if err != nil {
		return cache.Object{}, err
	}
	if there && !known {
		n.forgetElsewhere(ctx, before.Value())
	}
	o := cache.Object{Key: m.Key, Token: n.notes.token.Add(1), Source: cache.Decoded(value)}
	return o, n.cfg.Cache.Apply([]cache.Object{o}, gone)
}

// forgetAll has every node forget an Event.
func (n *Node) forgetAll(ctx context.Context, event map[string]any) {
	n.notes.forget(eventKey(event))
	n.forgetElsewhere(ctx, event)
}

// forgetElsewhere is forgetAll but for what clients wrote here. Who is out of reach shows the
// Event again when it is back, for the rest of its hour.
func (n *Node) forgetElsewhere(ctx context.Context, event map[string]any) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	n.ring.forget(n.cfg.Identity.Name, event)
	missing := n.askOthers(func(m core.MemberView) (func(), error) {
		_, err := n.askEvents(ctx, m.Peer, eventsQuestion{Forget: event})
		return func() {}, err
	})
	if len(missing) > 0 {
		n.log.Info("a deleted Event may reappear from nodes that did not answer", "event", eventKey(event).Name, "nodes", missing)
	}
}
