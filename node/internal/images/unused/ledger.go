// Package unused decides which images a node may remove: it keeps the record of those that holon brought, finds what needs
// them, and puts the rest in order. It does no I/O and reads no clock.
package unused

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holon/runtime"
)

const (
	ledgerVersion = 1
	// SourcesMax bounds the places in registries that are remembered for one image. A pull gives two: a list and its entry.
	SourcesMax = 4
	refusedMax = 256
)

// ErrLater says that a later version wrote the ledger, so this one must not overwrite it.
var ErrLater = errors.New("a later version of holon wrote it")

// Ledger is what a node remembers of its images. An image that is not in it is the host's. The zero value is empty.
type Ledger struct {
	Version int `json:"version"`
	// Turn counts the uses. The order of removal goes by it, so that a wrong clock changes nothing.
	Turn   uint64           `json:"turn"`
	Images map[string]Entry `json:"images,omitempty"` // by ID
	// Refused are the images, by ID and with their names and digests, that a user removed although a workload names them.
	// This node keeps no spare copy of them.
	Refused map[string][]string `json:"refused,omitempty"`
}

// Entry is an image that holon brought.
type Entry struct {
	Names   []string `json:"names,omitempty"` // that holon gave it, in full
	Sources []string `json:"sources,omitempty"`
	Pulled  bool     `json:"pulled,omitempty"` // by this node, and not copied from another
	Turn    uint64   `json:"turn"`             // of its last use
	Used    int64    `json:"used,omitempty"`   // the same in seconds since 1970, for display
}

// Decode reads what Encode wrote. With an error it returns an empty ledger, by which nothing is removed.
func Decode(text []byte) (Ledger, error) {
	var l Ledger
	err := json.Unmarshal(text, &l)
	if l.Version > ledgerVersion {
		err = fmt.Errorf("%w: it has version %d", ErrLater, l.Version)
	}
	if err != nil {
		return Ledger{}, err
	}
	return l, nil
}

// Encode gives the form on disk.
func (l *Ledger) Encode() []byte {
	l.Version = ledgerVersion
	text, _ := json.Marshal(l) // plain data
	return text
}

// Bring records an image that was not on the node before.
func (l *Ledger) Bring(id string, now time.Time) {
	if l.Images == nil {
		l.Images = map[string]Entry{}
	}
	delete(l.Refused, id)
	l.Turn++
	e := l.Images[id]
	e.Turn, e.Used = l.Turn, now.Unix()
	l.Images[id] = e
}

// Name records that holon gave an image a name, which the image holder had before, if any. A name that was the host's stays
// the host's, and protects the image that has it now.
func (l *Ledger) Name(id, name, holder string) {
	name = FullName(name)
	ours := holder == "" || slices.Contains(l.Images[holder].Names, name) || slices.Contains(l.Images[id].Names, name)
	for other, e := range l.Images {
		e.Names = slices.DeleteFunc(slices.Clone(e.Names), func(n string) bool { return n == name })
		if other == id && ours && !strings.Contains(name, "@") {
			e.Names = append(e.Names, name)
		}
		l.Images[other] = e
	}
}

// AddSources records where a registry had an image. It skips what is not a repository with a digest, since peers send them.
func (l *Ledger) AddSources(id string, sources []string, pulled bool) {
	e, ours := l.Images[id]
	if !ours {
		return
	}
	sources = slices.DeleteFunc(slices.Clone(sources), func(s string) bool {
		name, err := runtime.ParseImageName(s)
		return err != nil || name.Full != s || !strings.Contains(s, "@") || slices.Contains(e.Sources, s)
	})
	e.Sources, e.Pulled = append(sources, e.Sources...), e.Pulled || pulled
	e.Sources = e.Sources[:min(len(e.Sources), SourcesMax)]
	l.Images[id] = e
}

// Touch makes the images that uses name the most recently used, in the order that they had, and reports whether there were any.
func (l *Ledger) Touch(uses Uses, now time.Time) (some bool) {
	older := func(a, b string) int {
		return cmp.Or(cmp.Compare(l.Images[a].Turn, l.Images[b].Turn), cmp.Compare(a, b))
	}
	for _, id := range slices.SortedFunc(maps.Keys(l.Images), older) {
		e := l.Images[id]
		image := runtime.Image{ID: id, Names: e.Names}
		for _, source := range e.Sources {
			_, digest, _ := strings.Cut(source, "@")
			image.Digests = append(image.Digests, digest)
		}
		if uses.Of(image).Need != NotNeeded {
			l.Turn++
			e.Turn, e.Used, some = l.Turn, now.Unix(), true
			l.Images[id] = e
		}
	}
	return some
}

// Prune forgets the images that a listing, begun at a turn, does not have: should one come back, the host has brought it.
func (l *Ledger) Prune(listed []runtime.Image, turn uint64) (some bool) {
	before := len(l.Images)
	maps.DeleteFunc(l.Images, func(id string, e Entry) bool {
		return e.Turn <= turn && !slices.ContainsFunc(listed, func(i runtime.Image) bool { return i.ID == id })
	})
	return len(l.Images) < before
}

// Refuse keeps spare copies of an image away.
func (l *Ledger) Refuse(id string, names []string) {
	if l.Refused == nil {
		l.Refused = map[string][]string{}
	}
	if len(l.Refused) < refusedMax {
		l.Refused[id] = names
	}
}

// Forgive ends the refusal of the images that no workload names any more.
func (l *Ledger) Forgive(uses Uses) (some bool) {
	before := len(l.Refused)
	maps.DeleteFunc(l.Refused, func(id string, names []string) bool {
		return uses.Of(runtime.Image{ID: id, Names: names, Digests: names}).Need < ByWorkload
	})
	return len(l.Refused) < before
}

// Note is what the ledger says of an image; nil if holon did not bring it.
func (l *Ledger) Note(i runtime.Image) *runtime.ImageNote {
	e, ours := l.Images[i.ID]
	if !ours {
		return nil
	}
	foreign := func(name string) bool {
		return !strings.Contains(name, "@") && !slices.Contains(e.Names, FullName(name))
	}
	return &runtime.ImageNote{Shared: slices.ContainsFunc(i.Names, foreign), Sources: e.Sources, LastUsed: time.Unix(e.Used, 0).UTC()}
}

// FullName is the one name for all spellings of an image's: see runtime.ImageName. What is no name stays as it is.
func FullName(ref string) string {
	name, err := runtime.ParseImageName(ref)
	if err != nil {
		return ref
	}
	return name.Full
}

// Repository is a name without its tag or digest.
func Repository(ref string) string {
	full := FullName(ref)
	if repo, _, pinned := strings.Cut(full, "@"); pinned {
		return repo
	}
	return full[:max(strings.LastIndexByte(full, ':'), 0)]
}
