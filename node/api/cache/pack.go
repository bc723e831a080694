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
		sources := p.packAll(states)
		c.mu.Lock()
		b.replace(sources)
		b.trim(upTo)
		c.mu.Unlock()
	}
}

// bulky is a Source that is, or embeds, a Decoded. Only its value is kept when it is packed.
type bulky interface{ bulky() }

func (Decoded) bulky() {}

// decodedStates finds what is worth packing, by resourceVersion: the state that one change leaves is the one that the next finds.
func (b *backlog) decodedStates(upTo uint64) map[uint64]Object {
	states := map[uint64]Object{}
	for _, change := range b.changes {
		for _, o := range []*Object{change.Prev, &change.Object} {
			if o == nil || o.RV > upTo {
				continue
			}
			if _, ok := o.Source.(bulky); ok {
				states[o.RV] = *o
			}
		}
	}
	return states
}

func (b *backlog) replace(sources map[uint64]Source) {
	for i := range b.changes {
		change := &b.changes[i]
		if source := sources[change.Object.RV]; source != nil {
			change.Object.Source = source
		}
		if change.Prev != nil && sources[change.Prev.RV] != nil {
			prev := *change.Prev // readers may hold the original
			prev.Source = sources[prev.RV]
			change.Prev = &prev
		}
	}
}

// packed is an object's JSON, deflated with that of a similar object as the dictionary.
type packed struct {
	dictionary, data []byte
	sharers          int // of the dictionary
}

// packer shares one compressor among all resources, as its tables take 800 kB.
type packer struct {
	w   *flate.Writer
	out bytes.Buffer
}

func (p *packer) packAll(states map[uint64]Object) map[uint64]Source {
	sources := make(map[uint64]Source, len(states))
	var dictionary []byte
	for rv, o := range states {
		text, err := json.Marshal(o.Value())
		if err != nil {
			continue // it stays decoded, and its readers get the error
		}
		if dictionary == nil {
			dictionary = text
		}
		sources[rv] = &packed{dictionary, p.deflate(dictionary, text), len(states)}
	}
	return sources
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
func (p *packed) Size() int { return len(p.data) + len(p.dictionary)/p.sharers }

// Value implements Source.
func (p *packed) Value(k Key) (value map[string]any) {
	text, err := io.ReadAll(flate.NewReaderDict(bytes.NewReader(p.data), p.dictionary))
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	if err != nil {
		panic(fmt.Sprintf("cache: cannot unpack %v: %v", k, err)) // these bytes never left the process
	}
	return value
}
