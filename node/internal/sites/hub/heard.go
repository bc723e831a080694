package hub

import (
	"context"
	"maps"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/peers"
	"holon/node/internal/sites/waves"
	"holon/p2p"
)

const (
	heardProtocol = "/holon/sites-heard/1"
	// Every node asks every other, so in a large hub they ask less often.
	gatherPause, gatherPausePerMember = 2 * time.Second, 200 * time.Millisecond
	// A second cluster with a site's key is shown for so long after its last call.
	rivalMemory = 10 * time.Minute
)

// heard knows when each site has last called any node of the hub. It is only in memory, so calls write to no disk.
type heard struct {
	node *feature.Node
	ask  peers.Call[core.Instant, heardList]

	mu        sync.Mutex
	last      map[caller]call
	listening bool
	since     core.Instant

	asked    map[p2p.PeerID]core.Instant // the Now of each one's last answer; only gather touches these two
	gathered core.Instant
}

type caller struct {
	Site  string `json:"site"`
	Rival bool   `json:"rival,omitempty"`
}

type call struct {
	waves.Heard      // a rival has its cluster's ID in place of a digest
	here        bool // it came to this node
}

// heardList has ages and not times, since no two clocks agree.
type heardList struct {
	Now       core.Instant  `json:"now"` // only to be sent back with the next question
	Listening time.Duration `json:"listening"`
	Calls     []heardCall   `json:"calls"`
}

type heardCall struct {
	caller
	Age    time.Duration `json:"age"`
	Digest string        `json:"digest"`
}

func newHeard(n *feature.Node) *heard {
	h := &heard{node: n, last: map[caller]call{}, asked: map[p2p.PeerID]core.Instant{}}
	h.ask = peers.Call[core.Instant, heardList]{Protocol: heardProtocol, Here: h.list, Timeout: 5 * peers.AnswerTimeout}
	h.ask.Serve(n.Peers)
	return h
}

func (h *heard) listen(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if on && !h.listening {
		h.since = h.node.Now()
	}
	h.listening = on
}

func (h *heard) note(c caller, digest string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last[c] = call{waves.Heard{At: h.node.Now(), Digest: digest}, true}
}

// list has the calls that this node has taken since a time of its own clock. For 0 it has all that it knows of.
func (h *heard) list(_ context.Context, since core.Instant) (list heardList, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.node.Now()
	if list.Now = now; h.listening {
		list.Listening = now - h.since
	}
	for c, last := range h.last {
		if since == 0 || since > now || last.here && last.At >= since { // after a reboot, the clock has gone back
			list.Calls = append(list.Calls, heardCall{c, now - last.At, last.Digest})
		}
	}
	return list, nil
}

// gather asks the other nodes what they have heard since they last answered. It counts their ages from the time of the question,
// which errs towards earlier. Otherwise a call that is passed back and forth would get younger each time.
func (h *heard) gather(ctx context.Context) {
	began, members := h.node.Now(), h.node.View().Members
	if h.gathered > 0 && began-h.gathered < max(gatherPause, time.Duration(len(members))*gatherPausePerMember) {
		return
	}
	type answer struct {
		heardList
		from p2p.PeerID
	}
	answers, _ := peers.Gather(h.node.Peers, func(m core.MemberView) (a answer, err error) {
		if !m.Speaks(state.SitesLevel) {
			return a, nil
		}
		a.from = m.Peer
		a.heardList, err = h.ask.AskPeer(ctx, h.node.Peers, m.Peer, h.asked[m.Peer])
		return a, err
	})
	h.gathered = began
	clear(h.asked) // one that did not answer is asked for all, since it may have restarted or heard others meanwhile
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range answers {
		h.asked[a.from] = a.Now
		h.since = min(h.since, began-a.Listening)
		for _, c := range a.Calls {
			if last, known := h.last[c.caller]; !known || began-c.Age > last.At {
				h.last[c.caller] = call{Heard: waves.Heard{At: began - c.Age, Digest: c.Digest}}
			}
		}
	}
}

func (h *heard) keepOnly(exists func(site string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := h.node.Now()
	maps.DeleteFunc(h.last, func(c caller, last call) bool { return !exists(c.Site) || c.Rival && now-last.At > rivalMemory })
}

// sites has the last call of each site, and since when the hub has been there to hear one.
func (h *heard) sites() (last map[string]waves.Heard, since core.Instant) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last = make(map[string]waves.Heard, len(h.last))
	for c, heard := range h.last {
		if !c.Rival {
			last[c.Site] = heard.Heard
		}
	}
	if !h.listening {
		return last, h.node.Now()
	}
	return last, h.since
}

// rivals has the ID of the second cluster, by site.
func (h *heard) rivals() map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	rivals := map[string]string{}
	for c, heard := range h.last {
		if c.Rival {
			rivals[c.Site] = heard.Digest
		}
	}
	return rivals
}
