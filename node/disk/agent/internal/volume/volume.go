// Package volume makes one volume of a node what its order says: it opens or creates the image, takes a stream or sends one, and
// mounts. Each volume has a goroutine of its own, so that a disk or a copy that hangs holds up no other.
package volume

import (
	"cmp"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"holon/node/disk"
	"holon/node/disk/agent/internal/ext4"
	"holon/node/disk/agent/internal/holder"
	"holon/node/disk/agent/internal/image"
	"holon/node/disk/agent/internal/shm"
	"holon/node/disk/agent/internal/stream"
	"holon/node/disk/mirror"
)

// DraftPrefix begins the name of a copy's image while it is created.
const DraftPrefix = ".copy-"

// lookPause bounds how often a volume is looked at while answers keep coming.
const lookPause = 5 * time.Millisecond

// Config is what a volume needs of its process.
type Config struct {
	Name   string
	Images image.Store
	Point  string // where it is mounted; a path without links
	Run    string // its own directory on a tmpfs
	Verb   string // with which this program is to call Help
	Holder *holder.Holder
	Dial   stream.Dial
	// Report is told each new state, and must not block.
	Report func(disk.State)
}

func (c *Config) path(name string) string { return filepath.Join(c.Run, name) }

// Volume is safe for concurrent use.
type Volume struct {
	cfg      Config
	order    atomic.Pointer[disk.Order]
	receiver atomic.Pointer[stream.Receiver] // nil while there is no image
	opened   atomic.Pointer[image.Image]     // the last one
	changed  chan struct{}
	closing  chan chan error

	// The rest belongs to run.
	cells  cells
	image  *image.Image
	ring   shm.Memory
	sender *stream.Sender // nil: it does not lead
	mount  *mount
	obeyed *disk.Order

	failed   *failure // set in place of image
	relapses relapses
	// damage keeps a term from being mounted. Another try would only check the whole file system again.
	damage string

	opening, promoting, growing, mounting attempts
	reports                               reports
}

// Open goes on from where an earlier process has left a volume under an order, and has reported it when it returns.
func Open(cfg Config, o disk.Order) (*Volume, error) {
	if err := os.MkdirAll(cfg.Run, 0o700); err != nil {
		return nil, err
	}
	memory, err := shm.Map(cfg.path(cellsName), cellsBytes)
	if err != nil {
		return nil, err
	}
	v := &Volume{cfg: cfg, cells: cells{memory}, changed: make(chan struct{}, 1), closing: make(chan chan error)}
	v.order.Store(&o)
	v.opening.try(func() error { return v.openImage(&o) })
	if err := v.resume(&o); err != nil {
		return nil, err
	}
	go v.run(v.step())
	return v, nil
}

func (v *Volume) openImage(o *disk.Order) (err error) {
	store, name := v.cfg.Images, v.cfg.Name
	if !store.Has(name) {
		if o.Role != disk.Copy {
			return errors.New("its image is missing")
		}
		draft, err := store.Draft(DraftPrefix, name, o.Size, nil)
		if err != nil {
			return err
		}
		if err := store.Adopt(draft, name); err != nil {
			return errors.Join(err, store.Remove(draft), store.Sweep())
		}
	}
	if v.image, err = store.Open(name, v.cfg.path(failedName)); err != nil {
		return err
	}
	v.opened.Store(v.image)
	v.cells.tieTo(v.image.Label().ID)
	v.receiver.Store(stream.NewReceiver(v.image, v.cells.place(), v.changed))
	return nil
}

