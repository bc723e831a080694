package agent

import (
	"errors"
	"io/fs"
	"net/netip"
	"time"

	"holon/node/disk"
)

// The daemon sends Requests to the control socket and the process sends Answers, as one line of JSON each. Only the newest connection
// is served.

// Setup is what the process needs to know of its node.
type Setup struct {
	Program string     `json:"program"` // the path at which a successor is found
	Seed    [32]byte   `json:"seed"`    // of its key
	Listen  netip.Addr `json:"listen"`  // zero: at all addresses
	Port    uint16     `json:"port"`    // if that is free, and else any
	// Blocked are nodes with which no stream is exchanged, in a test network.
	Blocked []string `json:"blocked,omitempty"`
}

// Request is carried out in the order of its fields. The first of a process needs a Setup.
type Request struct {
	Setup  *Setup       `json:"setup,omitempty"`
	Orders []disk.Order `json:"orders,omitempty"`
	// Unmount takes Mount out of all orders.
	Unmount bool    `json:"unmount,omitempty"`
	Change  *Change `json:"change,omitempty"`
	// Restart has the process replaced by the Program.
	Restart bool `json:"restart,omitempty"`
}

// Change adopts a Draft as To, renames From to To, or with only From removes that. The order for From is forgotten.
// A Change may be repeated if its answer was lost.
type Change struct {
	Draft string `json:"draft,omitempty"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// Answer follows each Request, and each change of a volume. It is always complete.
type Answer struct {
	Version string       `json:"version"`
	Port    uint16       `json:"port"`
	Volumes []disk.State `json:"volumes,omitempty"`
	Changed *Outcome     `json:"changed,omitempty"` // answers a Change
	// Pulse says that the process writes empty lines between its answers, see package pulse.
	Pulse bool `json:"pulse,omitempty"`
	// Waited is how long a call has been waiting for the disk, once that is a second or more.
	Waited time.Duration `json:"waited,omitempty"`
}

// Outcome is that of a Change.
type Outcome struct {
	Error string `json:"error,omitempty"`
	Taken bool   `json:"taken,omitempty"` // there is an image of that name
}

func outcomeOf(err error) *Outcome {
	if err == nil {
		return &Outcome{}
	}
	return &Outcome{Error: err.Error(), Taken: errors.Is(err, fs.ErrExist)}
}

// Err is fs.ErrExist if the name was taken.
func (o *Outcome) Err() error {
	switch {
	case o.Taken:
		return fs.ErrExist
	case o.Error != "":
		return errors.New(o.Error)
	}
	return nil
}
