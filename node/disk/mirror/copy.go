package mirror

import (
	"bytes"
	"errors"
	"slices"

	"holon/node/disk"
)

// Place is how far a copy has come in the stream of a term. A power cut drops it together with the writes that were not synced.
type Place struct{ Term, Applied Cell }

// Copy is the receiving end of one connection. The image must have no other user meanwhile.
type Copy struct {
	opts   Options
	image  Image
	place  Place
	seat   string
	pieces pieces

	activity activity

	term    uint64 // 0 before the hello
	mending bool
	applied uint64 // 0: it has no place in the stream
	synced  uint64
	told    uint64 // the last applied that was answered
	answer  []byte
}

// NewCopy takes the name of this node's database; see disk.Seat.
func NewCopy(opts Options, image Image, place Place, database string) *Copy {
	return &Copy{
		opts: opts, image: image, place: place, seat: disk.Seat(database, image.Label().ID),
		pieces: pieces{image: image, opts: opts}, activity: activityOf(opts, image),
	}
}

// Stale reports whether the first record of a connection is of an earlier term than an image has seen. Such a connection is to
// get the answer, and must not displace the one that the image has.
func Stale(opts Options, first []byte, label disk.Label) (answer []byte) {
	if r, err := parse(first); err == nil && r.a < label.Term && opts.Ablate != SealRule {
		return record{kind: welcome, a: label.Term}.append(nil)
	}
	return nil
}

// Receive takes one record, and returns what is to be sent back, which is valid until the next call. An error ends the connection.
func (c *Copy) Receive(text []byte) (answer []byte, err error) {
	r, err := parse(text)
	if err != nil {
		return nil, err
	}
	if !c.expects(r) {
		return nil, r.misplaced()
	}
	c.answer = c.answer[:0]
	switch r.kind {
	case hello:
		err = c.greet(r.a, int64(r.b), len(r.data) > 0)
	case write, flush, grow:
		err = c.replay(r, uint64(len(text)))
	case ping:
		c.pieces.buf = nil // an idle volume needs none
		c.tell(progress)
	case check:
		err = c.judge(r)
	case begin:
		err = c.beginMending(r.a, int64(r.b))
	case ask:
		err = c.sumBlocks(r.a)
	case fill:
		err = c.activity.write(r.data, int64(r.a))
	case whole:
		err = c.endMending()
	}
	if err != nil {
		return nil, err
	}
	return c.answer, nil
}

// expects reports whether a record may come now, and stays within the image.
func (c *Copy) expects(r record) bool {
	label, piece := c.image.Label(), uint64(c.opts.Piece)
	size := uint64(label.Size)
	inside := r.a <= size && uint64(len(r.data)) <= size-r.a
	isSize := func(n uint64) bool { return n > 0 && n%piece == 0 && int64(n) > 0 }
	if c.term == 0 {
		return r.kind == hello && r.a > 0 && isSize(r.b) && (r.a >= label.Term || c.opts.Ablate == SealRule)
	}
	switch r.kind {
	case write:
		return c.applied != 0 && inside
	case flush:
		return c.applied != 0
	case grow:
		return c.applied != 0 && isSize(r.a)
	case check, ask:
		return r.a < size/piece
	case begin:
		return r.a != 0 && isSize(r.b)
	case fill:
		return c.mending && inside
	case whole:
		return c.mending
	}
	return r.kind == ping
}

// greet syncs the image, so that a comparison reads only what a power cut would leave.
func (c *Copy) greet(term uint64, size int64, withActivity bool) error {
	label := c.image.Label()
	if label.Failed != "" {
		return errors.New(label.Failed)
	}
	if term != label.Term {
		label.Term = term
		if err := c.image.Relabel(label); err != nil {
			return err
		}
	}
	if c.term = term; c.place.Term.Load() == term && !label.Inconsistent {
		c.applied = c.place.Applied.Load()
	}
	if err := c.reserve(size); err != nil {
		return err
	}
	if err := c.sync(); err != nil {
		return err
	}
	about := c.seat
	if withActivity {
		about += "\n" + label.Activity
	}
	c.told, c.answer = c.applied, record{welcome, term, c.applied, []byte(about)}.append(c.answer)
	return nil
}

func (c *Copy) reserve(size int64) error {
	if size <= c.image.Label().Size {
		return nil
	}
	return c.image.Resize(size)
}

func (c *Copy) sync() error {
	if c.opts.Ablate != FlushRule {
		if err := c.image.Sync(); err != nil {
			return err
		}
	}
	c.synced = c.applied
	return nil
}

// replay applies a record of the log. The place moves afterwards, so after a kill the last record may be applied once more.
func (c *Copy) replay(r record, length uint64) (err error) {
	switch c.applied += length; r.kind {
	case write:
		err = c.activity.write(r.data, int64(r.a))
	case grow:
		err = c.reserve(int64(r.a))
	default:
		if err = c.sync(); err == nil && r.a != 0 && !c.mending {
			err = c.activity.checkpoint(r.a)
		}
	}
	if err != nil {
		return err
	}
	if c.place.Applied.Store(c.applied); r.kind == flush || c.applied-c.told >= uint64(c.opts.WriteMax()) {
		c.tell(progress)
	}
	return nil
}

func (c *Copy) tell(k kind) {
	c.told, c.answer = c.applied, record{kind: k, a: c.applied, b: c.synced}.append(c.answer)
}

func (c *Copy) judge(r record) error {
	piece, err := c.pieces.read(r.a)
	answer := record{kind: verdict, a: r.a, b: r.b}
	if sum := sumOf(piece); !bytes.Equal(sum[:], r.data) {
		answer.data = sum[:]
	}
	c.answer = answer.append(c.answer)
	return err
}

func (c *Copy) sumBlocks(index uint64) error {
	piece, err := c.pieces.read(index)
	answer := record{kind: sums, a: index}
	for block := range slices.Chunk(piece, c.opts.Block) {
		sum := sumOf(block)
		answer.data = append(answer.data, sum[:]...)
	}
	c.answer = answer.append(c.answer)
	return err
}

// beginMending marks the image before anything is written out of order. One that was a primary may also be too large.
func (c *Copy) beginMending(position uint64, size int64) error {
	c.place.Term.Store(0)
	if label := c.image.Label(); !label.Inconsistent && c.opts.Ablate != MarkRule {
		label.Inconsistent = true
		if err := c.image.Relabel(label); err != nil {
			return err
		}
	}
	c.mending, c.applied, c.synced, c.told = true, position, 0, position
	if size == c.image.Label().Size {
		return nil
	}
	if err := c.activity.forget(); err != nil {
		return err
	}
	return c.image.Resize(size)
}

func (c *Copy) endMending() error {
	if err := c.sync(); err != nil {
		return err
	}
	label := c.image.Label()
	label.Inconsistent = false
	if err := c.image.Relabel(label); err != nil {
		return err
	}
	c.place.Applied.Store(c.applied)
	c.place.Term.Store(c.term)
	c.mending = false
	c.tell(ready)
	return nil
}
