package core

import (
	"reflect"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/disk"
	"holon/p2p"
	"holon/runtime"
)

// Event is what can happen to a node.
type Event interface{ event() }

// The events.
type (
	// Received is a frame from an authenticated member.
	Received struct {
		From  p2p.PeerID
		Frame []byte
	}
	// Receiving says that a long frame of a member is still coming in; see p2p.ProgressEvents.
	Receiving struct{ From p2p.PeerID }
	// PeerUp and PeerDown report a connection gained and lost: hints.
	PeerUp   struct{ Peer p2p.PeerID }
	PeerDown struct{ Peer p2p.PeerID }
	// Backlog is several events of the mesh that have waited for a busy node. What follows from them is
	// worked out once, so a node does less per frame the further it falls behind.
	Backlog []Event
	// Observed is everything the runtime sees of this node's pods, and the volumes that it
	// keeps beyond them; nil: not asked.
	Observed struct {
		Pods    []runtime.Status
		Volumes []string
		Staged  []string // volumes that are not complete yet; it counts only with Volumes
	}
	// Ordered answers an Order; Err nil means done.
	Ordered struct {
		Order Order
		Err   *runtime.Error
	}
	// Arrived says that the image a run waits for has come, or will not.
	Arrived struct{ Run runtime.RunID }
	// HostChanged tells what the shell knows of its host.
	HostChanged struct{ Host Host }
	// HealthChanged tells which parts of the node make no progress.
	HealthChanged struct{ Health Health }
	// Floated tells of this host's network cards, and the floating addresses on them.
	Floated struct{ Report state.Floating }
	// DisksReported tells what the engine of replicated volumes has. The first one is needed before any of them is used.
	DisksReported struct{ Report disk.Report }
	// Asked is a request of a user or of the shell itself; its Ack carries ID.
	Asked struct {
		ID uint64
		Op Op
	}
	// Woke says that time has passed. Any event does; this one has no other content.
	Woke struct{}
	// Cloned says that another machine runs with this node's identity.
	Cloned struct {
		At string // its IP address
	}
	// Probed tells how an attempt went. Void: it could not be made. Output says more of
	// one that failed.
	Probed struct {
		Probe    Probe
		OK, Void bool
		Output   string
	}
	// Hooked tells how a hook after a start went. Output says more of one that failed.
	Hooked struct {
		Hook   Hook
		OK     bool
		Output string
	}
	// Measured is what pods of this node use. What cannot be known is not in it.
	Measured struct {
		Pods []runtime.PodUsage
		Dirs map[runtime.RunID]map[string]int64 // bytes, by volume
	}
	// Surveyed is what pods use, by run. Those of nodes that did not answer are not in it.
	Surveyed struct{ Runs map[runtime.RunID][]Used }
	// Relocated answers a Relocation; Failure is empty if it was carried out.
	Relocated struct {
		Order    Relocation
		Failure  string
		Hopeless bool // another try would fail too
	}
	// BackupStepped answers a BackupOrder.
	BackupStepped struct {
		Order BackupOrder
		BackupAnswer
	}
	// CopiesFound says which files of Snapshots are there when the node starts. Before that
	// nothing is written.
	CopiesFound struct{ Copies []state.SnapshotCopy }
	// CopyEnded answers a CopyOrder. Copy is the file that is durable now, or it says in
	// its state and message why there is none, or why the one there could not be removed.
	CopyEnded struct {
		Order CopyOrder
		Copy  state.SnapshotCopy
	}
)

func (Received) event()      {}
func (Receiving) event()     {}
func (PeerUp) event()        {}
func (PeerDown) event()      {}
func (Backlog) event()       {}
func (Observed) event()      {}
func (Ordered) event()       {}
func (Arrived) event()       {}
func (HostChanged) event()   {}
func (HealthChanged) event() {}
func (Floated) event()       {}
func (DisksReported) event() {}
func (Asked) event()         {}
func (Woke) event()          {}
func (Relocated) event()     {}
func (BackupStepped) event() {}
func (Cloned) event()        {}
func (Probed) event()        {}
func (Hooked) event()        {}
func (Measured) event()      {}
func (Surveyed) event()      {}
func (CopiesFound) event()   {}
func (CopyEnded) event()     {}