// resume takes up the stream and the mount of a predecessor. If its connection is lost, so are requests that it had begun, and with
// them the term.
func (v *Volume) resume(o *disk.Order) (err error) {
	conn := v.cfg.Holder.Inherited(v.cfg.Name)
	if conn != nil && disk.Mount(v.cells.Cell(mountCell).Load()) == disk.Unmounted {
		v.cfg.Holder.Release(v.cfg.Name)
		conn = nil
	}
	lost := false
	if conn == nil {
		source, err := ext4.Source(v.cfg.Point)
		if err != nil {
			return err
		}
		lost = source != "" || disk.Mount(v.cells.Cell(mountCell).Load()) != disk.Unmounted
	}
	if lost || !v.leads(o) {
		v.endStream()
	} else {
		if v.ring, err = shm.Map(v.cfg.path(ringName), ringBytes); err != nil {
			return err
		}
		v.send(mirror.Resume(mirror.Real, v.image, v.cells.log(v.ring), *o, stream.Now()), o)
	}
	if lost || conn != nil {
		return v.adoptMount(conn)
	}
	return nil
}

// leads reports whether the stream that an order asks for is alive.
func (v *Volume) leads(o *disk.Order) bool {
	if v.image == nil || o.Role != disk.Primary {
		return false
	}
	label := v.image.Label()
	return label.Usable() && o.Term != 0 && o.Term == label.Term && o.Term == v.cells.Cell(leadsCell).Load()
}

// Obey takes an order that a successor would get, too.
func (v *Volume) Obey(o disk.Order) {
	v.order.Store(&o)
	poke(v.changed)
}

// Serve takes a connection of a peer that has proven a key.
func (v *Volume) Serve(conn net.Conn, key [32]byte) {
	if r := v.receiver.Load(); r != nil {
		r.Serve(conn, key)
	} else {
		stream.Refuse(conn)
	}
}

// Waited is how long the volume has been waiting for its disk.
func (v *Volume) Waited() time.Duration {
	if m := v.opened.Load(); m != nil {
		return m.Waited()
	}
	return 0
}

// ErrMounted refuses what only an unmounted volume allows.
var ErrMounted = errors.New("it is still mounted; stop its pods first")

// Close lets go of the image, and ends its stream. It fails with ErrMounted, and else must not be called again.
func (v *Volume) Close() error {
	answer := make(chan error)
	v.closing <- answer
	return <-answer
}

func (v *Volume) run(wait time.Duration) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case <-v.changed:
			time.Sleep(lookPause)
		case <-timer.C:
		case answer := <-v.closing:
			if v.step(); v.mount == nil {
				v.close()
				answer <- nil
				return
			}
			answer <- ErrMounted
		}
		timer.Reset(v.step())
	}
}

func (v *Volume) close() {
	v.endStream()
	if v.image != nil {
		v.receiver.Load().Obey("", nil)
		v.image.Close()
	}
	v.cells.Close()
}

// step does what is due, reports, and says when to look again at the latest.
func (v *Volume) step() time.Duration {
	o := v.order.Load()
	if v.failed != nil && o.Revive != nil {
		v.revive(o.Revive)
	}
	if v.image == nil && v.failed == nil {
		v.opening.try(func() error { return v.openImage(o) })
	}
	if m := v.mount; m != nil && closed(m.done) {
		v.mount = nil
		if v.mounting.note(m.failure); strings.HasPrefix(v.mounting.problem, ext4.ErrDamaged.Error()) { // a helper's error is only text
			v.damage = v.mounting.problem
		}
	}
	if v.sender != nil && !v.leads(o) {
		v.endStream()
	}
	if v.sender == nil || !o.Mount {
		v.damage = ""
	}
	if v.image != nil && v.image.Label().Failed != "" && v.sender == nil && v.mount == nil {
		v.putAway()
	}
	if v.image != nil && o.Role != disk.Idle {
		v.image.Reserve()
	}
	if v.mount != nil && (v.sender == nil || !o.Mount) {
		v.mount.release()
	}
	if r := v.receiver.Load(); r != nil && o != v.obeyed && o.Role == disk.Copy {
		r.Obey(o.Seat, o.Peers)
	} else if r != nil && o != v.obeyed {
		r.Obey("", nil)
	}
	if v.image != nil && o.Role == disk.Primary {
		v.lead(o)
	} else {
		v.promoting, v.growing, v.mounting = attempts{}, attempts{}, attempts{}
	}
	if v.image != nil {
		v.obeyed = o
	}
	return v.report(o)
}

