package cache

import (
	"bytes"
	"compress/flate"
	"context"
	"fmt"
	"io"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/util/json"
)

// packEvery is also the least age of what is packed. Most watchers resume sooner, and a busy resource's changes are dropped by then.
const packEvery = time.Minute

// PackHistory compresses old changes, and drops those that still take too much room, until ctx ends. Decoded, the history of Pods,
// Nodes and workloads outweighs the rest of a small node.
func (c *Cache) PackHistory(ctx context.Context) {
	tick := time.NewTicker(packEvery)
	defer tick.Stop()
	for {
		upTo := c.RV()
		select {
		case <-tick.C:
			c.pack(upTo)
		case <-ctx.Done():
			return
		}
	}
}

// pack compresses and trims the changes up to a resourceVersion, without holding up writers while it encodes.
func (c *Cache) pack(upTo uint64) {
	c.mu.Lock()
	backlogs := maps.Clone(c.backlogs)
	c.mu.Unlock()
	var p packer
	for _, b := range backlogs {
		c.mu.Lock()
		states := b.decodedStates(upTo)
		c.mu.Unlock()
		small := p.packAll(states)
		c.mu.Lock()
		b.replace(small)
		b.trim(upTo)
		c.mu.Unlock()
	}
}

// bulky is a Source that is, or embeds, a Decoded. Only its value is kept when it is packed.
type bulky interface{ bulky() }

func (Decoded) bulky() {}

// decodedStates finds the former states that are worth packing. A present one would only be held twice.
func (b *backlog) decodedStates(upTo uint64) (states []*Object) {
	for _, s := range b.changes {
		if s.was == nil || s.was.RV > upTo {
			continue
		}
		if _, ok := s.was.Source.(bulky); ok {
			states = append(states, s.was)
		}
	}
	return states
}

// replace puts in packed states, by resourceVersion. It changes no Object, since readers may hold them.
func (b *backlog) replace(states map[uint64]*Object) {
	swap := func(o *Object) *Object {
		if o == nil || states[o.RV] == nil {
			return o
		}
		small := states[o.RV]
		if small.Token == o.Token {
			return small
		}
		return &Object{o.Key, o.Token, o.RV, small.Source}
	}
	for i := range b.changes {
		s := &b.changes[i]
		s.was, s.is = swap(s.was), swap(s.is)
	}
}

// blockBytes is how much JSON is compressed together. States of one resource resemble each other, and each new start of the
// compressor clears its tables. A reader of one state inflates those before it in its block.
const blockBytes = 64 << 10

// packed is an object's JSON, as a part of a block.
type packed struct {
	block    *block
	from, to int
}

// block is the deflated JSON of several states.
type block struct {
	data   []byte
	length int // inflated
}

// packer shares one compressor among all resources, as its tables take 800 kB.
type packer struct {
	w   *flate.Writer
	out bytes.Buffer
}

func (p *packer) packAll(states []*Object) map[uint64]*Object {
	small := make(map[uint64]*Object, len(states))
	for len(states) > 0 {
		states = p.packBlock(states, small)
	}
	return small
}

// packBlock adds the first states to small, and returns the rest. No write can fail: a Buffer takes everything.
func (p *packer) packBlock(states []*Object, small map[uint64]*Object) []*Object {
	if p.w == nil {
		p.w, _ = flate.NewWriter(nil, flate.DefaultCompression) // fails only for a wrong level
	}
	p.out.Reset()
	p.w.Reset(&p.out)
	b := &block{}
	for ; len(states) > 0 && b.length < blockBytes; states = states[1:] {
		o := states[0]
		text, err := json.Marshal(o.Value())
		if err != nil {
			continue // it stays decoded, and its readers get the error
		}
		_, _ = p.w.Write(text)
		small[o.RV] = &Object{o.Key, o.Token, o.RV, &packed{b, b.length, b.length + len(text)}}
		b.length += len(text)
	}
	_ = p.w.Close()
	b.data = bytes.Clone(p.out.Bytes())
	return states
}

// Size implements Sized. It is this state's share of its block.
func (p *packed) Size() int {
	return int(int64(len(p.block.data)) * int64(p.to-p.from) / int64(p.block.length))
}

// Value implements Source.
func (p *packed) Value(k Key) (value map[string]any) {
	text := make([]byte, p.to)
	_, err := io.ReadFull(flate.NewReader(bytes.NewReader(p.block.data)), text)
	if err == nil {
		err = json.Unmarshal(text[p.from:], &value)
	}
	if err != nil {
		panic(fmt.Sprintf("cache: cannot unpack %v: %v", k, err)) // these bytes never left the process
	}
	return value
}
