// Package disk is the interface between a node's core, which decides who has a replicated volume, and the engine
// that serves it. It names no mechanism, so that another engine could stand behind it.
//
// The core says what each volume is to be, and the engine says what each is. Both send all of it every time.
package disk

import (
	"fmt"
	"time"
)

// Bounds.
const (
	VolumesMax = 64  // images on one node
	PeersMax   = 4   // copies that a primary feeds, including those that are being replaced
	FailedMax  = 400 // characters of Label.Failed
)

// Role is what a node does with its image of a volume.
type Role uint8

// A volume that is still mounted when it gets another role than Primary fails all I/O, and is then unmounted.
const (
	Idle    Role = iota // nothing reads or writes the image
	Copy                // it takes the stream of a primary; a missing image is created
	Primary             // it is written here, and feeds the copies
)

// Order is what one volume on this node is to be. A volume without an order stays as it is.
type Order struct {
	Volume string `json:"volume"`
	// Serial is another one whenever the order is. The State repeats it once the order binds the engine, also across a kill.
	Serial uint64 `json:"serial"`
	Role   Role   `json:"role"`
	Size   int64  `json:"size"` // in bytes; a volume only grows
	// Seat names this node's database. A copy tells it to its primary.
	Seat string `json:"seat"`
	// Peers are the copies of a primary, or the nodes from which a copy takes a stream.
	Peers []Peer `json:"peers,omitempty"`
	// Revive lets an image that has failed be used again once its disk works.
	Revive *Revival `json:"revive,omitempty"`

	// The rest is for a primary. Each term has one stream, so the engine begins only one above that of the image.
	Term      uint64 `json:"term,omitempty"`
	Mount     bool   `json:"mount,omitempty"` // false: it is unmounted cleanly, and the stream goes on
	Async     bool   `json:"async,omitempty"`
	MinCopies int    `json:"minCopies,omitempty"` // on how many disks a flush has to be, this one included
	Scrub     string `json:"scrub,omitempty"`     // a new value has the copies compared now
}

// Revival says how a failed image comes back. It is then as after a power cut: it has what was synced, and no place in any stream.
type Revival struct {
	// Anew gives it another ID, so that it counts as current only after it has been compared with its primary.
	Anew bool `json:"anew,omitempty"`
	// Last says that no other image can stand in for it, so it comes back even if its disk cannot read all of it.
	Last bool `json:"last,omitempty"`
}

// Peer is the engine of another node.
type Peer struct {
	Node    string   `json:"node"`
	Address string   `json:"address,omitempty"` // empty while it is not known
	Key     [32]byte `json:"key"`
	// Pinned says that the copy may be allowed to promote itself, so no flush is acknowledged without it.
	Pinned bool `json:"pinned,omitempty"`
}

// Report is all that the engine of a node has to say.
type Report struct {
	Unable string `json:"unable,omitempty"` // why this node cannot serve replicated volumes; empty: it can
	// Address and Key are how other engines reach this one. Address is empty while it has no image.
	Address string   `json:"address,omitempty"`
	Key     [32]byte `json:"key"`
	Free    int64    `json:"free"` // bytes for further images
	Volumes []State  `json:"volumes,omitempty"`
}

// Mount is how far a volume is mounted.
type Mount uint8

// Only an Unmounted volume begins a new term, is renamed or is removed.
const (
	Unmounted Mount = iota
	Mounting
	Mounted
	Unmounting // or its I/O fails, and it is about to be
)

// State is what one volume on this node is.
type State struct {
	Volume string `json:"volume"`
	Serial uint64 `json:"serial,omitempty"`
	Label  `json:"label"`
	// Problem says what the engine cannot do, and keeps trying. Without an ID, that is to create the image.
	Problem string    `json:"problem,omitempty"`
	Written time.Time `json:"written,omitzero"` // when the image was last written, unless it Leads or Follows

	// Follows says that a primary has been heard just now, and Position how far its stream has come since the machine booted.
	Follows  bool   `json:"follows,omitempty"`
	Position uint64 `json:"position,omitempty"` // 0 while it Follows

	// Leads says that the stream of the label's term begins here, and is alive.
	Leads   bool        `json:"leads,omitempty"`
	Mount   Mount       `json:"mount,omitempty"`
	Deposed bool        `json:"deposed,omitempty"` // a copy has seen a later term
	Held    bool        `json:"held,omitempty"`    // no flush could be acknowledged now
	Copies  []CopyState `json:"copies,omitempty"`
	Fitted  int64       `json:"fitted,omitempty"` // the size of a mounted file system that has yet to grow to that of the image
	Flaw    Flaw        `json:"flaw,omitzero"`
}

// Flaw is what is wrong with the file system of a volume, however well its copies are. It is zero if nothing is.
type Flaw struct {
	Kind string `json:"kind"`
	Why  string `json:"why"`
}

// The kinds of Flaw, from the least to the worst.
const (
	NearlyFull = "NearlyFull"
	Full       = "Full"
	ReadOnly   = "ReadOnly"
	Damaged    = "Damaged" // so that it is not mounted
)

// Label is stored with an image.
type Label struct {
	ID   string `json:"id"` // drawn when the image is created or renamed
	Size int64  `json:"size"`
	// Term is the latest in which the image was mounted or offered a stream. With 0, it is the first image of its volume, or empty.
	Term uint64 `json:"term,omitempty"`
	// Inconsistent says that the image is empty, or a mix of times. Nothing may mount it.
	Inconsistent bool `json:"inconsistent,omitempty"`
	// Failed is the error of a write or sync, or of a read that a copy can answer instead. The kernel may have dropped data, so nothing
	// uses the image until a Revival.
	Failed string `json:"failed,omitempty"`
	// Activity says where the image was written lately, in the words of package mirror. Whatever changes the image behind that
	// package's back has to empty it. A State leaves it out.
	Activity string `json:"activity,omitempty"`
}

// Fail notes a failure. It empties the activity log, which cannot know what the kernel has dropped.
func (l *Label) Fail(cause error) { l.Failed, l.Activity = fmt.Sprintf("%.*s", FailedMax, cause), "" }

// Usable reports whether an image holds some state of its volume.
func (l Label) Usable() bool { return l.ID != "" && !l.Inconsistent && l.Failed == "" }

// Seat names one image together with the database of its node. If either is replaced, it is another copy.
func Seat(database, image string) string { return database + "/" + image }

// Phase is how far a copy is, as its primary sees it.
type Phase uint8

// The phases. Only the last two can be those of a copy that has every acknowledged write.
const (
	Away       Phase = iota // it has not answered for some seconds
	Behind                  // it has to catch up, and may not while it is pinned
	Comparing               // its image is being read, and is unchanged
	Mending                 // it is Inconsistent, and gets what differs
	Connecting              // it has followed until a moment ago, and is still waited for
	Following
)

// CopyState is one copy, as its primary sees it.
type CopyState struct {
	Node  string `json:"node"`
	Seat  string `json:"seat,omitempty"`
	Phase Phase  `json:"phase"`
	// Current says that it has every acknowledged flush on its disk, and that the next one waits for it.
	Current bool `json:"current,omitempty"`
	// Lag is the part of the stream that it has not synced, in bytes. It is left 0 for a Current copy of a mounted volume.
	Lag     int64 `json:"lag,omitempty"`
	Percent int   `json:"percent,omitempty"` // of Comparing or Mending
	// Differs lists the offsets of the first pieces in which the last scrub found another content.
	Differs []int64 `json:"differs,omitempty"`
	Problem string  `json:"problem,omitempty"` // why there is no connection
}
