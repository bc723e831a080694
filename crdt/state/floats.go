package state

import (
	"net/netip"
	"slices"
)

// LinksMax bounds the subnets that a node reports.
const LinksMax = 32

// Floating is what a node says about floating addresses.
type Floating struct {
	Links []Link `cbor:"1,keyasint,omitempty"`
	// Held are the addresses that it answers for. It waits for another node to take those of them that are also in Leaving.
	Held    []netip.Addr `cbor:"2,keyasint,omitempty"`
	Leaving []netip.Addr `cbor:"3,keyasint,omitempty"`
	// Seen are the addresses that it has not taken because another card answers for them.
	Seen []Sighting `cbor:"4,keyasint,omitempty"`
}

// Link is a subnet of one of a node's network cards.
type Link struct {
	Subnet netip.Prefix `cbor:"1,keyasint"` // with the node's own address in it
	MAC    string       `cbor:"2,keyasint"`
	Down   bool         `cbor:"3,keyasint,omitempty"` // the card has no carrier
}

// Sighting is a card that answers for an address.
type Sighting struct {
	Address netip.Addr `cbor:"1,keyasint"`
	MAC     string     `cbor:"2,keyasint"`
}

// Equal reports whether two reports say the same.
func (f *Floating) Equal(o *Floating) bool {
	return slices.Equal(f.Links, o.Links) && slices.Equal(f.Held, o.Held) && slices.Equal(f.Leaving, o.Leaving) && slices.Equal(f.Seen, o.Seen)
}

// Reaches reports whether the node has a working card in the subnet of an address.
func (f *Floating) Reaches(a netip.Addr) bool {
	return slices.ContainsFunc(f.Links, func(l Link) bool { return !l.Down && l.Subnet.Contains(a) })
}

func (f *Floating) bounded() bool {
	return len(f.Links) <= LinksMax && max(len(f.Held), len(f.Leaving), len(f.Seen)) <= FloatsMax
}
