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

// packed is an object's JSON, deflated with that of a similar object as the dictionary.
type packed struct {
	dictionary *dictionary
	data       []byte
}

type dictionary struct {
	text    []byte
	sharers int
}

// packer shares one compressor among all resources, as its tables take 800 kB.
type packer struct {
	w   *flate.Writer
	out bytes.Buffer
}

func (p *packer) packAll(states []*Object) map[uint64]*Object {
	small := make(map[uint64]*Object, len(states))
	var shared *dictionary
	for _, o := range states {
		text, err := json.Marshal(o.Value())
		if err != nil {
			continue // it stays decoded, and its readers get the error
		}
		if shared == nil {
			shared = &dictionary{text, len(states)}
		}
		small[o.RV] = &Object{o.Key, o.Token, o.RV, &packed{shared, p.deflate(shared.text, text)}}
	}
	return small
}

// deflate compresses text as the continuation of dictionary, because a Writer cannot change its preset one.
// No write can fail: a Buffer takes everything.
func (p *packer) deflate(dictionary, text []byte) []byte {
	if p.w == nil {
		p.w, _ = flate.NewWriter(nil, flate.DefaultCompression) // fails only for a wrong level
	}
	p.w.Reset(&p.out)
	_, _ = p.w.Write(dictionary)
	_ = p.w.Flush()
	p.out.Reset()
	_, _ = p.w.Write(text)
	_ = p.w.Close()
	return bytes.Clone(p.out.Bytes())
}

// Size implements Sized.
func (p *packed) Size() int { return len(p.data) + len(p.dictionary.text)/p.dictionary.sharers }

// Value implements Source.
func (p *packed) Value(k Key) (value map[string]any) {
	text, err := io.ReadAll(flate.NewReaderDict(bytes.NewReader(p.data), p.dictionary.text))
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		panic(fmt.Sprintf("cache: cannot unpack %v: %v", k, err)) // these bytes never left the process
	}
	return value
}
