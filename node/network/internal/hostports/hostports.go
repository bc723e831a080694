// Package hostports knows which ports the host's own programs use, and remembers which they have used. A Service must not get the
// clients of a database that is restarting, or that starts after holon.
package hostports

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
)

const (
	rememberedMax = 1024
	// firstEphemeral is where the kernel begins to give ports to sockets that ask for none. Most of those are gone in a moment.
	firstEphemeral = 32768
)

// Port is one of the host, on whichever address.
type Port struct {
	Number uint16
	UDP    bool
}

func (p Port) String() string {
	if p.UDP {
		return fmt.Sprint(p.Number, "/udp")
	}
	return fmt.Sprint(p.Number, "/tcp")
}

// use is a port, and the name of the program that has it.
type use struct {
	Port
	by string
}

// Watch may be used by many at once.
type Watch struct {
	file string

	looking sync.Mutex
	owners  map[socket]*owner // of the last look; nil: not searched for yet
	unsaved []use

	mu   sync.Mutex
	why  map[Port]string
	lost error
}

// New remembers in a file, from which the host's owner may delete lines.
func New(file string) *Watch { return &Watch{file: file} }

// Why says in words why a port is the host's, and what to do about it; empty: it is free, as of the last Look.
func (w *Watch) Why(p Port) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.why[p] == "" && w.lost != nil {
		return fmt.Sprintf("holon cannot tell whether the host uses that port (%v)", w.lost)
	}
	return w.why[p]
}

// Look reads the host's sockets and the file, and reports whether Why may now say something else.
// What cannot be saved is kept in memory, and tried again.
func (w *Watch) Look() (changed bool, unsaved error) {
	w.looking.Lock()
	defer w.looking.Unlock()
	text, lost := os.ReadFile(w.file)
	if errors.Is(lost, fs.ErrNotExist) {
		lost = nil
	}
	saved := decode(text)
	now, lasting, err := w.survey()
	lost = errors.Join(lost, err)
	all := remember(saved, slices.Concat(w.unsaved, lasting))
	if w.unsaved = added(saved, all); len(w.unsaved) > 0 && lost == nil {
		if unsaved = save(w.file, encode(all)); unsaved == nil {
			w.unsaved = nil
		}
	}

	why := map[Port]string{}
	for _, u := range all {
		why[u.Port] = fmt.Sprintf("%s has used that port; if that is over, delete its line from %s", u.by, w.file)
	}
	for _, u := range now {
		why[u.Port] = u.by + " uses that port; give the Service another one, or a floating address with 'holon address add'"
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	changed = !maps.Equal(why, w.why) || (lost == nil) != (w.lost == nil)
	w.why, w.lost = why, lost
	return changed, unsaved
}

// survey lists the ports that are in use now, and those of them that are worth remembering.
func (w *Watch) survey() (now, lasting []use, err error) {
	sockets, err := listening()
	if err != nil {
		return nil, nil, err
	}
	before, first := w.owners, w.owners == nil
	w.owners = make(map[socket]*owner, len(sockets))
	var unknown []socket
	for _, s := range sockets {
		o, again := before[s]
		// A resolver's socket looks like a server's, but is gone by the next look.
		if w.owners[s] = o; o == nil && (again || first || !s.UDP || s.Number < firstEphemeral) {
			unknown = append(unknown, s)
		}
	}
	maps.Copy(w.owners, ownersOf(unknown))
	for _, s := range sockets {
		o := w.owners[s]
		if o == nil || o.kind == networkProcess {
			continue
		}
		now = append(now, use{s.Port, o.name})
		if _, again := before[s]; o.kind == hostProgram && (again || s.Number < firstEphemeral) {
			lasting = append(lasting, use{s.Port, o.name})
		}
	}
	return now, lasting, nil
}

// remember adds ports at the end. When there are too many, the oldest go, and those that the kernel gives out at random first.
func remember(known, seen []use) []use {
	all := slices.Concat(known, added(known, seen))
	for len(all) > rememberedMax {
		oldest := max(0, slices.IndexFunc(all, func(u use) bool { return u.Number >= firstEphemeral }))
		all = slices.Delete(all, oldest, oldest+1)
	}
	return all
}

// added lists the ports that are seen and not known, each once.
func added(known, seen []use) (fresh []use) {
	has := make(map[Port]bool, len(known))
	for _, u := range known {
		has[u.Port] = true
	}
	for _, u := range seen {
		if !has[u.Port] {
			has[u.Port], fresh = true, append(fresh, u)
		}
	}
	return fresh
}
