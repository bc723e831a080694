package core

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/pod"
	"holon/node/core/replica"
	"holon/p2p"
)

// Pace of class B.
const (
	statusSoon  = 50 * time.Millisecond // changes within this go out together
	statusAgain = 30 * time.Second      // after a change, in case a frame was lost
)

// statuses holds class B: what each node says of itself. Only the owner writes
// its own; the newest (epoch, seq) wins.
type statuses struct {
	own    *state.NodeStatus
	byNode map[string]*state.NodeStatus
	// fresh tells whether a node's status was heard since the node was last out
	// of reach. A status from before must not say that a home is ready.
	fresh map[string]bool
	// runs are those of all statuses, by workload and node.
	runs   map[crdt.UID]map[string][]*state.RunStatus
	bySlot map[state.SlotID][]placedRun // the same, sorted by node and run
	heard  map[string]bool              // nodes whose status has changed since noteRefusals
	ripens Instant                      // when it will, because a run has been ready for long enough; 0: not
	sent   Instant
	repeat Instant // when it goes out again although nothing has changed
}

func newStatuses() statuses {
	return statuses{
		own: &state.NodeStatus{}, byNode: map[string]*state.NodeStatus{}, fresh: map[string]bool{},
		runs: map[crdt.UID]map[string][]*state.RunStatus{}, bySlot: map[state.SlotID][]placedRun{}, heard: map[string]bool{},
	}
}

// move keeps runs when a node's status is replaced; nil: none. It returns those that differ, as they were and as they are.
func (s *statuses) move(node string, before, after *state.NodeStatus) []*state.RunStatus {
	s.heard[node] = true
	gone, come := state.DiffRuns(before, after)
	for _, r := range gone {
		s.remove(node, r)
	}
	for _, r := range come {
		s.add(node, new(*r)) // a pointer into the status would keep all of it alive
	}
	return append(gone, come...)
}

func (s *statuses) add(node string, r *state.RunStatus) {
	runs := s.runs[r.Slot.Workload][node]
	at, _ := slices.BinarySearchFunc(runs, r, byRun)
	setPart(s.runs, r.Slot.Workload, node, slices.Insert(runs, at, r))
	s.bySlot[r.Slot] = append(s.bySlot[r.Slot], placedRun{node, r})
	slices.SortFunc(s.bySlot[r.Slot], func(a, b placedRun) int { return cmp.Or(cmp.Compare(a.node, b.node), byRun(a.status, b.status)) })
}

func (s *statuses) remove(node string, r *state.RunStatus) {
	if runs := deleteFirst(s.runs[r.Slot.Workload][node], r.Equal); len(runs) > 0 {
		s.runs[r.Slot.Workload][node] = runs
	} else {
		dropPart(s.runs, r.Slot.Workload, node)
	}
	if s.bySlot[r.Slot] = deleteFirst(s.bySlot[r.Slot], placedRun{node, r}.equal); len(s.bySlot[r.Slot]) == 0 {
		delete(s.bySlot, r.Slot)
	}
}

func byRun(a, b *state.RunStatus) int { return cmp.Compare(a.Run, b.Run) }

func deleteFirst[T any](list []T, is func(T) bool) []T {
	if at := slices.IndexFunc(list, is); at >= 0 {
		return slices.Delete(list, at, at+1)
	}
	return list
}

// forget drops what a node said.
func (s *statuses) forget(node string) {
	s.move(node, s.byNode[node], nil)
	delete(s.byNode, node)
	s.doubt(node)
}

// doubt marks what a node said as possibly out of date.
func (s *statuses) doubt(node string) { s.fresh[node] = false }

// behind reports whether a peer has said more of itself than we know.
func (c *Core) behind(peer p2p.PeerID, epoch, seq uint64) bool {
	b := c.members.byPeer[peer]
	if b == nil || seq == 0 {
		return false
	}
	have := c.status.byNode[b.Name]
	return !c.status.fresh[b.Name] || have == nil || epoch > have.Epoch || epoch == have.Epoch && seq > have.Seq
}

// statusOf is what a node says of itself; nil if nothing is known.
func (c *Core) statusOf(node string) *state.NodeStatus {
	if node == c.cfg.Node {
		return c.status.own
	}
	return c.status.byNode[node]
}

// believed reports whether what a node has said of itself still holds.
func (c *Core) believed(node string) bool {
	return node == c.cfg.Node || c.live(node) && c.status.fresh[node]
}

// ready reports whether a node, as far as this view can trust its word, has a
// ready run of a slot at a revision.
func (c *Core) ready(node string, run state.RunID) bool {
	return c.believed(node) && isReady(c.statusOf(node).Find(run))
}

// available reports whether a node has a run that others may rely on.
func (c *Core) available(node string, run state.RunID) bool {
	return c.believed(node) && isAvailable(c.statusOf(node).Find(run))
}

func isReady(r *state.RunStatus) bool     { return r != nil && r.Ready }
func isAvailable(r *state.RunStatus) bool { return isReady(r) && !r.Warming }