// handle gives an event to the part that it is for.
func (c *Core) handle(ev Event) {
	switch ev := ev.(type) {
	case Backlog:
		for _, one := range ev {
			c.handle(one)
		}
	case Received:
		c.receive(ev.From, ev.Frame)
	case Receiving:
		c.receiving(ev.From)
	case PeerUp:
		c.roster.PeerUp(ev.Peer)
	case PeerDown:
		c.roster.PeerDown(ev.Peer)
	case Cloned:
		c.roster.Cloned(ev.At)
	case HostChanged:
		c.hostChanged(ev.Host)
	case HealthChanged:
		c.env.Health = ev.Health
		c.env.Journal.Note(step.HostChanged)
	case Floated:
		c.env.Floating = ev.Report
		c.env.Journal.Note(step.ReportChanged)
	case DisksReported:
		c.custody.Reported(ev.Report)
	case Observed:
		if c.storage.Observe(ev.Volumes); ev.Volumes != nil {
			c.storage.ObserveStaged(ev.Staged)
		}
		c.run.Observe(ev.Pods)
	case Ordered:
		c.run.Ordered(ev.Order, ev.Err)
	case Arrived:
		c.run.Arrived(ev.Run)
	case Probed:
		c.run.Probed(&ev.Probe, ev.OK, ev.Void, ev.Output)
	case Hooked:
		c.run.Hooked(&ev.Hook, ev.OK, ev.Output)
	case Measured:
		c.run.Measured(ev.Pods, ev.Dirs)
	case Relocated:
		c.relocate.Answered(ev.Order, ev.Failure, ev.Hopeless)
	case BackupStepped:
		c.backups.Answered(ev.Order, ev.BackupAnswer)
	case Surveyed:
		c.scale.Surveyed(ev.Runs)
	case CopiesFound:
		c.snapshots.Found(ev.Copies)
	case CopyEnded:
		c.snapshots.Ended(ev.Order, ev.Copy)
	case Asked:
		c.request(ev.ID, ev.Op)
	case Woke:
	}
}

func (c *Core) hostChanged(h Host) {
	before := c.env.Host
	h.Devices = c.withAdvertised(h.Devices)
	c.env.Host = h
	if c.env.Clocks.HearOwn(h.Wall, c.env.Now) {
		c.env.Journal.Note(step.ReportChanged) // soon: somebody has set it
	}
	c.run.HostChanged(&before)
	c.trash.Sampled()
	before.Wall, before.Spare = h.Wall, h.Spare // others hear of these in other ways
	if !reflect.DeepEqual(before, h) {
		c.env.Journal.Note(step.HostChanged)
	}
}

// withAdvertised is the devices of this host, with the extended resources that clients have written into its Node. Those
// have no files.
func (c *Core) withAdvertised(devices []step.Device) []step.Device {
	const stamp = "advertised"
	devices = slices.DeleteFunc(slices.Clone(devices), func(d step.Device) bool { return d.Stamp == stamp })
	for _, d := range c.catalog.Node(c.env.Node).Advertised {
		if len(devices) < state.DevicesMax && !slices.ContainsFunc(devices, func(own step.Device) bool { return own.Answers(d.Names[0]) }) {
			devices = append(devices, step.Device{Device: d, Stamp: stamp})
		}
	}
	return devices
}

// advertise follows a change of this node's own Node.
func (c *Core) advertise() {
	before := c.env.Host
	if c.env.Host.Devices = c.withAdvertised(before.Devices); len(before.Devices)+len(c.env.Host.Devices) > 0 && !reflect.DeepEqual(before.Devices, c.env.Host.Devices) {
		c.run.DevicesChanged()
		c.env.Journal.Note(step.HostChanged)
	}
}
