// Package mirror is the stream that keeps the copies of a volume equal to its primary. Both ends are state machines: they
// start nothing, read no clock, and reach their disks through an Image, so the simulator runs the code that real nodes do.
//
// A primary appends every write and flush to a log, and a copy replays that log in order. So a copy that follows is always
// in a state that a power cut could have left on the primary. One that has lost its place catches up in two passes:
//
//	Comparing  both hash their pieces; the copy is only read
//	Mending    the copy marks itself Inconsistent, follows the log, and gets the blocks that differ in between
//
// A primary remembers what it has written since a copy left. After a failover or a reboot it does not, and the activity logs in the
// two labels say which pieces are worth comparing (activity.go). Only images that have no checkpoint in common are compared whole.
//
// Two of the rules for promotion are kept here, and the others by node/core/internal/volume/replicated:
//
//	P1  A flush is acknowledged only when every pinned copy has it on disk.
//	P5  An image stores a term before it is mounted or written in it, and refuses earlier ones.
package mirror

import (
	"errors"
	"time"

	"holon/node/disk"
)

// Instant is a point on a clock that never runs backwards.
type Instant = time.Duration

// Image is the disk of one end. After an error of Write, Sync or Relabel, its label says Failed.
type Image interface {
	Label() disk.Label
	// Relabel replaces the label durably.
	Relabel(disk.Label) error
	Read(p []byte, at int64) error
	Write(p []byte, at int64) error
	Sync() error
	// Resize durably reserves another size, and puts it into the label. What is added reads as zeros.
	Resize(size int64) error
}

// Cell is a number in memory that outlives the process, but not the machine. It starts at 0, and a kill does not tear it.
type Cell interface {
	Load() uint64
	Store(uint64)
}

// Options are the same at both ends.
type Options struct {
	// Block is the unit in which differences are sent, and Piece the one in which they are looked for. Sizes are multiples of Piece.
	Block, Piece int
	// Regions is how many an activity log names at most, and each has at least 1<<RegionShift pieces. With 0, no log is kept.
	Regions     int
	RegionShift uint
	// Ablate switches one rule off, for tests that show that it is needed.
	Ablate Rule
}

// Real are the options outside of tests.
var Real = Options{Block: 4 << 10, Piece: 1 << 20, Regions: 128, RegionShift: 4}

// WriteMax bounds one write.
func (o Options) WriteMax() int { return max(o.Piece/4, o.Block) }

// RecordMax bounds a record in either direction.
func (o Options) RecordMax() int {
	return HeaderBytes + max(o.WriteMax(), o.Piece/o.Block*sumBytes, o.welcomeMax())
}

func (o Options) welcomeMax() int { return seatMax + o.activityMax() }

// Rule names what a test can switch off.
type Rule string

// The rules.
const (
	WaitRule  Rule = "wait"  // P1
	SealRule  Rule = "seal"  // P5
	FlushRule Rule = "flush" // a copy syncs before it says so
	MarkRule  Rule = "mark"  // a copy is Inconsistent while it is mended
	TouchRule Rule = "touch" // what is written during a comparison is mended too

	ActivityRule Rule = "activity" // a region is in the activity log before it is written
)

// The pace of a stream.
const (
	// PingEvery is how often an idle primary shows that it is alive, and asks the same of its copies.
	PingEvery = 500 * time.Millisecond
	// Silence is how long a primary waits for a copy that is not pinned, and until it calls one Away.
	Silence = 3 * time.Second
	// FollowsFor is how long a copy counts its primary as alive after the last record.
	FollowsFor = 3 * PingEvery
	// ScrubEvery is how long a copy follows before it is compared again.
	ScrubEvery = 7 * 24 * time.Hour
	// CheckpointEvery is how often a volume that is written gets a checkpoint. The activity logs reach back for up to twice as long.
	CheckpointEvery = time.Minute

	scrubPause = 25 * time.Millisecond // between pieces, so that a scrub leaves the disks to their users
	asksMax    = 4                     // questions about pieces that are not answered yet
	differsMax = 8
)

// Why a connection ends.
var (
	ErrDeposed = errors.New("the copy has seen a later term")
	ErrOverrun = errors.New("the copy has fallen behind by more than the log holds")
	ErrGarbled = errors.New("a record is damaged or out of place")
)

// ErrFull says that the log has no room until a copy has answered or is no longer waited for. Nothing was done.
var ErrFull = errors.New("the log is full")
