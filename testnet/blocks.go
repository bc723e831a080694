package testnet

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	nodedisk "holon/node/disk"
	"holon/node/disk/mirror"
)

// A simulated image has a block for each MiB of its claim, and a block holds the number of the write that made it.
const (
	blockBytes  = 8
	pieceBlocks = 4
	regionsMax  = 3       // of an activity log
	blockStands = 1 << 20 // for so many bytes
	ringBytes   = 16 * (mirror.HeaderBytes + blockBytes)
)

func simSize(size int64) int64 { return size / blockStands * blockBytes }

// blockImage is a disk of numbered blocks, of which a power cut keeps any subset of those that were not synced.
type blockImage struct {
	label    nodedisk.Label
	durable  []uint64
	blocks   []uint64 // as they are read
	unsynced []blockWrite
	broken   time.Duration // since when writes and syncs fail; 0: they do not
	passes   time.Duration // when that is over; 0: never
	before   func()        // is called before each change
}

type blockWrite struct {
	block  int
	number uint64
}

var errBroken = errors.New("input/output error")

func (i *blockImage) Label() nodedisk.Label { return i.label }

// change lets a fault strike before the image is changed.
func (i *blockImage) change() error {
	if i.before(); i.broken != 0 {
		i.label.Failed = errBroken.Error()
		return errBroken
	}
	return nil
}

func (i *blockImage) Relabel(l nodedisk.Label) error {
	err := i.change()
	if err == nil {
		i.label = l
	}
	return err
}

func (i *blockImage) Read(p []byte, at int64) error {
	for k := range len(p) / blockBytes {
		binary.BigEndian.PutUint64(p[k*blockBytes:], i.blocks[int(at)/blockBytes+k])
	}
	return nil
}

func (i *blockImage) Write(p []byte, at int64) error {
	if err := i.change(); err != nil {
		return err
	}
	for k := range len(p) / blockBytes {
		w := blockWrite{int(at)/blockBytes + k, binary.BigEndian.Uint64(p[k*blockBytes:])}
		i.blocks[w.block], i.unsynced = w.number, append(i.unsynced, w)
	}
	i.before()
	return nil
}

func (i *blockImage) Sync() error {
	err := i.change()
	if err == nil {
		i.durable, i.unsynced = slices.Clone(i.blocks), nil
	}
	return err
}

func (i *blockImage) Resize(size int64) error {
	if err := i.change(); err != nil {
		return err
	}
	count := int(size / blockBytes)
	i.durable, i.blocks = resized(i.durable, count), resized(i.blocks, count)
	i.unsynced = slices.DeleteFunc(i.unsynced, func(w blockWrite) bool { return w.block >= count })
	i.label.Size = size
	return nil
}

func resized(blocks []uint64, count int) []uint64 {
	return append(make([]uint64, 0, count), slices.Concat(blocks, make([]uint64, count))[:count]...)
}

func (i *blockImage) powerCut(rng *rand.Rand) {
	for _, w := range i.unsynced {
		if rng.IntN(2) == 0 {
			i.durable[w.block] = w.number
		}
	}
	i.blocks, i.unsynced = slices.Clone(i.durable), nil
}

// chronicle is all that programs have written to one volume, and what they were told.
type chronicle struct {
	w     *World
	name  string
	terms []*term
	acked map[int]uint64 // by block: the last write that a flush has covered
}

// term is the stream of one primary.
type term struct {
	number  uint64
	start   []uint64
	writes  []blockWrite
	flushes []int // how many writes came before each
}

// numberOf numbers the next write of a term. One of a former primary counts as older, however late it is made.
func numberOf(t *term) uint64 { return t.number<<32 | uint64(len(t.writes)+1) }

// holds reports whether some blocks have every acknowledged write.
func (c *chronicle) holds(blocks []uint64) bool {
	for block, number := range c.acked {
		if block >= len(blocks) || blocks[block] < number {
			return false
		}
	}
	return true
}

// begin judges an image that is about to be mounted.
func (c *chronicle) begin(n *Node, number uint64, image *blockImage) *term {
	if !c.holds(image.blocks) {
		c.w.violate("anytime: %s mounts %s in term %d without a write that was acknowledged (D1)", n.name, c.name, number)
	}
	c.judge(n, image)
	t := &term{number: number, start: slices.Clone(image.blocks)}
	c.terms = append(c.terms, t)
	return t
}

// acknowledge notes that a program was told that some writes of a term are durable.
func (c *chronicle) acknowledge(n *Node, t *term, writes int) {
	c.w.Counts.Flushes++
	for _, w := range t.writes[:writes] {
		c.acked[w.block] = max(c.acked[w.block], w.number)
		for _, next := range c.terms[slices.Index(c.terms, t)+1:] {
			if w.block >= len(next.start) || next.start[w.block] < w.number {
				c.w.violate("anytime: %s acknowledges a write to %s in term %d, which term %d has begun without (D2)", n.name, c.name, t.number, next.number)
				return
			}
		}
	}
}

// judge wants an image that calls itself usable to be in a state that a power cut could have left on some primary.
func (c *chronicle) judge(n *Node, image *blockImage) {
	if image.label.Usable() && len(c.terms) > 0 && !slices.ContainsFunc(c.terms, func(t *term) bool { return t.couldLeave(image.blocks) }) {
		c.w.violate("anytime: the image of %s on %s is a mix of times, and does not say so (D3): %x", c.name, n.name, image.blocks)
	}
}

// couldLeave reports whether some blocks have all writes up to a flush, and some of those before the next one.
func (t *term) couldLeave(blocks []uint64) bool {
	const blocksMax = 64
	synced, from := resized(t.start, blocksMax), 0
	for _, to := range append(slices.Clip(t.flushes), len(t.writes)) {
		open := t.writes[from:to]
		fits := true
		for block, number := range resized(blocks, blocksMax) {
			fits = fits && (number == synced[block] || slices.Contains(open, blockWrite{block, number}))
		}
		if fits {
			return true
		}
		for _, w := range open {
			synced[w.block] = w.number
		}
		from = to
	}
	return false
}
