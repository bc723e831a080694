package network

import (
	"net/netip"
	"slices"
)

// Floats are all floating addresses of the cluster, sorted, with what one node is to do about each.
type Floats struct{ Addresses []Float }

// Float is advice from the node's view of the cluster. The LAN has the last word: a node takes an address only if nobody answers for it.
type Float struct {
	Address netip.Addr
	// Turn is how many nodes are better suited, and so go first.
	Turn int `json:",omitempty"`
	// Vouched: another node that is not suspected says that it holds the address, so there is no hurry to look.
	Vouched bool `json:",omitempty"`
	// Leave asks the holder to hand the address over to a better node.
	Leave bool `json:",omitempty"`
	// From are the cards of a holder that is handing it over. Their answers keep nobody from taking it.
	From []MAC `json:",omitempty"`
	// Failed are the cards of nodes that cannot serve the address, and may be unable to hand it over. It is taken in spite of their answers.
	Failed []MAC `json:",omitempty"`
	// Yields has a holder give the address to any node that takes it.
	Yields bool `json:",omitempty"`
}

// Equal reports whether two give the same advice.
func (f Float) Equal(o Float) bool {
	return f.Address == o.Address && f.Turn == o.Turn && f.Vouched == o.Vouched && f.Leave == o.Leave && slices.Equal(f.From, o.From) &&
		slices.Equal(f.Failed, o.Failed) && f.Yields == o.Yields
}

// MAC is the hardware address of a network card, as in 02:00:5e:10:00:01.
type MAC string