func (v *Volume) lead(o *disk.Order) {
	if v.sender == nil && v.mount == nil && o.Term > v.image.Label().Term {
		v.promoting.try(func() error { return v.promote(o) })
	}
	if v.sender == nil {
		return
	}
	if v.sender.Obey(*o); o != v.obeyed {
		v.sender.Send()
	}
	if o.Size <= v.sender.Size() {
		v.growing = attempts{}
	} else if v.growing.try(func() error { return v.sender.Grow(o.Size) }) && v.mount != nil {
		poke(v.mount.grown)
	}
	switch {
	case !o.Mount, v.mount != nil && v.mount.phase() == disk.Mounted:
		v.mounting = attempts{}
	case v.mount == nil && v.damage == "" && v.mounting.due():
		if err := v.beginMount(); err != nil {
			v.mounting.note(err)
		}
	}
}

func (v *Volume) promote(o *disk.Order) error {
	ring, err := shm.Fresh(v.cfg.path(ringName), ringBytes)
	if err != nil {
		return err
	}
	primary, err := mirror.Promote(mirror.Real, v.image, v.cells.log(ring), o.Term, stream.Now())
	if err != nil {
		ring.Close()
		return err
	}
	v.ring = ring
	v.cells.Cell(leadsCell).Store(o.Term)
	v.send(primary, o)
	return nil
}

func (v *Volume) send(primary *mirror.Primary, o *disk.Order) {
	v.sender = stream.NewSender(v.cfg.Name, v.image, primary, v.cfg.Dial, v.changed)
	v.sender.Obey(*o)
}

func (v *Volume) endStream() {
	v.cells.Cell(leadsCell).Store(0)
	if v.sender != nil {
		v.sender.Close()
		v.cells.Cell(appliedCell).Store(v.cells.Cell(headCell).Load()) // for its Position; nobody else sends in that term
		v.cells.Cell(termCell).Store(v.image.Label().Term)
	}
	v.ring.Close()
	os.Remove(v.cfg.path(ringName))
	v.sender, v.ring = nil, nil
}

// report returns when the state may next change by itself.
func (v *Volume) report(o *disk.Order) (wait time.Duration) {
	s, wait := disk.State{Volume: v.cfg.Name, Serial: o.Serial, Leads: v.sender != nil}, time.Hour
	if v.mount != nil {
		s.Mount, s.Problem = v.mount.describe()
	}
	if s.Problem = cmp.Or(v.opening.problem, v.promoting.problem, v.mounting.problem, s.Problem, v.growing.problem); s.Problem != "" {
		wait = retryFirst
	}
	if v.damage != "" {
		s.Flaw = disk.Flaw{Kind: disk.Damaged, Why: v.damage}
	}
	switch {
	case v.failed != nil:
		s.Label, s.Written, s.Problem, wait = v.failed.label, v.failed.written, v.failed.tries.problem, retryFirst
	case v.image == nil:
	case v.sender != nil:
		wait, s.Label = v.sender.Describe(&s), v.image.Label()
		if fitted := int64(v.cells.Cell(fittedCell).Load()); s.Mount == disk.Mounted && fitted < s.Size {
			s.Fitted = fitted
		}
	default:
		until, problem := v.receiver.Load().Describe()
		left := until - stream.Now()
		if s.Label, s.Follows, s.Problem = v.image.Label(), left > 0, cmp.Or(s.Problem, problem); s.Follows {
			wait = min(wait, left)
			break
		}
		if s.Written = v.image.Written(); s.Usable() && v.cells.Cell(termCell).Load() == s.Term {
			s.Position = v.cells.Cell(appliedCell).Load()
		}
	}
	if s.Activity = ""; v.reports.due(s, stream.Now()) {
		v.cfg.Report(s)
	}
	return wait
}
