// Package replicated is the daemon's side of the engine of replicated volumes. It runs the disk process while the node has or is to get an
// image, passes orders and reports between that and the core, and shows the images as volumes.
package replicated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/node/internal/shell/health"
	"holon/runtime"
)

const (
	retryPause = 200 * time.Millisecond
	// surveyEvery is how often the free space is measured and the host checked, unless an image has come or gone.
	surveyEvery = time.Minute
	// Other nodes grow their volumes by the free space of this one, so a change of one part in noticedShare is told sooner.
	measureEvery = time.Second
	noticedShare = 32
)

// Engine says how a node runs its disk process.
type Engine struct {
	Dirs agent.Dirs
	// Start runs Program with agent.Verb and the data directory, and does not wait for it.
	Start   func() error
	Program string
	// Kept is where the runtime looks for volumes.
	Kept runtime.Kept
	// Listen is the one address at which the process listens; zero: all.
	Listen netip.Addr
	Port   uint16
	// Advertise is a name or address that peers try besides the host's own; it may be empty.
	Advertise string
	Version   string
}

// Config is what the part needs of its node.
type Config struct {
	Engine  *Engine // nil: the node has none
	Seed    [32]byte
	Blocked []string
	Local   runtime.VolumeStore // has all other volumes
	Cache   *cache.Cache
	Host    func() core.Host
	Log     *slog.Logger
	Health  *health.Watch
	Tell    func(context.Context, core.Event) bool
}

// Disks is safe for concurrent use.
type Disks struct {
	cfg     Config
	key     [32]byte
	news    chan struct{}
	changes chan *change
	last    atomic.Pointer[disk.Report] // what the core was told
	port    atomic.Uint32

	mu      sync.Mutex
	orders  []disk.Order
	blocked []string
	untold  bool // the process has yet to hear of those

	// The rest belongs to Run.
	change   *change // under way
	replaced bool    // a process of another version has been asked to restart
	surveyed time.Time
	measured time.Time
	unable   string
	free     int64
	waited   time.Duration // by the last answer
}

type change struct {
	agent.Change
	done chan error
}

// New also deletes what a crash has left of new images.
func New(cfg Config) *Disks {
	d := &Disks{cfg: cfg, news: make(chan struct{}, 1), changes: make(chan *change), blocked: cfg.Blocked}
	if d.last.Store(&disk.Report{}); cfg.Engine == nil {
		return d
	}
	d.key = (&agent.Setup{Seed: cfg.Seed}).Key()
	if err := cfg.Engine.Dirs.DiscardDrafts(); err != nil {
		cfg.Log.Warn("cannot delete unfinished images of replicated volumes", "error", err)
	}
	return d
}

// Order takes all orders, or nil if none has changed. It does not block.
func (d *Disks) Order(orders []disk.Order) {
	if orders != nil {
		d.update(func() { d.orders = orders })
	}
}

// Block cuts the streams to and from some nodes, in a test network.
func (d *Disks) Block(nodes []string) { d.update(func() { d.blocked = slices.Clone(nodes) }) }

func (d *Disks) update(change func()) {
	d.mu.Lock()
	change()
	d.untold = true
	d.mu.Unlock()
	d.Look()
}

// Look has the report brought up to date. It does not block. The part has no timer, so this is called whenever the host is looked at.
func (d *Disks) Look() {
	select {
	case d.news <- struct{}{}:
	default:
	}
}

// Port is the TCP port at which the process listens; 0 while there is none.
func (d *Disks) Port() uint16 { return uint16(d.port.Load()) }

// AwaitUnmounted returns when no volume is mounted, or that has taken too long.
func (d *Disks) AwaitUnmounted(ctx context.Context) {
	d.await(ctx, agent.UnmountPatience, func(r *disk.Report) bool { return agent.Mounted(r.Volumes) == 0 })
}

func (d *Disks) await(ctx context.Context, patience time.Duration, done func(*disk.Report) bool) {
	const poll = 20 * time.Millisecond
	for began := time.Now(); !done(d.last.Load()) && time.Since(began) < patience && ctx.Err() == nil; {
		time.Sleep(poll)
	}
}

// Run leaves the process running when it ends.
func (d *Disks) Run(ctx context.Context) {
	if d.cfg.Engine == nil {
		d.cfg.Tell(ctx, core.DisksReported{Report: disk.Report{Unable: "it was started without the engine for them"}})
		return
	}
	for ctx.Err() == nil {
		if !d.needed() && !d.cfg.Engine.Dirs.Running() {
			d.noteAnswer(&agent.Answer{})
			d.report(ctx, agent.Answer{})
			select {
			case <-ctx.Done():
			case <-d.news:
			case d.change = <-d.changes:
			}
			continue
		}
		d.cfg.Health.DiskProcess.Waiting(waiter, true)
		conn, err := d.cfg.Engine.Dirs.Connect(ctx, d.cfg.Engine.Start)
		if err == nil {
			err = d.attend(ctx, conn)
		} else if ctx.Err() == nil {
			d.doWithout(ctx, err)
		}
		if err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(retryPause):
			}
		}
	}
}

// needed reports whether the node has or is to get an image.
func (d *Disks) needed() bool {
	names, err := d.cfg.Engine.Dirs.Volumes()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.change != nil || len(names) > 0 || err != nil || slices.ContainsFunc(d.orders, func(o disk.Order) bool { return o.Role == disk.Copy })
}

// request is what the process has to be told; all of it, or nil if there is nothing new.
func (d *Disks) request(all bool) *agent.Request {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !all && !d.untold {
		return nil
	}
	e := d.cfg.Engine
	d.untold = false
	r := &agent.Request{Setup: &agent.Setup{Program: e.Program, Seed: d.cfg.Seed, Listen: e.Listen, Port: e.Port, Blocked: d.blocked}, Orders: d.orders}
	if all && d.change != nil {
		r.Change = &d.change.Change
	}
	return r
}

