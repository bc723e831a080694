package testnet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	nodedisk "holon/node/disk"
	"holon/node/disk/mirror"
	"holon/runtime"
)

// engine is the disk process of one node: package mirror on images of blocks, with the pods' writes. It outlives the daemon.
type engine struct {
	n      *Node
	images map[string]*blockImage
	served map[string]*attached // what a power cut ends
	on     bool
	killed bool             // its process is about to be started again
	orders []nodedisk.Order // the newest that the daemon has for it
	told   *nodedisk.Report
	// decided are the core's newest orders, which may still wait for its disk.
	decided []nodedisk.Order

	trap   int    // after so many changes of images, spring is called; 0: never
	spring func() // a fault
}

// attached is one volume in an engine.
type attached struct {
	order nodedisk.Order
	place mirror.Place
	heard time.Duration // from a primary
	in    *stream

	log     mirror.Log
	primary *mirror.Primary // nil: it does not lead, or its process is down
	term    *term           // nil: it does not lead
	out     map[string]*stream
	mount   nodedisk.Mount
	write   *blockWrite // that is not answered yet
	flush   *flush      // likewise
}

type flush struct {
	position uint64 // 0: it is not in the log yet
	writes   int
}

type cell struct{ value uint64 }

func (c *cell) Load() uint64   { return c.value }
func (c *cell) Store(v uint64) { c.value = v }

// sprung unwinds an engine from the middle of a change.
type sprung struct{}

func (e *engine) options() mirror.Options {
	return mirror.Options{Block: blockBytes, Piece: pieceBlocks * blockBytes, Regions: regionsMax, Ablate: e.n.w.cfg.Bug.ablatesStream()}
}

func (e *engine) newImage(volume string, size int64, complete bool) {
	blocks := make([]uint64, simSize(size)/blockBytes)
	image := &blockImage{label: nodedisk.Label{ID: e.newID(), Size: simSize(size), Inconsistent: !complete}, durable: blocks, blocks: slices.Clone(blocks)}
	image.before = func() {
		if e.trap--; e.trap == 0 {
			panic(sprung{})
		}
	}
	e.images[volume] = image
}

func (e *engine) newID() string { return fmt.Sprintf("%08x", e.n.w.engines.rng.Uint32()) }

// do runs something in the engine, then all that follows from it, and reports to the daemon.
func (e *engine) do(first func()) {
	defer func() {
		switch r := recover(); r {
		case nil:
		case sprung{}:
			e.spring()
		default:
			panic(r)
		}
	}()
	if !e.on || e.killed {
		return
	}
	first()
	for _, volume := range slices.Sorted(maps.Keys(e.served)) {
		e.serve(volume, e.served[volume])
	}
	e.report()
}

func (e *engine) obey(orders []nodedisk.Order) {
	for _, o := range orders {
		s := e.served[o.Volume]
		if s == nil {
			s = &attached{place: mirror.Place{Term: &cell{}, Applied: &cell{}}, out: map[string]*stream{}}
			e.served[o.Volume] = s
		}
		if s.order = o; s.primary != nil && o.Role == nodedisk.Primary {
			s.primary.Obey(o, e.n.w.now)
		}
	}
}

// serve brings a volume nearer to its order.
func (e *engine) serve(volume string, s *attached) {
	o, image, w := &s.order, e.images[volume], e.n.w
	if image == nil && o.Role == nodedisk.Copy && e.n.host.MakeVolume(w.now, volume) == nil {
		e.newImage(volume, o.Size, false)
	}
	if o.Role != nodedisk.Copy {
		s.in.hangUp()
	}
	if s.term != nil && (o.Role != nodedisk.Primary || image.label.Failed != "") {
		s.endTerm()
	}
	if s.mount == nodedisk.Unmounting && s.term == nil && !e.written(volume) {
		s.mount = nodedisk.Unmounted
	}
	if image != nil && image.label.Failed != "" && o.Revive != nil && s.mount == nodedisk.Unmounted && image.passes != 0 && w.now >= image.passes {
		e.revive(volume, s, image)
	}
	if image != nil && o.Role == nodedisk.Primary && s.term == nil && s.mount == nodedisk.Unmounted && o.Term > image.label.Term {
		s.log = mirror.Log{Ring: make([]byte, ringBytes), Head: &cell{}, Tail: &cell{}, Flushed: &cell{}}
		p, err := mirror.Promote(e.options(), image, s.log, o.Term, w.now)
		if err != nil {
			return
		}
		s.primary, s.term = p, w.engines.chronicle(volume).begin(e.n, o.Term, image)
		p.Obey(*o, w.now)
		w.Counts.Terms++
	}
	if s.term != nil {
		e.lead(volume, s, image)
	}
}

