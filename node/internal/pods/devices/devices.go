// Package devices finds what a host can give to pods: the well-known files of /dev, the devices of CDI specs, and what
// its administrator declares. It only reads directories and never opens a device.
package devices

import (
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// lingerFor is how long a device that has vanished still counts. A Z-Wave stick drops off the bus for a moment whenever
// its program resets it, which that does at each start.
const lingerFor = 4 * time.Second

// Finder looks at one host. It is for one goroutine.
type Finder struct {
	root     string // stands for / in tests; empty: / itself
	declared []Declared
	log      *slog.Logger

	specs   map[string]cdiFile
	last    []core.Device
	missing map[string]time.Time // by first name: since when
	crowded bool                 // there were too many, and that was logged
}

// NewFinder returns a Finder for the host whose / is root.
func NewFinder(root string, declared []Declared, log *slog.Logger) *Finder {
	if resolved, err := filepath.EvalSymlinks(root); root != "" && err == nil {
		root = resolved
	}
	return &Finder{root: root, declared: declared, log: log}
}

// Find lists the devices that a runtime could give to pods now, in an order that stays the same.
func (f *Finder) Find(info *runtime.Info, now time.Time) []core.Device {
	s := scan{root: f.root, byPath: map[string]*core.Device{}}
	s.wellKnown()
	if info.Name != "process" {
		s.cdi(f.readSpecs())
	}
	for _, d := range f.declared {
		s.declare(d)
	}
	found := f.withLingering(s.result(), now)
	if len(found) > state.DevicesMax {
		if !f.crowded {
			f.log.Warn("this node has more devices than it can offer; declare those that pods need with --device", "found", len(found), "most", state.DevicesMax)
		}
		f.crowded, found = true, found[:state.DevicesMax]
	}
	f.last = found
	return found
}

// withLingering adds the devices that have only just vanished, unless another one has taken their files.
func (f *Finder) withLingering(found []core.Device, now time.Time) []core.Device {
	missing := map[string]time.Time{}
	for at, old := range f.last {
		if slices.ContainsFunc(found, func(d core.Device) bool { return d.Names[0] == old.Names[0] || sameFiles(&d, &old) }) {
			continue
		}
		since, known := f.missing[old.Names[0]]
		if !known {
			since = now
		}
		if now.Sub(since) < lingerFor {
			missing[old.Names[0]] = since
			found = slices.Insert(found, min(at, len(found)), old)
		}
	}
	f.missing = missing
	return found
}

func sameFiles(a, b *core.Device) bool {
	return a.Stamp != "" && b.Stamp != "" && a.Files[0].Path == b.Files[0].Path
}