func (c *Core) readStatus(from p2p.PeerID, data []byte) (*state.NodeStatus, error) {
	if b := c.members.byPeer[from]; b != nil {
		return b.statuses.Read(data)
	}
	return state.DecodeStatus(data)
}

func (c *Core) receiveStatus(from p2p.PeerID, s *state.NodeStatus) {
	b := c.members.byPeer[from]
	if b == nil || b.Name != s.Node || c.members.byName[s.Node] != b || s.Node == c.cfg.Node {
		return // only its bearer speaks for a name
	}
	have, fresh := c.status.byNode[s.Node], c.status.fresh[s.Node]
	if have != nil && !s.Newer(have) {
		if s.Epoch == have.Epoch && s.Seq == have.Seq && !fresh {
			c.status.fresh[s.Node] = true
			c.clocks.Hear(s.Node, s.Wall, c.now)
			c.touchNode(s.Node, have, have, true)
			c.unsettleHeld()
		}
		return
	}
	c.heardLevel(from, s.Level)
	c.status.byNode[s.Node], c.status.fresh[s.Node] = s, true
	c.touchRuns(c.status.move(s.Node, have, s))
	c.clocks.Hear(s.Node, s.Wall, c.now)
	c.touchNode(s.Node, have, s, !fresh)
	c.unsettleHeld()
}

// touchNode marks what depends on a node's status: the node itself, and its runs if how they are to be read has changed.
func (c *Core) touchNode(node string, before, after *state.NodeStatus, all bool) {
	x := &c.index
	x.touch(state.MakeKey(state.Nodes, "", node))
	if before == nil || !sameNode(before, after) {
		c.changed(aNode)
	} else if all {
		c.changed(whoIsThere)
	}
	if before == nil {
		before = &state.NodeStatus{}
	}
	if all || before.HostIP != after.HostIP || !slices.Equal(before.Unheard, after.Unheard) {
		c.changed(aWay)
	}
	if !slices.Equal(before.Lacks, after.Lacks) {
		c.touchLacked(node)
	}
	if !slices.Equal(before.Copies, after.Copies) {
		c.changed(copiesElsewhere)
	}
	if !slices.EqualFunc(before.Scaled, after.Scaled, state.Scaled.Equal) {
		c.changed(anAutoscaler)
	}
	c.noteStanding(node)
	if all || before.HostIP != after.HostIP {
		for i := range after.Runs {
			c.touchRun(&after.Runs[i])
		}
	}
}

func (c *Core) touchRuns(runs []*state.RunStatus) {
	for _, r := range runs {
		c.touchRun(r)
	}
}

// touchRun marks what depends on the status of a run. In a calm workload that is only its own slot.
func (c *Core) touchRun(r *state.RunStatus) {
	x, uid := &c.index, r.Slot.Workload
	if !x.calm[uid] || r.Refused != "" {
		c.touchSoon(r.Slot)
		return
	}
	x.touched[uid] = true
	x.outdate(r.Slot)
	if x.here[uid][r.Slot.Index] || c.runner.has(r.Slot) {
		c.runner.unsure[uid] = true
	}
}

// sameNode reports whether two statuses say the same of what every plan depends on.
func sameNode(a, b *state.NodeStatus) bool {
	return a.Draining == b.Draining && a.Allocatable == b.Allocatable && a.HostPortsOnly == b.HostPortsOnly &&
		a.OS == b.OS && a.Arch == b.Arch && a.Level == b.Level && a.Enforcement == b.Enforcement && slices.Equal(a.Conditions, b.Conditions)
}

func (c *Core) sendStatus(to ...p2p.PeerID) {
	if c.status.own.Seq == 0 || len(to) == 0 {
		return // not observed anything yet
	}
	told := *c.status.own
	told.Wall = c.clocks.Own(c.now) // it has gone on since
	frame := append([]byte{replica.KindStatus}, told.Encode()...)
	for _, peer := range to {
		c.out.Send = append(c.out.Send, Envelope{To: peer, Frame: frame, Early: true})
	}
}

// publishStatus tells every live peer what this node is and runs, if that has
// changed, or once in a while.
func (c *Core) publishStatus() {
	s := &c.status
	if s.ripens != 0 && c.now >= s.ripens {
		s.ripens = 0
		c.changed(ownWord)
	}
	if s.ripens != 0 {
		c.wake(s.ripens)
	}
	due := s.repeat
	if c.todo.has(toTell) {
		due = min(due, s.sent+c.spaced(statusSoon))
	}
	if c.now < due && s.own.Seq > 0 {
		c.wake(due)
		return
	}
	if s.own.Seq == 0 {
		if until := c.settlesAt(); c.now < until {
			c.wake(until)
			return
		}
	}
	next := c.describe()
	next.Seq = s.own.Seq
	switch {
	case s.own.Seq == 0 || !sameStatus(next, s.own) || !clock.Same(next.Wall, s.own.Wall, c.now-s.sent):
		s.repeat = c.now + statusAgain
	case c.now >= s.repeat:
		s.repeat = c.now + c.heartbeat()
	default:
		c.todo.take(toTell)
		c.wake(s.repeat)
		return
	}
	next.Seq++
	before := s.own
	s.own, s.sent = next, c.now
	c.todo.take(toTell)
	c.touchRuns(c.status.move(c.cfg.Node, before, next))
	c.touchNode(c.cfg.Node, before, next, false)
	c.sendStatus(c.members.reachablePeers()...)
	c.wake(c.now + time.Millisecond) // what was touched is planned and derived
	c.wake(s.repeat)
}