// revive loses what a power cut would, since the kernel may have dropped any write that was not synced.
func (e *engine) revive(volume string, s *attached, image *blockImage) {
	es := e.n.w.engines
	e.n.w.did("the image of %s on %s is revived", volume, e.n.name)
	s.in.hangUp()
	s.place.Term.Store(0)
	image.powerCut(es.rng)
	if image.broken, image.passes, image.label.Failed, image.label.Activity = 0, 0, "", ""; s.order.Revive.Anew {
		image.label.ID = e.newID()
	}
	es.chronicle(volume).judge(e.n, image)
}

func (s *attached) endTerm() {
	for _, node := range slices.Sorted(maps.Keys(s.out)) {
		s.out[node].close()
	}
	if s.primary, s.term, s.write, s.flush = nil, nil, nil, nil; s.mount != nodedisk.Unmounted {
		s.mount = nodedisk.Unmounting
	}
}

func (e *engine) lead(volume string, s *attached, image *blockImage) {
	w, p := e.n.w, s.primary
	p.Tick(w.now)
	if _, err := p.Checkpoint(); err != nil {
		return
	}
	if s.write != nil {
		err := p.Write(binary.BigEndian.AppendUint64(nil, s.write.number), int64(s.write.block*blockBytes))
		if !errors.Is(err, mirror.ErrFull) {
			s.write = nil
		}
	}
	if f := s.flush; f != nil && f.position == 0 && s.write == nil {
		if position, err := p.Flush(); err == nil {
			f.writes, s.term.flushes = len(s.term.writes), append(s.term.flushes, len(s.term.writes))
			if image.Sync() != nil {
				return
			}
			f.position = position
		}
	}
	if f := s.flush; f != nil && f.position != 0 && p.Confirmed(f.position) {
		s.flush = nil
		w.engines.acknowledge(e.n, volume, s, f.writes)
	}
	_ = p.Grow(simSize(s.order.Size)) // it is tried again
	switch {
	case s.order.Mount && s.mount == nodedisk.Unmounted:
		s.mount, s.flush = nodedisk.Mounting, &flush{}
	case !s.order.Mount && s.mount == nodedisk.Mounted && s.flush == nil && !e.written(volume):
		s.mount, s.flush = nodedisk.Unmounting, &flush{}
	case s.flush == nil && s.mount == nodedisk.Mounting:
		s.mount = nodedisk.Mounted
	case s.flush == nil && s.mount == nodedisk.Unmounting:
		s.mount = nodedisk.Unmounted
	}
	for _, peer := range s.order.Peers {
		if s.out[peer.Node] == nil && peer.Address != "" {
			w.engines.dial(e, volume, s, peer)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.out)) {
		s.out[node].pump()
	}
}

// written reports whether a pod runs with a volume.
func (e *engine) written(volume string) bool {
	return slices.ContainsFunc(e.n.host.Statuses(e.n.w.now), func(p runtime.Status) bool { return alive(&p) && runtime.InUse(volume, []runtime.Status{p}) })
}

// work is what the pods do: they write, and now and then flush.
func (e *engine) work() {
	rng := e.n.w.engines.rng
	for _, volume := range slices.Sorted(maps.Keys(e.served)) {
		s := e.served[volume]
		switch {
		case s.mount != nodedisk.Mounted || s.write != nil || e.n.w.engines.resting || !e.written(volume):
		case s.flush == nil && rng.IntN(3) == 0:
			s.flush = &flush{}
		case s.flush == nil || s.flush.position != 0:
			s.write = &blockWrite{rng.IntN(len(e.images[volume].blocks)), numberOf(s.term)}
			s.term.writes = append(s.term.writes, *s.write)
		}
	}
}

