package agent

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/disk"
	"holon/node/disk/agent/internal/holder"
	"holon/node/disk/agent/internal/volume"
	"holon/node/internal/lib/pulse"
	"holon/runtime"
)

// server is the disk process. Nothing is closed when it ends, since it has to bear a kill anyway.
type server struct {
	dirs    Dirs
	version string
	holder  *holder.Holder
	saved   atomic.Pointer[saved]
	streams streams
	news    chan struct{}

	mu      sync.Mutex // only the goroutine that carries out requests changes volumes
	volumes map[string]*volume.Volume
	states  map[string]disk.State
}

func newServer(d Dirs, version string, h *holder.Holder) (*server, error) {
	s := &server{dirs: d, version: version, holder: h, news: make(chan struct{}, 1), volumes: map[string]*volume.Volume{}, states: map[string]disk.State{}}
	last, err := loadSaved(d)
	if err != nil {
		return nil, fmt.Errorf("read the orders in %s: %w", d.Run, err)
	}
	if err := d.images().RemoveDrafts(volume.DraftPrefix); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	if s.saved.Store(&last); last.Setup == nil {
		return s, nil
	}
	return s, s.obey(last)
}

// obey puts orders in force. They are saved first, since a volume repeats an order's Serial as soon as it has it.
func (s *server) obey(next saved) (err error) {
	names, err := s.dirs.Volumes()
	if err != nil {
		return err
	}
	if next.Port, err = s.streams.listen(next.Setup, next.Port, s.serveStream); err != nil {
		return err
	}
	next = next.with(nil)
	for _, name := range slices.Sorted(maps.Keys(next.Orders)) {
		switch {
		case slices.Contains(names, name):
		case next.Orders[name].Role == disk.Copy && len(names) < disk.VolumesMax, s.holder.Inherited(name) != nil:
			names = append(names, name)
		default:
			delete(next.Orders, name)
		}
	}
	if err := next.save(s.dirs); err != nil {
		return err
	}
	s.saved.Store(&next)
	if err := s.holder.Follow(holder.Command{Program: next.Setup.Program, Verb: Verb, Arg: s.dirs.Data}); err != nil {
		return err
	}
	for name, v := range s.volumes {
		if v.Obey(next.order(name)); !slices.Contains(names, name) && s.close(name) == nil && s.dirs.Has(name) {
			names = append(names, name) // it has just been created
		}
	}
	for _, name := range names {
		if s.volumes[name] == nil {
			err = errors.Join(err, s.open(name, next.order(name)))
		}
	}
	return err
}

func (s *server) open(name string, o disk.Order) error {
	v, err := volume.Open(volume.Config{
		Name: name, Images: s.dirs.images(), Point: s.dirs.point(name), Run: s.dirs.runOf(name), Verb: Verb,
		Holder: s.holder, Dial: s.streams.dial, Report: s.note,
	}, o)
	if err != nil {
		return fmt.Errorf("volume %s: %w", name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.volumes[name] = v
	return nil
}

// close fails if a volume is mounted.
func (s *server) close(name string) error {
	if v := s.volumes[name]; v != nil {
		if err := v.Close(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.volumes, name)
	delete(s.states, name)
	if !s.dirs.Has(name) {
		os.RemoveAll(s.dirs.runOf(name))
	}
	return nil
}

func (s *server) note(state disk.State) {
	s.mu.Lock()
	s.states[state.Volume] = state
	s.mu.Unlock()
	select {
	case s.news <- struct{}{}:
	default:
	}
}

func (s *server) answer() Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	byName := func(a, b disk.State) int { return cmp.Compare(a.Volume, b.Volume) }
	return Answer{Version: s.version, Port: s.saved.Load().Port, Volumes: slices.SortedFunc(maps.Values(s.states), byName), Pulse: true}
}

func (s *server) waited() (longest time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.volumes {
		longest = max(longest, v.Waited())
	}
	return longest.Truncate(time.Second)
}

var errRestart = errors.New("restarting for another version")

// control serves one connection at a time. It returns when this process is to be replaced.
func (s *server) control(l net.Listener) error {
	conns, failed := make(chan net.Conn), make(chan error, 1)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				failed <- err
				return
			}
			conns <- conn
		}
	}()
	var current net.Conn
	var serving sync.WaitGroup
	for {
		select {
		case err := <-failed:
			return err
		case conn := <-conns:
			if current != nil {
				current.Close()
			}
			serving.Wait()
			current = conn
			serving.Go(func() {
				if err := s.serve(conn); errors.Is(err, errRestart) {
					failed <- err
				} else if err != nil {
					fmt.Fprintln(os.Stderr, err)
				}
			})
		}
	}
}

