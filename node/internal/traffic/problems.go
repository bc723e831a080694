package traffic

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/network"
)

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
	if p.Sources {
		f.Reason, f.Message = "ClientAddressHidden", "on "+node+": "+p.Text
	}
	if p.Floating {
		f.Reason, f.Message = "AddressNotHeld", "floating addresses on "+node+": "+p.Text
	}
	if p.Policy {
		f.Reason, f.Message = "NetworkPolicyNotEnforced", "NetworkPolicies are not in force on "+node+": "+p.Text
	}
	if p.Name != "" {
		f.About, f.Message = state.MakeKey(resource, p.Namespace, p.Name), "on "+node+": "+p.Text
	}
	return f
}

// Path says what carries connections, and why.
func (c *Carrier) Path() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.path
}

// troublesMax bounds how many problems `holon status` lists.
const troublesMax = 8

// Troubles are what the data path cannot do, in words for an operator.
func (c *Carrier) Troubles() (say []string) {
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
		case p.Floating:
			about = "Floating addresses"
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

// ForStatus has the same as Troubles, for the node's status.
func (c *Carrier) ForStatus() (list []state.Trouble) {
	problems := c.Problems()
	for _, p := range problems[:min(len(problems), troublesMax)] {
		fact := problemFact(c.cfg.Node, p)
		if p.Name == "" {
			fact.About = ""
		}
		list = append(list, state.Trouble{Reason: fact.Reason, About: fact.About, Text: p.Text})
	}
	if more := len(problems) - troublesMax; more > 0 {
		list = append(list, state.Trouble{Reason: "MoreNetworkTroubles", Text: fmt.Sprintf("There are %d more", more)})
	}
	return list
}

// Problems are those that the data path had with its last update. Do not change the slice.
func (c *Carrier) Problems() []network.Problem {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.problems
}
