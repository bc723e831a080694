package libp2p

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A node tells its neighbours, the members it has a direct connection to, whom it has failed to dial.
// They offer those that are their own neighbours, and it dials a circuit (circuit.go) through one of
// them. Both lists are sent only when they change, and nobody offers a dead member: so that costs no
// attempts. Older versions skip these notes and send none; they are neither asked nor offered.
// The answer includes the address records of the sought members. A large mesh learns addresses only
// in this way, and asks a few neighbours at a time.

const (
	seekTime     = time.Minute     // after a failed dial; longer than the time between two dials
	askedTime    = 2 * time.Second // until a large mesh asks one other neighbour
	notePeersMax = 256             // in each list of a note
)

// relayNote is what a node tells one neighbour. It replaces the one before.
type relayNote struct {
	Seeks  []peer.ID `cbor:"1,keyasint,omitempty"` // members that the sender cannot dial
	Offers []peer.ID `cbor:"2,keyasint,omitempty"` // those that the receiver seeks and the sender relays to
	Sees   []string  `cbor:"3,keyasint,omitempty"` // with offers: where the receiver's packets come from, for punch.go
}

func (n *relayNote) equal(o *relayNote) bool {
	return slices.Equal(n.Seeks, o.Seeks) && slices.Equal(n.Offers, o.Offers) && slices.Equal(n.Sees, o.Sees)
}

func decodeRelayNote(b []byte) (*relayNote, error) {
	var n relayNote
	if err := recordDec.Unmarshal(b, &n); err != nil {
		return nil, fmt.Errorf("%w: %w", errMessage, err)
	}
	if count := max(len(n.Seeks), len(n.Offers), len(n.Sees)); count > notePeersMax {
		return nil, fmt.Errorf("%w: a relay note lists %d peers", errMessage, count)
	}
	return &n, nil
}

// neighbours are the directly connected members that can relay, with the last note of each.
type neighbours map[peer.ID]*relayNote

// offersTo lists the neighbours that one of them seeks.
func (ns neighbours) offersTo(id peer.ID) []peer.ID {
	return slices.DeleteFunc(slices.Clone(ns[id].Seeks), func(sought peer.ID) bool { return ns[sought] == nil })
}

// relaysTo lists the neighbours that offer a member, but for one to avoid if there are others.
func (ns neighbours) relaysTo(target, avoid peer.ID) (relays []peer.ID) {
	for id, note := range ns {
		if slices.Contains(note.Offers, target) {
			relays = append(relays, id)
		}
	}
	if len(relays) > 1 {
		relays = slices.DeleteFunc(relays, func(id peer.ID) bool { return id == avoid })
	}
	return relays
}

// toAsk picks the neighbours that are told who is sought: a few that change with the turn, and one for each member on offer.
func (ns neighbours) toAsk(sought []peer.ID, few int, turn uint) map[peer.ID]bool {
	if len(sought) == 0 {
		return nil
	}
	ask, open := map[peer.ID]bool{}, slices.Clone(sought)
	for i, id := range slices.Sorted(maps.Keys(ns)) {
		before := len(open)
		open = slices.DeleteFunc(open, func(s peer.ID) bool { return slices.Contains(ns[id].Offers, s) })
		if int((uint(i)+turn)%uint(len(ns))) < few || len(open) < before {
			ask[id] = true
		}
	}
	return ask
}

// detour is the state of reaching a member through relays. Guarded by m.mu.
type detour struct {
	until    time.Time // it is sought until then
	relay    peer.ID   // tried last
	dialling bool
	tries    int
	next     time.Time // not dialled before
}

// setNote takes what a peer has said.
func (r *remote) setNote(note *relayNote) {
	r.m.mu.Lock()
	for _, id := range note.Seeks {
		if r.m.gate.isMember(id) && (r.note == nil || !slices.Contains(r.note.Seeks, id)) {
			r.out.tell(id)
		}
	}
	r.note = note
	r.detour.tries, r.detour.next = 0, time.Time{} // it has spoken
	r.m.mu.Unlock()
	r.m.wakeRelays()
}

func (m *Mesh) wakeRelays() {
	if !m.pace().chatty {
		return // the next tick will do
	}
	select {
	case m.reroute <- struct{}{}:
	default:
	}
}

// keepRelays keeps the notes up to date, and dials the circuits that are missing.
func (m *Mesh) keepRelays() {
	tick := time.NewTicker(maintainEvery)
	defer tick.Stop()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-m.reroute:
			m.planRelays(false)
		case <-tick.C:
			m.planRelays(true)
		}
	}
}

// planRelays is one round of keepRelays. The higher peer ID dials on a tick only, so that rarely both do.
func (m *Mesh) planRelays(tick bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, near, busy := time.Now(), neighbours{}, 0
	var sought []peer.ID
	for id, r := range m.peers {
		if r.detour.dialling {
			busy++
		}
		switch direct := r.isDirect(); {
		case direct && r.note != nil:
			near[id] = r.note
		case !direct && !m.untried && m.gate.admits(id) && now.Before(r.detour.until):
			sought = append(sought, id)
		}
	}
	slices.Sort(sought)
	sought = sought[:min(len(sought), notePeersMax)]
	pace := m.pace()
	ask := near.toAsk(sought, pace.asked, uint(m.life[0])+uint(time.Since(m.began)/askedTime))
	for id := range near {
		out, note := m.peers[id].out, &relayNote{Offers: near.offersTo(id)}
		if ask[id] {
			note.Seeks = sought
		}
		if len(note.Offers) > 0 {
			note.Sees = m.peers[id].seenAt()
		}
		for _, offered := range note.Offers {
			if !slices.Contains(out.lastNote().Offers, offered) {
				out.tell(offered)
			}
		}
		out.setNote(note)
	}
	for _, id := range sought {
		r := m.peers[id]
		d := &r.detour
		if r.isConnected() || d.dialling || now.Before(d.next) || busy >= pace.circuits || (m.self > id && !tick) {
			continue
		}
		if !pace.chatty && r.tries == 0 {
			continue // its new address has not been tried yet
		}
		if relays := near.relaysTo(id, d.relay); len(relays) > 0 {
			relay := relays[rand.N(len(relays))] // spreads the load
			d.relay, d.dialling = relay, m.spawnLocked(func() { r.dialThrough(relay) })
			busy++
		}
	}
}

// dialThrough is one attempt at a circuit. It counts as failed until the peer has spoken: its gate
// may still end the connection.
func (r *remote) dialThrough(relay peer.ID) {
	m := r.m
	if err := m.dialCircuit(relay, r.id); err != nil {
		m.log.Debug("dial through a relay failed", "peer", r.name, "relay", relay, "error", err)
	}
	m.mu.Lock()
	r.detour.dialling = false
	r.detour.tries++
	r.detour.next = time.Now().Add(backoff(r.detour.tries, backoffLong))
	m.mu.Unlock()
	m.wakeRelays()
}
