package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
)

// resignPatience is how long the voters get to change before a node goes for good. An eviction waits for it within one request.
const resignPatience = 15 * time.Second

// resign gives this node's vote to another member, and says what follows if that fails.
func (n *Node) resign(ctx context.Context, progress func(string)) {
	name := n.cfg.Identity.Name
	err := n.insistFor(ctx, resignPatience, core.Resign{})
	if v := n.view.Load(); err == nil && decides(&v.Quorum, name) && !n.hasCompany() && slices.ContainsFunc(v.Members, func(m core.MemberView) bool {
		return m.Name != name && m.State != "left"
	}) {
		err = errors.New("no other member is in reach")
	}
	if err != nil {
		progress(fmt.Sprintf("no other node has taken over the vote of %s: %v; see 'holon quorum'", name, err))
	}
}

// decides reports whether the voters have a majority in reach, and would have none without a member.
func decides(q *core.QuorumView, member string) bool {
	needs := func(voters []core.VoterView) bool {
		others := slices.DeleteFunc(slices.Clone(voters), func(v core.VoterView) bool { return !v.InReach || v.Name == member })
		return len(voters) > 0 && 2*len(others) <= len(voters)
	}
	return q.InReach && (needs(q.Voters) || needs(q.Next))
}

// resignation asks a member that is about to be evicted to give its vote away. It keeps the vote if that fails.
func (n *Node) resignation() peers.Call[struct{}, struct{}] {
	here := func(ctx context.Context, _ struct{}) (struct{}, error) {
		err := n.insistFor(ctx, resignPatience, core.Resign{})
		if err != nil {
			_, _ = n.ask(context.WithoutCancel(ctx), core.Resign{Undo: true}) // fails only when the daemon ends, which undoes it too
		}
		return struct{}{}, err
	}
	return peers.Call[struct{}, struct{}]{Protocol: "/holon/resign/1", Here: here, Timeout: resignPatience + time.Second}
}

// relieve gets the vote and the consent of a member without which the voters or the members would have no majority. Once it is
// evicted nobody listens to it, so neither could ever agree that it is gone.
func (n *Node) relieve(ctx context.Context, member string) (consents bool, err error) {
	v := n.view.Load()
	at := slices.IndexFunc(v.Members, func(m core.MemberView) bool { return (m.Name == member || string(m.Peer) == member) && m.InReach() })
	if at < 0 || v.Members[at].Name == n.cfg.Identity.Name {
		return false, nil
	}
	m := &v.Members[at]
	if !decides(&v.Quorum, m.Name) && 2*(v.CountedThere-1) > v.Counted {
		return false, nil
	}
	_, err = n.resignation().AskPeer(ctx, n.peers, m.Peer, struct{}{})
	for until := n.now() + partingPatience; decides(&n.view.Load().Quorum, m.Name); host.Sleep(ctx, partingPause) {
		if err != nil || ctx.Err() != nil || n.now() >= until {
			return false, fmt.Errorf("%w: the voters have no majority without %s, and it has not given its vote away; bring the other members back, or run "+
				"'holon node leave' there; with --move-volumes=false it is evicted anyway, and you may need 'holon quorum recover'", holonv1.ErrInvalid, m.Name)
		}
	}
	return err == nil, nil
}
