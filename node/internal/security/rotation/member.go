package rotation

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"

	"holon/node/api/access"
	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/peers"
	"holon/p2p"
	"holon/p2p/cert"
)

// protocol carries the new keys. The mesh encrypts them for the peer, and lets only members ask.
const protocol = "/holon/rotation/1"

type question struct {
	Offer *offer `json:"offer,omitempty"` // nil: only say how things are
}

// offer is one member's share of the new keys.
type offer struct {
	ClusterKey ed25519.PublicKey `json:"clusterKey"`
	Chain      []byte            `json:"chain"`
	CACert     []byte            `json:"caCert"`
	CAKey      []byte            `json:"caKey"`
	Keep       []p2p.PeerID      `json:"keep"` // all who are offered them
}

type answer struct {
	Key        string `json:"key"` // that it runs with, see cert.KeyID
	Introduces bool   `json:"introduces,omitempty"`
	Ready      bool   `json:"ready,omitempty"`   // it has found its pods
	Refused    string `json:"refused,omitempty"` // why the offer is not on its disk
}

func (r *Rotator) call() peers.Call[question, answer] {
	return peers.Call[question, answer]{Protocol: protocol, Here: r.answer, Timeout: askTimeout}
}

func (r *Rotator) ask(ctx context.Context, peer p2p.PeerID, q question) (answer, error) {
	return r.call().AskPeer(ctx, r.cfg.Peers, peer, q)
}

func (r *Rotator) answer(ctx context.Context, q question) (answer, error) {
	a := answer{Key: cert.KeyID(r.cfg.Identity.ClusterKey), Introduces: r.introduces(), Ready: !r.cfg.View().Blind}
	if q.Offer != nil && cert.KeyID(q.Offer.ClusterKey) != a.Key {
		if err := r.accept(ctx, q.Offer); err != nil {
			a.Refused = err.Error()
		}
	}
	return a, nil
}

func (r *Rotator) introduces() bool {
	chain, err := cert.DecodeChain(r.cfg.Identity.Chain)
	return err == nil && len(chain) > 0 && chain[0].Introducer
}

// accept returns nil once the keys are on disk. The same offer may come again, if the answer was lost.
func (r *Rotator) accept(ctx context.Context, o *offer) error {
	next := &nextKey{id: cert.KeyID(o.ClusterKey)}
	if !r.next.CompareAndSwap(nil, next) {
		if other := r.next.Load(); other != nil && other.id == next.id && other.stored.Load() {
			return nil
		}
		return errors.New("another rotation is under way there")
	}
	_, err := r.cfg.Ask(ctx, core.CheckVouchers{Key: o.ClusterKey, Peers: o.Keep})
	if err == nil {
		err = r.store(o, nil)
	}
	if err != nil {
		r.next.Store(nil)
		return err
	}
	next.stored.Store(true)
	r.cfg.Log.Info("received new keys for the cluster", "key", next.id)
	r.cfg.Restart()
	return nil
}

// store leaves the keys for the next start. The private half of the cluster key is in no offer: members fetch it afterwards.
func (r *Rotator) store(o *offer, private ed25519.PrivateKey) error {
	if _, err := access.LoadCA(o.CACert, o.CAKey); err != nil {
		return err
	}
	id := &r.cfg.Identity
	keys := datadir.NextKeys{ClusterKey: o.ClusterKey, ClusterPrivate: private, Chain: o.Chain, CACert: o.CACert, CAKey: o.CAKey}
	for _, m := range r.cfg.View().Members {
		if m.Peer != id.Peer() && slices.Contains(o.Keep, m.Peer) {
			keys.Known = append(keys.Known, p2p.Member{ID: m.Peer, Addrs: m.Addrs})
		}
	}
	return keys.Save(r.cfg.DataDir, id)
}