var errSilent = errors.New("the disk process has closed the connection without an answer")

// attend returns when the connection has ended, or the process is no longer needed.
func (d *Disks) attend(ctx context.Context, conn *agent.Conn) error {
	defer conn.Close()
	var last *agent.Answer
	for conn.Send(*d.request(true)); ; {
		changes := d.changes
		if d.change != nil {
			changes = nil
		}
		select {
		case <-ctx.Done():
			return nil
		case d.change = <-changes:
			conn.Send(*d.request(true))
			continue
		case <-d.news:
			if r := d.request(false); r != nil {
				conn.Send(*r)
			}
			if last == nil {
				continue
			}
			if d.change == nil && d.overlooked(last) {
				conn.Send(*d.request(true))
			}
		case <-conn.Late:
			d.cfg.Health.Stalled(processName)
			continue
		case a, open := <-conn.Answers:
			if !open && last == nil {
				return errSilent
			} else if !open {
				d.noteEnd(last, conn.Err())
				return nil
			}
			d.noteAnswer(&a)
			if last = &a; a.Version != d.cfg.Engine.Version && !d.replaced {
				d.replaced = true // once: the program may have been replaced again since this daemon began
				conn.Send(agent.Request{Restart: true})
			}
		}
		if d.report(ctx, *last); last.Changed != nil && d.change != nil {
			d.change.done <- last.Changed.Err()
			d.change = nil
			conn.Send(*d.request(true)) // the core may still want a copy of what was removed
		}
		if last.Changed = nil; len(last.Volumes) == 0 && !d.needed() {
			return d.cfg.Engine.Dirs.Kill(ctx)
		}
	}
}

// overlooked reports whether there is an image that the process has not opened, as when a disk has been mounted again. It looks for
// images at each request.
func (d *Disks) overlooked(a *agent.Answer) bool {
	names, _ := d.cfg.Engine.Dirs.Volumes() // then it cannot open them either
	return slices.ContainsFunc(names, func(name string) bool {
		return !slices.ContainsFunc(a.Volumes, func(s disk.State) bool { return s.Volume == name })
	})
}

// doWithout reports the images of a node whose process cannot be started. While one is there and silent, nothing is known.
func (d *Disks) doWithout(ctx context.Context, why error) {
	dirs := d.cfg.Engine.Dirs
	d.cfg.Log.Warn("replicated volumes wait for the disk process; see disk.log in the data directory", "error", why)
	names, err := dirs.Volumes()
	if dirs.Running() || err != nil {
		return
	}
	if d.change != nil {
		d.change.done <- why
		d.change = nil
	}
	var a agent.Answer
	for _, name := range names {
		label, err := dirs.Label(name)
		a.Volumes = append(a.Volumes, disk.State{Volume: name, Label: label, Problem: cmp.Or(err, why).Error()})
	}
	d.report(ctx, a)
}

// report tells the core of an answer, unless it knows all that.
func (d *Disks) report(ctx context.Context, a agent.Answer) {
	before, host := d.last.Load(), d.cfg.Host()
	sameImages := slices.EqualFunc(a.Volumes, before.Volumes, func(a, b disk.State) bool { return a.Volume == b.Volume && a.Size == b.Size })
	if !sameImages || time.Since(d.surveyed) >= surveyEvery {
		d.surveyed, d.unable, d.free = time.Now(), d.cfg.Engine.Dirs.Unable(), d.cfg.Engine.Dirs.Free()
	} else if time.Since(d.measured) >= measureEvery {
		d.measured = time.Now()
		if free := d.cfg.Engine.Dirs.Free(); max(free-d.free, d.free-free) > d.free/noticedShare {
			d.free = free
		}
	}
	if err := d.link(a.Volumes, !sameImages); err != nil {
		d.cfg.Log.Warn("pods cannot find a replicated volume", "error", err)
	}
	r := disk.Report{Unable: cmp.Or(unfit(host), d.unable), Key: d.key, Free: d.free, Volumes: d.withFlaws(a.Volumes, before)}
	if len(a.Volumes) >= disk.VolumesMax {
		r.Free = 0
	}
	if d.port.Store(uint32(a.Port)); a.Port != 0 && len(a.Volumes) > 0 {
		if e := d.cfg.Engine; e.Listen.IsValid() {
			r.Address = addresses(a.Port, e.Listen.String())
		} else {
			r.Address = addresses(a.Port, host.HostIP, e.Advertise)
		}
	}
	if !reflect.DeepEqual(r, *before) && d.cfg.Tell(ctx, core.DisksReported{Report: r}) {
		d.last.Store(&r)
	}
}

// unfit says why a node's pods could not use a mount of this host; empty if they can.
func unfit(h core.Host) string {
	switch {
	case h.Witness:
		return "it is a witness, which only votes; start it without --witness to let it keep data"
	case h.Runtime.Name == "podman" && !h.Runtime.Routable:
		return "its Podman is rootless or on another host; give it the Podman of this host's root"
	}
	return ""
}

func addresses(port uint16, hosts ...string) string {
	var all []string
	for _, host := range slices.Compact(hosts) {
		if host != "" {
			all = append(all, net.JoinHostPort(host, strconv.Itoa(int(port))))
		}
	}
	return strings.Join(all, ",")
}

// carryOut has the process make a change. The core has the report of it when this returns nil.
func (d *Disks) carryOut(ctx context.Context, c agent.Change) error {
	asked := &change{c, make(chan error, 1)}
	select {
	case d.changes <- asked:
		select {
		case err := <-asked.done:
			return err
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	return fmt.Errorf("the disk process has not answered: %w", ctx.Err())
}