func sameStatus(a, b *state.NodeStatus) bool {
	sameRun := func(r, o state.RunStatus) bool { return r.Equal(&o) }
	return slices.EqualFunc(a.Runs, b.Runs, sameRun) && slices.Equal(a.Copies, b.Copies) &&
		slices.EqualFunc(a.Scaled, b.Scaled, state.Scaled.Equal) && withoutRuns(a) == withoutRuns(b)
}

// since notes in each condition of this node when it became what it is. Nobody remembers
// that over a restart of the daemon: then it is when it was found so.
func (c *Core) since(conditions []state.Condition) []state.Condition {
	for i := range conditions {
		now := &conditions[i]
		now.Since = c.display()
		for _, before := range c.status.own.Conditions {
			if before.Type == now.Type && before.True == now.True && before.Since != "" {
				now.Since = before.Since
			}
		}
	}
	return conditions
}

// describe is the status of this node, without its Seq.
func (c *Core) describe() *state.NodeStatus {
	h := &c.host
	s := &state.NodeStatus{
		Node: c.cfg.Node, Epoch: c.cfg.Epoch, Runtime: h.Runtime.Name, Version: h.Runtime.Version,
		HostPortsOnly: h.Runtime.HostPortsOnly, Server: h.Server, HostIP: h.HostIP, Allocatable: h.Allocatable,
		Draining: c.runner.draining, OS: h.OS, Arch: h.Arch, Kernel: h.Kernel, HolonVersion: h.HolonVersion, Replica: c.Replica(), Profile: c.cfg.Swim.Name, Wall: c.clocks.Own(c.now), Level: c.cfg.Level,
	}
	ready := state.Condition{Type: "Ready", True: true, Reason: "HolonReady", Message: "holon is ready to run pods"}
	switch {
	case c.runner.shutdown != staysUp:
		ready = state.Condition{Type: "Ready", Reason: NodeShutdown, Message: "the machine is shutting down"}
	case h.DiskError != "":
		ready = state.Condition{Type: "Ready", Reason: state.DiskFailure, Message: h.DiskError}
	case h.RuntimeError != "":
		ready = state.Condition{Type: "Ready", Reason: state.RuntimeUnavailable, Message: h.RuntimeError}
	case h.Runtime.Name == "":
		ready = state.Condition{Type: "Ready", Reason: "Starting", Message: "the container runtime has not responded yet"}
	}
	s.Conditions = c.since(slices.Concat(c.pressure.Conditions(), c.members.clone.Conditions(), h.networkConditions(), []state.Condition{ready}))
	s.Runs, s.Copies, s.Lacks = c.reportRuns(), c.reportCopies(), c.reportLacks()
	s.Scaled, s.Unheard, s.Enforcement = c.reportScaled(), h.Unheard, h.Enforcement
	if c.cfg.ServiceRange != state.ServiceRange {
		s.Range = c.cfg.ServiceRange.String()
	}
	s.Abridge()
	return s
}

// reportRuns is what this node says of its runs, sorted by run.
func (c *Core) reportRuns() (runs []state.RunStatus) {
	for _, id := range sortedKeys(c.runner.runs) {
		if r := c.runner.runs[id]; r.workload != nil && r.slot.Namespace != "" { // or it is an orphan on its way out
			runs = append(runs, c.reportRun(r))
		}
	}
	return runs
}

func (c *Core) reportRun(r *run) state.RunStatus {
	p := c.runner.pod(r)
	s, alive := p.Report(c.now, r.wanted && !r.evicted && c.runner.shutdown != halting, &pod.Trouble{Refused: r.refused, Reason: r.reason, Message: r.message, Failed: r.failed})
	s.Slot, s.Run, s.Revision, s.Refused, s.Message = r.slot.ID, r.id, r.revision, r.refused, r.message
	s.IP, s.Stopping = c.addressOf(r), !r.wanted
	s.Namespace, s.Name = r.workload.Namespace, podName(r.workload, r.slot.ID, r.revision, r.id)
	due := p.WarmUntil(c.now, s.Ready, alive, pod.Reliance{MinReady: r.workload.MinReady, Adopted: r.ensured == 0, Hasty: c.cfg.Ablate == LastRule})
	if s.Warming = c.now < due; s.Warming {
		c.status.ripens = sooner(c.status.ripens, due)
		c.wake(due)
	}
	if c.runner.lastSeen != 0 { // before that, nobody knows what a former daemon has made
		s.Created = r.created
	}
	return s
}

// addressOf is where the pod of a run is reached; empty if nobody knows.
func (c *Core) addressOf(r *run) string {
	seen, here := c.runner.seen[r.id]
	if seen.IP == "" && here && c.host.Runtime.HostPortsOnly {
		return c.host.HostIP
	}
	return seen.IP
}
