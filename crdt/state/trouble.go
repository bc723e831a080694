package state

import "strings"

// Trouble is something wrong that only one node can know, such as what its firewall blocks. It travels in the node's status,
// so that every node lists the same problems.
type Trouble struct {
	Reason string `cbor:"1,keyasint"` // one word in CamelCase, as in an Event
	// About is the object that it concerns; empty: the node.
	About Key    `cbor:"2,keyasint,omitempty"`
	Text  string `cbor:"3,keyasint,omitempty"`
	Since int64  `cbor:"4,keyasint,omitempty"` // by the node's wall clock, in seconds since 1970
}

// Bounds of the troubles in one status.
const (
	TroublesMax    = 16
	TroubleTextMax = 600 // bytes
)

// Abridged returns the trouble with a text that is within its bound, and valid UTF-8 as CBOR requires.
func (t Trouble) Abridged() Trouble {
	if len(t.Text) > TroubleTextMax {
		t.Text = t.Text[:TroubleTextMax-len("...")] + "..."
	}
	t.Text = strings.ToValidUTF8(t.Text, "?")
	return t
}
