// Package clusterkey brings the private cluster key to every member that may admit others.
//
// A member without the key signs with its own, which puts the newcomer one step further from the cluster key, and a chain may
// have only cert.MaxDepth steps. If the key stayed on the first node, a cluster that goes on replacing its machines would
// end up with none that can admit another.
//
// Whoever lacks the key asks the others for it. It is given only to a member whose certificate marks it as an introducer.
package clusterkey

import (
	"context"
	"crypto/ed25519"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/p2p"
	"holon/p2p/cert"
)

// protocol carries the key. The mesh encrypts it for the peer, and lets only members ask.
const protocol = "/holon/clusterkey/1"

const (
	lookEvery  = time.Second
	askTimeout = 5 * time.Second
	// How long to wait before asking the same member again. A restart of its daemon ends the wait early.
	afterSilence = 30 * time.Second
	afterNo      = time.Hour
)

type question struct {
	Chain []byte `json:"chain"` // of the member that asks
}

type answer struct {
	Seed []byte `json:"seed,omitempty"` // of the key; empty: no
}

// Config gives a Holder the node's identity, a way to save the key, and access to the other members.
type Config struct {
	Identity  datadir.Identity
	Introduce bool                           // the node is willing to admit others; else it does not ask
	Save      func(ed25519.PrivateKey) error // stores the key with the identity; may be nil
	Log       *slog.Logger
	Now       func() core.Instant
	View      func() *core.View
	Peers     *peers.Peers
}

// Holder has the cluster key, or tries to get it.
type Holder struct {
	cfg Config
	key atomic.Pointer[ed25519.PrivateKey]
}

// New returns a Holder that answers other nodes.
func New(cfg Config) *Holder {
	h := &Holder{cfg: cfg}
	h.key.Store(&cfg.Identity.ClusterPrivate)
	peers.AnswerPeer(cfg.Peers, protocol, h.answer)
	return h
}

// Key is the private cluster key; empty if this node does not have it.
func (h *Holder) Key() ed25519.PrivateKey { return *h.key.Load() }

func (h *Holder) answer(_ context.Context, from p2p.PeerID, q question) (answer, error) {
	if !slices.ContainsFunc(h.cfg.View().Members, func(m core.MemberView) bool { return m.Peer == from && m.MaySpeak() }) {
		return answer{}, errors.New("not known as a member") // a newcomer's record may be on its way, so this is no final answer
	}
	key := h.Key()
	if len(key) == 0 || !h.introduces(from, q.Chain) {
		return answer{}, nil
	}
	return answer{Seed: key.Seed()}, nil
}

// introduces reports whether a chain lets a peer admit nodes. One from before a rotation does not.
func (h *Holder) introduces(peer p2p.PeerID, encoded []byte) bool {
	id := &h.cfg.Identity
	chain, err := cert.DecodeChain(encoded)
	return err == nil && chain.VerifyPeer(id.Cluster, id.ClusterKey, peer) == nil && chain[0].Introducer
}

// Run asks one member after the other, and returns when this node has the key or no use for it.
func (h *Holder) Run(ctx context.Context) {
	self := h.cfg.Identity.Peer()
	if len(h.Key()) > 0 || !h.cfg.Introduce || !h.introduces(self, h.cfg.Identity.Chain) {
		return
	}
	type pause struct {
		epoch uint64 // of the member's daemon
		until core.Instant
	}
	pauses := map[p2p.PeerID]pause{}
	for host.Sleep(ctx, lookEvery) {
		for _, m := range h.cfg.View().Members {
			if m.Peer == self || !m.MaySpeak() || !m.InReach() || m.Status == nil {
				continue
			}
			if p := pauses[m.Peer]; p.epoch == m.Status.Epoch && h.cfg.Now() < p.until {
				continue
			}
			key, again := h.ask(ctx, m.Peer)
			if key != nil {
				h.keep(key, m.Name)
				return
			}
			pauses[m.Peer] = pause{m.Status.Epoch, h.cfg.Now() + again}
		}
	}
}

// ask returns the key, or else how long to leave the member alone.
func (h *Holder) ask(ctx context.Context, peer p2p.PeerID) (key ed25519.PrivateKey, again time.Duration) {
	call := peers.Call[question, answer]{Protocol: protocol, Timeout: askTimeout}
	a, err := call.AskPeer(ctx, h.cfg.Peers, peer, question{Chain: h.cfg.Identity.Chain})
	if err != nil && !errors.Is(err, p2p.ErrNoHandler) { // an earlier version has no handler, which counts as a no
		return nil, afterSilence
	}
	return a.privateOf(h.cfg.Identity.ClusterKey), afterNo
}

// privateOf is the key in the answer if that is the private half of public, and else nil.
func (a answer) privateOf(public ed25519.PublicKey) ed25519.PrivateKey {
	if len(a.Seed) != ed25519.SeedSize {
		return nil
	}
	if key := ed25519.NewKeyFromSeed(a.Seed); public.Equal(key.Public()) {
		return key
	}
	return nil
}

// keep saves the key and starts using it. If saving fails, as on a full disk, it is still used, and fetched again at the next start.
func (h *Holder) keep(key ed25519.PrivateKey, from string) {
	if h.cfg.Save != nil {
		if err := h.cfg.Save(key); err != nil {
			h.cfg.Log.Error("cannot save the cluster key with the identity", "error", err)
		}
	}
	h.key.Store(&key)
	h.cfg.Log.Info("received the cluster key", "from", from)
}
