package libp2p

// Two members that talk through a relay try to punch a hole through their NATs, by the method of libp2p's DCUtR. Relays tell
// each where its packets come from (relayNote.Sees). Over the circuit:
//
//  1. the lower peer ID sends those addresses, and the other answers with its own;
//  2. the first sends one byte, and waits for half the round trip that it has just measured;
//  3. both dial at the same moment, as a simultaneous connect of libp2p's transports. The gate checks the result as any other.
//
// libp2p's own service for this exchange does not fit. It needs the identify protocol on every connection, and refuses
// circuits that the swarm takes for inbound, as it does all of ours. It also keeps a pace of its own, and never tries again.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
)

const (
	punchProtocol = protocol.ID("/holon/punch/1")

	punchAddrsMax = 4               // of each side
	punchTalkTime = 5 * time.Second // for the exchange
	punchDialTime = 3 * time.Second
	punchPauseMin = 2 * time.Second // after the first failure; it doubles
	punchPauseMax = 10 * time.Minute
)

// punchOffer is where a member's packets come from.
type punchOffer struct {
	Addrs []string `cbor:"1,keyasint,omitempty"`
}

func writePunchOffer(w io.Writer, addrs []string) error {
	b, err := recordEnc.Marshal(punchOffer{Addrs: addrs})
	if err != nil {
		return err
	}
	return writeJoin(w, b)
}

// readPunchOffer fails if there is nothing to dial.
func readPunchOffer(r io.Reader) ([]ma.Multiaddr, error) {
	b, err := readJoin(r)
	if err != nil {
		return nil, err
	}
	var offer punchOffer
	if err := recordDec.Unmarshal(b, &offer); err != nil {
		return nil, fmt.Errorf("%w: %w", errMessage, err)
	}
	addrs := slices.DeleteFunc(parseAddrs(offer.Addrs), func(a ma.Multiaddr) bool { return !ipOf(a).IsValid() })
	if len(addrs) == 0 {
		return nil, errors.New("the peer does not know its outer address")
	}
	return addrs[:min(len(addrs), punchAddrsMax)], nil
}

// punching is the state of the attempts with one member. Guarded by m.mu.
type punching struct {
	serving bool
	pause   time.Duration
	next    time.Time // not tried before
}

// seenAt is where this node sees a neighbour.
func (r *remote) seenAt() (addrs []string) {
	for _, c := range r.m.directConns(r.id) {
		addrs = append(addrs, c.RemoteMultiaddr().String())
	}
	return addrs[max(len(addrs)-punchAddrsMax, 0):]
}

// outerAddrs is where the neighbours see this node.
func (m *Mesh) outerAddrs() (addrs []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.peers {
		if r.note == nil {
			continue
		}
		for _, a := range r.note.Sees {
			if len(addrs) < punchAddrsMax && len(a) <= recordAddrBytes && !slices.Contains(addrs, a) {
				addrs = append(addrs, a)
			}
		}
	}
	return addrs
}

// punchIfDue follows a dial that has left the member on a relay. It is part of that dial, and so within the dialler's bounds.
func (r *remote) punchIfDue() {
	m := r.m
	if m.self > r.id || m.cfg.tune.noPunch || !r.isConnected() || r.isDirect() {
		return
	}
	own := m.outerAddrs()
	m.mu.Lock()
	p := &r.punching
	due := len(own) > 0 && !time.Now().Before(p.next)
	if due {
		p.pause = min(max(2*p.pause, punchPauseMin), punchPauseMax)
		p.next = time.Now().Add(p.pause)
	}
	m.mu.Unlock()
	if due {
		r.punched(r.askToPunch(own))
	}
}

func (r *remote) askToPunch(own []string) error {
	ctx, cancel := context.WithTimeout(r.m.ctx, punchTalkTime)
	defer cancel()
	s, err := r.m.openStream(ctx, r.id, punchProtocol)
	if err != nil {
		return err
	}
	defer s.Reset()
	began := time.Now()
	if err := errors.Join(s.SetDeadline(began.Add(punchTalkTime)), writePunchOffer(s, own)); err != nil {
		return err
	}
	theirs, err := readPunchOffer(s)
	if err != nil {
		return err
	}
	half := time.After(time.Since(began) / 2)
	if _, err := s.Write([]byte{1}); err != nil {
		return err
	}
	select {
	case <-half:
		return r.dialTogether(theirs, false)
	case <-r.m.ctx.Done():
		return r.m.ctx.Err()
	}
}

// servePunch is the side of the higher peer ID. It serves one attempt of each member at a time.
func (m *Mesh) servePunch(s network.Stream) {
	defer s.Reset()
	r := m.remote(s.Conn().RemotePeer())
	if r == nil || !isRelayed(s.Conn()) || m.cfg.tune.noPunch || !m.enter() {
		return
	}
	defer m.wg.Done()
	if r.setServing(true) {
		return
	}
	defer r.setServing(false)
	r.punched(r.answerPunch(s))
}

func (r *remote) setServing(now bool) (was bool) {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	was, r.punching.serving = r.punching.serving, now
	return was
}

func (r *remote) answerPunch(s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(punchTalkTime)); err != nil {
		return err
	}
	theirs, err := readPunchOffer(s)
	if err != nil {
		return err
	}
	if err := writePunchOffer(s, r.m.outerAddrs()); err != nil {
		return err
	}
	if _, err := io.ReadFull(s, make([]byte, 1)); err != nil {
		return err
	}
	return r.dialTogether(theirs, true)
}

// dialTogether dials while the other side does. The client begins the handshake, and the other only opens its NAT for it.
func (r *remote) dialTogether(addrs []ma.Multiaddr, client bool) error {
	ctx, cancel := context.WithTimeout(r.m.ctx, punchDialTime)
	defer cancel()
	r.m.end.store.ClearAddrs(r.id)
	r.m.end.store.AddAddrs(r.id, addrs, addrTTL)
	return r.m.dialPastRelay(network.WithSimultaneousConnect(ctx, client, "hole punching"), r.id)
}

func (r *remote) punched(err error) {
	if conns := r.m.directConns(r.id); err == nil && len(conns) > 0 {
		r.m.log.Info("punched a hole to a member; the relay is no longer needed", "peer", r.name, "address", conns[0].RemoteMultiaddr())
	} else {
		r.m.log.Debug("hole punching failed", "peer", r.name, "error", err)
	}
}
