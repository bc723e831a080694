package cache

import (
	"sync"

	"holon/crdt/state"
)

// frames are what a change is on the wire, kept until the last watcher has taken it: a
// thousand watchers cost one encoding of each look.
type frames struct {
	mu   sync.Mutex
	made []frame // rarely more than one
}

type frame struct {
	form any
	data []byte
}

// Frame is a change in one form: encoded, if nobody did before. Two who ask for the same
// form, which is any value that can be compared, get the same bytes.
func (c *Change) Frame(form any, encode func() ([]byte, error)) ([]byte, error) {
	f := c.frames
	if f == nil {
		return encode()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, made := range f.made {
		if made.form == form {
			return made.data, nil
		}
	}
	data, err := encode()
	if err != nil {
		return nil, err
	}
	f.made = append(f.made, frame{form, data})
	return data, nil
}

// once is a Source that is made at most once, for readers who come at the same time.
type once struct {
	Source
	made  sync.Once
	value map[string]any
}

// Value implements Source.
func (o *once) Value(k Key) map[string]any {
	o.made.Do(func() { o.value = o.Source.Value(k) })
	return o.value
}

// Flat implements Encoded.
func (o *once) Flat() (state.Flat, bool) { return flatOf(o.Source) }

// shared is a change as it is handed to several watchers.
func (c Change) shared() *Change {
	c.frames = &frames{}
	if c.Object.Source != nil {
		c.Object.Source = &once{Source: c.Object.Source}
	}
	if c.Prev != nil && c.Prev.Source != nil {
		prev := *c.Prev
		prev.Source = &once{Source: prev.Source}
		c.Prev = &prev
	}
	return &c
}
