package testnet

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p"
	"holon/p2p/cert"
)

// members are the owners of the machines, who let them join, and join again.
type members struct{ part }

// found makes the cluster: the first node admits itself, the others join with a
// token through it, one by one.
func (mb *members) found() {
	w := mb.w
	first := w.nodes[0]
	first.start()
	op := core.FirstMember{Admit: core.Admit{Peer: first.peer, Name: first.name, Chain: first.chain}}
	op.Objects = append(op.Objects, core.Mutate{
		Key: state.MakeKey(state.Namespaces, "", "default"), Create: true, NewUID: state.DerivedUID("namespace", "default"), New: map[string][]byte{},
	})
	if w.cfg.founder != nil {
		op.Objects = append(op.Objects, w.cfg.founder.record())
	}
	first.must(op)
	first.must(nodeObject(first))
	secret := [32]byte{1}
	first.must(core.PutToken{Token: core.Token{ID: "join", SecretHash: cert.SecretHash(secret), UsesLeft: len(w.nodes), Issuer: first.name}})
	for _, n := range w.nodes[1:] {
		first.must(core.Admit{Token: "join", SecretHash: cert.SecretHash(secret), Peer: n.peer, Name: n.name, Chain: n.chain})
	}
	w.Run(50 * time.Millisecond)
	for _, n := range w.nodes[1:] {
		n.known = p2p.Present(first.core.Speakers())
		n.start()
		n.must(nodeObject(n))
	}
}

func nodeObject(n *Node) core.Mutate {
	return core.Mutate{Key: state.MakeKey(state.Nodes, "", n.name), Create: true, NewUID: state.DerivedUID("node", n.name, n.replica.String()), New: map[string][]byte{}}
}

// must asks for what cannot fail in a world that is being made.
func (n *Node) must(op core.Op) {
	n.ask(op, func(ack core.Ack) {
		if ack.Err != nil {
			n.w.violate("world: %s refuses %T: %v", n.name, op, ack.Err)
		}
	})
}

// rejoin gives a node that lost its disk a new database and a new key, under its
// old name, and admits it through a live member once its old self is out of
// everybody's sight.
func (mb *members) rejoin(n *Node) {
	w := mb.w
	n.disk, n.epoch, n.copies = newDisk(), 0, nil
	if w.cfg.Bug != KeepReplica {
		n.replica = w.randomReplica()
	}
	n.key, n.was = seededKey(mb.rng), n.peer
	n.recertify()
	peer := n.peer
	w.after(10*time.Second, func() { mb.readmit(n, peer) })
}

// evict ends the membership of another node. Its owner notices some time later, clears it
// and lets it join again.
func (mb *members) evict(n *Node, other *Node) {
	w, peer := mb.w, other.peer
	if other == n || other.index == 0 || w.cfg.Nodes < 3 {
		return
	}
	n.ask(core.EvictMember{Member: string(peer)}, func(ack core.Ack) {
		if ack.Err != nil {
			return
		}
		w.Counts.MemberEvictions++
		other.evicted = peer
		w.after(time.Duration(mb.rng.Int64N(int64(20*time.Second))), func() { mb.clear(other) })
	})
}

// clear does what the owner of an evicted node does.
func (mb *members) clear(n *Node) {
	if n.evicted == "" {
		return
	}
	peer := n.evicted
	n.evicted = ""
	if n.peer == peer && !n.rejoining {
		mb.w.burn(n)
	}
	mb.letInAgain(peer)
}

// letInAgain has those join again whom only a peer knows that was evicted before it could
// tell of them.
func (mb *members) letInAgain(evicted p2p.PeerID) {
	w := mb.w
	for _, n := range w.nodes {
		key := state.MakeKey(state.Members, "", string(n.peer))
		known := slices.ContainsFunc(w.nodes, func(other *Node) bool {
			return other != n && other.peer != evicted && other.disk.record(key) != nil
		})
		if n.admittedBy == evicted && !known && !n.rejoining {
			w.burn(n)
		}
	}
}

// letInStrangers does what owners do who find their nodes alone when all links work: those
// join again who were evicted though the answer to that was lost (seed 2777 of the
// histories), those of whom only the node knew that let them in, until its disk
// burnt (seed 1799), and whoever knows none of those that are there, since its disk is from before
// they joined (seed 430 of kind returns).
func (mb *members) letInStrangers() {
	w := mb.w
	insiders := mb.insiders()
	for _, n := range w.nodes {
		others := slices.ContainsFunc(w.nodes, func(o *Node) bool { return o != n && o.up })
		if n.up && others && len(insiders) > 0 && (insiders[n.peer] == 0 || mb.alone(n)) { // the last one lets the others in
			n.evicted = ""
			w.burn(n)
		}
	}
}

// alone reports whether others are up and a node knows none of them.
func (mb *members) alone(n *Node) bool {
	others := 0
	for _, other := range mb.w.nodes {
		if other == n || !other.up {
			continue
		}
		if n.admits(other.peer) {
			return false
		}
		others++
	}
	return others > 0
}

// insiders are the members of whom more than half of the nodes know that they belong. Who was
// let in and is known to nobody else knows all of them.
func (mb *members) insiders() map[p2p.PeerID]int {
	votes, voters := map[p2p.PeerID]int{}, 0
	for _, n := range mb.w.nodes {
		if n.up {
			voters++
			for peer := range n.core.Belonging() {
				votes[peer]++
			}
		}
	}
	maps.DeleteFunc(votes, func(_ p2p.PeerID, count int) bool { return 2*count <= voters })
	return votes
}

// readmit tries until somebody has admitted the node.
func (mb *members) readmit(n *Node, as p2p.PeerID) {
	w := mb.w
	if n.up || n.peer != as {
		return
	}
	w.after(2*time.Second, func() { mb.readmit(n, as) })
	host := w.randomLive(mb.rng)
	if host == nil {
		return
	}
	secret, boot := [32]byte{2}, n.boot
	token := fmt.Sprintf("again-%s-%d", n.replica, w.now)
	host.ask(core.PutToken{Token: core.Token{ID: token, SecretHash: cert.SecretHash(secret), UsesLeft: 1, Issuer: host.name}}, func(core.Ack) {})
	host.ask(core.Admit{Token: token, SecretHash: cert.SecretHash(secret), Peer: n.peer, Name: n.name, Chain: n.chain}, func(ack core.Ack) {
		host.admittedAt = w.now
		if ack.Err != nil {
			w.returns.decideFor(n, host)
		}
		if ack.Err == nil && n.boot == boot && !n.up {
			n.known, n.admittedBy = p2p.Present(host.core.Speakers()), host.peer
			n.start()
			w.returns.bringBack(n)
		}
	})
}

// forgetTheGone does what a user does whose cluster counts members that are no more: too
// many may have burnt at once for the others to agree on it.
func (mb *members) forgetTheGone() {
	w := mb.w
	n := w.nodes[0]
	if !n.up {
		return
	}
	for _, peer := range slices.Sorted(maps.Keys(n.core.Counted())) {
		if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.peer == peer }) {
			w.Counts.Forgotten++
			n.ask(core.EvictMember{Member: string(peer), Force: true}, func(core.Ack) {})
		}
	}
}
