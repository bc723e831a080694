package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/datadir"
	"holon/node/network"
)

// carryEvery is how often the data path is told what it could not do, or asked whether it is still there.
const carryEvery = 5 * time.Second

// carrier holds what the data path has not heard yet.
type carrier struct {
	mu    sync.Mutex
	start sync.Once
	next  *network.Update
	known network.Services // for those who ask for pods of this node
	news  chan struct{}
	begun chan struct{} // closed once the first Services are known
	// problems are those that the data path had last.
	problems []network.Problem
	path     string // what carries connections, and why
}

// later puts two updates together, either of which may be nil.
func later(first, second *network.Update) *network.Update {
	switch {
	case second == nil:
		return first
	case first == nil:
		return second
	}
	both := *second
	both.HTTP, both.Overlay = cmp.Or(second.HTTP, first.HTTP), cmp.Or(second.Overlay, first.Overlay)
	if second.Whole {
		return &both
	}
	all := slices.DeleteFunc(slices.Clone(first.Services), func(s network.Service) bool {
		return slices.ContainsFunc(second.Services, func(o network.Service) bool { return s.Namespace == o.Namespace && s.Name == o.Name })
	})
	both.Whole, both.Services = first.Whole, append(all, second.Services...)
	return &both
}

// tell never waits for the data path.
func (c *carrier) tell(u *network.Update) {
	if u == nil {
		return
	}
	c.mu.Lock()
	c.next = later(c.next, u)
	c.known.Learn(u)
	if u.Whole {
		c.start.Do(func() { close(c.begun) })
	}
	c.mu.Unlock()
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// servicesKnown waits for the first Services; false: this node carries nothing, or is ending.
func (n *Node) servicesKnown(ctx context.Context) bool {
	if n.cfg.Network == nil {
		return false
	}
	select {
	case <-ctx.Done():
		return false
	case <-n.carrier.begun:
		return true
	}
}

func (c *carrier) take() network.Update {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.next
	c.next = nil
	if u == nil {
		return network.Update{}
	}
	return *u
}

// carryServices hands on what the core says of Services. What cannot be done is said once, and tried again.
func (n *Node) carryServices(ctx context.Context) {
	if n.cfg.Network == nil {
		n.carrier.mu.Lock()
		n.carrier.problems = n.cfg.NetworkProblems // why there is none
		n.carrier.mu.Unlock()
		return
	}
	said := map[network.Problem]bool{}
	far := locator{secret: datadir.TunnelSecret(&n.cfg.Identity), meets: n.peers.RemoteAddr, exposed: n.exposed}
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.carrier.news:
		case <-time.After(carryEvery):
		}
		u := n.carrier.take()
		u.Overlay = far.locate(u.Overlay)
		u.Place = n.host.Current().Network
		problems, err := n.applyWithPolicy(ctx, u)
		if err != nil {
			problems = []network.Problem{{Text: err.Error()}}
		}
		if ctx.Err() == nil {
			n.report(problems, err)
		}
		problems = append(problems, n.cfg.NetworkProblems...)
		n.carrier.mu.Lock()
		n.carrier.problems = problems
		if chooser, ok := n.cfg.Network.(interface{ Path() string }); ok {
			n.carrier.path = chooser.Path()
		}
		n.carrier.mu.Unlock()
		now := map[network.Problem]bool{}
		for _, p := range problems {
			if now[p] = true; !said[p] && ctx.Err() == nil {
				n.events.Record(problemFact(n.cfg.Identity.Name, p))
			}
		}
		said = now
	}
}

// report has the core tell other nodes whether the data path took its last update, and to which of them it has no
// tunnel, so that both ends can find a relay.
func (n *Node) report(problems []network.Problem, err error) {
	why, unheard := "", []string(nil)
	if err != nil {
		why = err.Error()
	}
	for _, p := range problems {
		if p.Unheard != "" {
			unheard = append(unheard, p.Unheard)
		}
	}
	if before := n.host.Current(); why != before.NetworkError || !slices.Equal(unheard, before.Unheard) {
		n.host.Update(func(h *core.Host) { h.NetworkError, h.Unheard = why, unheard })
	}
}

func problemFact(node string, p network.Problem) core.Fact {
	f := core.Fact{Warning: true, Reason: "ServiceNotCarried", About: state.MakeKey(state.Nodes, "", node), Message: "Services have no addresses on " + node + ": " + p.Text}
	resource := state.Services
	if p.Ingress {
		resource, f.Reason, f.Message = state.Ingresses, "IngressNotServed", "Ingresses are not served on "+node+": "+p.Text
	}
	if p.Overlay {
		f.Reason, f.Message = "PodNetworkDegraded", "the pod network on "+node+": "+p.Text
	}
	if p.Firewall {
		f.Reason, f.Message = "FirewallBlocks", "the firewall on "+node+": "+p.Text
	}
	if p.Policy {
		f.Reason, f.Message = "NetworkPolicyNotEnforced", "NetworkPolicies are not in force on "+node+": "+p.Text
	}
	if p.Name != "" {
		f.About, f.Message = state.MakeKey(resource, p.Namespace, p.Name), "on "+node+": "+p.Text
	}
	return f
}

func (c *carrier) servicePath() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.path
}

// troublesMax bounds how many problems `holon status` lists.
const troublesMax = 8

// troubles are what the data path cannot do, in words for an operator.
func (c *carrier) troubles() (say []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.problems[:min(len(c.problems), troublesMax)] {
		about := "Services"
		switch {
		case p.Name != "" && p.Ingress:
			about = "Ingress " + p.Namespace + "/" + p.Name
		case p.Name != "":
			about = "Service " + p.Namespace + "/" + p.Name
		case p.Ingress:
			about = "Ingresses"
		case p.Overlay:
			about = "The pod network"
		case p.Firewall:
			about = "The firewall"
		case p.Policy:
			about = "NetworkPolicies"
		}
		say = append(say, about+" on this node: "+p.Text)
	}
	if more := len(c.problems) - troublesMax; more > 0 {
		say = append(say, fmt.Sprintf("%d more problems with Services: holon events -A --types Warning", more))
	}
	return say
}