// serve sends no Answer during a Request or after one that has failed, since volumes may be missing then.
func (s *server) serve(conn net.Conn) error {
	requests, done := make(chan Request), make(chan struct{})
	var reading sync.WaitGroup
	defer reading.Wait()
	defer close(done)
	defer pulse.Beat(conn)()
	reading.Go(func() {
		defer close(requests)
		for in := json.NewDecoder(conn); ; {
			var r Request
			if in.Decode(&r) != nil {
				return
			}
			select {
			case requests <- r:
			case <-done:
				return
			}
		}
	})
	look := time.NewTicker(pulse.Every)
	defer look.Stop()
	var news chan struct{} // nil before the first request, like looks
	var looks <-chan time.Time
	var waited time.Duration
	for out := json.NewEncoder(conn); ; news, looks = s.news, look.C {
		var changed *Outcome
		select {
		case <-news:
		case <-looks:
			if s.waited() == waited {
				continue
			}
		case r, open := <-requests:
			var err error
			if !open {
				return nil
			} else if changed, err = s.carryOut(&r); err != nil {
				return err
			}
		}
		a := s.answer()
		waited = s.waited()
		a.Changed, a.Waited = changed, waited
		if out.Encode(a) != nil {
			return nil
		}
	}
}

func (s *server) carryOut(r *Request) (changed *Outcome, err error) {
	for _, o := range r.Orders {
		if err := runtime.CheckClaim(o.Volume); err != nil {
			return nil, err
		}
	}
	next := s.saved.Load().with(r.Orders)
	if next.Setup = cmp.Or(r.Setup, next.Setup); next.Setup == nil {
		return nil, errors.New("a request has come before any setup")
	}
	for name, o := range next.Orders {
		o.Mount = o.Mount && !r.Unmount
		next.Orders[name] = o
	}
	if err := s.obey(next); err != nil {
		return nil, err
	}
	if r.Change != nil {
		next = s.saved.Load().with(nil)
		if changed = outcomeOf(s.change(*r.Change)); changed.Err() == nil {
			delete(next.Orders, r.Change.From)
		}
		err = s.obey(next)
	}
	if err == nil && r.Restart {
		err = errRestart
	}
	return changed, err
}

// change leaves it to obey to open what is there afterwards.
func (s *server) change(c Change) error {
	images, source := s.dirs.images(), cmp.Or(c.Draft, c.From)
	for _, name := range []string{c.From, c.To} {
		if err := runtime.CheckClaim(name); name != "" && err != nil {
			return err
		}
	}
	switch {
	case source == "":
		return errors.New("the change names no image")
	case c.To != "" && !images.Has(source) && images.Has(c.To): // a predecessor has done it
		return nil
	case c.To != "" && (images.Has(c.To) || s.volumes[c.To] != nil):
		return os.ErrExist
	case c.Draft != "" && len(s.volumes) >= disk.VolumesMax:
		return fmt.Errorf("this node has %d images of replicated volumes, which is the limit", disk.VolumesMax)
	case c.Draft != "":
		return images.Adopt(c.Draft, c.To)
	}
	err := s.close(c.From)
	if err == nil && c.To == "" {
		err = images.Remove(c.From)
	} else if err == nil {
		err = images.Rename(c.From, c.To)
	}
	if err == nil {
		os.RemoveAll(s.dirs.runOf(c.From))
	}
	return err
}