func (e *engine) describe() nodedisk.Report {
	r := nodedisk.Report{Address: string(e.n.peer), Free: 1 << 40}
	for _, volume := range slices.Sorted(maps.Keys(e.images)) {
		st := nodedisk.State{Volume: volume, Label: e.images[volume].label}
		st.Size, st.Activity = st.Size*(blockStands/blockBytes), ""
		if s := e.served[volume]; s != nil {
			st.Serial, st.Mount, st.Leads = s.order.Serial, s.mount, s.term != nil
			if st.Follows = s.heard != 0 && e.n.w.now < s.heard+mirror.FollowsFor; !st.Follows && s.place.Term.Load() == st.Term {
				st.Position = s.place.Applied.Load()
			}
			if st.Leads {
				s.primary.Describe(&st)
			}
		}
		for i := range st.Copies { // or every write would be reported
			st.Copies[i].Lag, st.Copies[i].Percent = min(st.Copies[i].Lag, 1), 0
		}
		r.Volumes = append(r.Volumes, st)
	}
	return r
}

// report takes a moment, so the daemon always knows a state that is past.
func (e *engine) report() {
	n, r := e.n, e.describe()
	if !n.up || e.told != nil && reflect.DeepEqual(r, *e.told) {
		return
	}
	boot := n.boot
	e.told = &r
	n.w.after(n.w.engines.lag, func() { n.guarded(boot, func() { n.step(core.DisksReported{Report: r}) }) })
}

// kill ends the process. Its holder keeps the mounts and the shared memory, and starts another one.
func (e *engine) kill() {
	if !e.on || e.killed {
		return
	}
	w := e.n.w
	w.did("kill the disk process of %s", e.n.name)
	w.Counts.EngineKills++
	w.after(time.Duration(w.engines.rng.Int64N(int64(300*time.Millisecond))), e.stop())
}

// stop leaves the volumes without a process until resume is called.
func (e *engine) stop() (resume func()) {
	if !e.on || e.killed {
		return func() {}
	}
	e.disconnect()
	e.killed = true
	w, cuts := e.n.w, e.n.powerCuts
	return func() {
		if e.n.powerCuts != cuts {
			return
		}
		e.killed = false
		for _, volume := range slices.Sorted(maps.Keys(e.served)) {
			if s := e.served[volume]; s.term != nil {
				s.primary = mirror.Resume(e.options(), e.images[volume], s.log, s.order, w.now)
			}
			if f := e.served[volume].flush; f != nil && e.served[volume].write == nil {
				f.position = 0
			}
		}
		e.do(func() {})
	}
}

func (e *engine) disconnect() {
	for _, volume := range slices.Sorted(maps.Keys(e.served)) {
		s := e.served[volume]
		s.in.hangUp()
		for _, node := range slices.Sorted(maps.Keys(s.out)) {
			s.out[node].close()
		}
	}
}

func (e *engine) powerCut() {
	for _, s := range e.served { // nobody is told
		s.in.vanish(true)
		for _, out := range s.out {
			out.vanish(false)
		}
	}
	e.on, e.killed, e.served = false, false, map[string]*attached{}
	for _, volume := range slices.Sorted(maps.Keys(e.images)) {
		e.images[volume].powerCut(e.n.w.engines.rng)
		e.n.w.engines.chronicle(volume).judge(e.n, e.images[volume])
	}
}

// carryOut does the engine's part of an order to the runtime, before the host does its own.
func (e *engine) carryOut(o *core.Order) error {
	if o.Spec != nil && o.Kind != core.Update {
		for _, volume := range runtime.ClaimsOf(o.Spec.Volumes) {
			if s := e.served[volume]; state.Replicated(volume) && (s == nil || s.mount != nodedisk.Mounted) {
				return errors.New("the volume's directory is missing")
			}
		}
	}
	image, s, w := e.images[o.Volume], e.served[o.Volume], e.n.w
	switch {
	case !state.Replicated(o.Volume):
		return nil
	case o.Kind != core.Discard && o.Kind != core.Rename || image == nil:
	case e.killed || s != nil && s.mount != nodedisk.Unmounted || o.Kind == core.Rename && !image.label.Usable():
		return errors.New("the image is in use, or not complete")
	case runtime.InUse(o.Volume, e.n.host.Statuses(w.now)):
		return errors.New("a pod has the volume")
	default:
		if s != nil {
			s.in.hangUp()
			s.endTerm()
		}
		if o.Kind == core.Discard {
			w.engines.auditDiscard(e.n, o.Volume)
		} else {
			w.engines.fork(e, o.Volume, o.NewName)
		}
		delete(e.images, o.Volume)
		delete(e.served, o.Volume)
	}
	w.after(0, func() { e.do(func() {}) })
	return nil
}
