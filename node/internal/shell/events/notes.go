package events

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
)

// Bounds of the Events that clients write on this node, beside those of the node itself: they
// last as long, and push out only each other.
const (
	notesMax      = 1000
	notesBytesMax = 1 << 20 // with the node's own below the limit of an answer
	noteBytesMax  = 32 << 10
)

// notes keeps the Events that clients have written on this node, the least recently written
// first.
type notes struct {
	mu    sync.Mutex
	kept  []note
	bytes int
	token atomic.Uint64 // names a write to whoever waits until it is shown
}

type note struct {
	at    core.Instant
	key   cache.Key
	by    string // who reports it
	size  int
	value map[string]any
}

// keep takes an Event in place of the one of that name. Where there is no room, whoever reports
// most loses what it wrote first: gone are those that go.
func (n *notes) keep(now core.Instant, key cache.Key, value map[string]any) (known bool, gone []cache.Key, err error) {
	text, err := json.Marshal(value)
	if err != nil {
		return false, nil, err
	}
	if len(text) > noteBytesMax {
		return false, nil, fmt.Errorf("%w: an Event can have at most %d bytes, and this one has %d; shorten its message or annotations",
			holonv1.ErrInvalid, noteBytesMax, len(text))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	known = n.drop(func(o *note) bool { return o.key == key })
	n.drop(func(o *note) bool {
		old := o.at < now-ringAgeMax
		if old {
			gone = append(gone, o.key)
		}
		return old
	})
	n.kept = append(n.kept, note{at: now, key: key, by: reporterOf(value), size: len(text), value: value})
	n.bytes += len(text)
	for len(n.kept) > notesMax || n.bytes > notesBytesMax {
		by, first := n.loudest(), true
		n.drop(func(o *note) bool {
			goes := first && o.by == by
			if goes {
				first, gone = false, append(gone, o.key)
			}
			return goes
		})
	}
	return known, gone, nil
}

// loudest is who takes most room.
func (n *notes) loudest() (by string) {
	sizes := map[string]int{}
	for i := range n.kept {
		o := &n.kept[i]
		if sizes[o.by] += o.size; sizes[o.by] > sizes[by] {
			by = o.by
		}
	}
	return by
}

func (n *notes) drop(goes func(*note) bool) (some bool) {
	before := len(n.kept)
	n.kept = slices.DeleteFunc(n.kept, func(o note) bool {
		if !goes(&o) {
			return false
		}
		n.bytes -= o.size
		return true
	})
	return len(n.kept) < before
}

func (n *notes) forget(key cache.Key) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.drop(func(o *note) bool { return o.key == key })
}

func reporterOf(event map[string]any) string {
	source, _ := event["source"].(map[string]any)
	return fmt.Sprint(source["component"], event["reportingComponent"])
}

// list gives the Events of a namespace (all if empty).
func (n *notes) list(now core.Instant, namespace string) (found []map[string]any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.kept {
		if o := &n.kept[i]; o.at >= now-ringAgeMax && (namespace == "" || o.key.Namespace == namespace) {
			found = append(found, o.value)
		}
	}
	return found
}
