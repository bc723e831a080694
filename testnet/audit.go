package testnet

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
	"holon/testnet/check"
)

// auditor shows all that a node does to the rules that hold anytime: to its own, and to those of each feature.
type auditor struct {
	part
	bare  map[crdt.UID]bool                // workloads that are bare pods
	homes map[state.SlotID]map[string]bool // every home that a slot was given
}

// step shows what a Ready asks for to the rules that hold anytime. What it
// issues is entered in the ledger once it is synced: a dot that a crash takes
// back before that was never anywhere.
func (au *auditor) step(n *Node, ready *core.Ready) (issued []func()) {
	w, own := au.w, n.core.Replica()
	for _, change := range ready.Changed {
		before := n.newest[change.Key]
		n.newest[change.Key] = change.Record
		issued = append(issued, func() {
			w.ledger.Issued(n.name, own, change.Key, before, change.Record)
		})
		w.lives.audit(n, change.Key, before, change.Record, func(reason string) bool {
			return slices.ContainsFunc(ready.Facts, func(f core.Fact) bool { return f.Reason == reason && f.About == change.Key })
		})
		w.operators.audit(n, change.Key, before, change.Record, ready.Facts)
		switch change.Key.Resource() {
		case state.Slots:
			au.slot(n, change.Key, before, change.Record)
		case state.StatefulSets:
			for uid := range crdt.Join(change.Record, nil).Objects {
				w.sets.uids[uid] = true
			}
		case state.Jobs:
			w.jobs.noteEnds(n, change.Key)
		case state.CronJobs:
			w.crons.noteTimes(n, change.Record)
		case state.Claims, state.Snapshots:
			w.deletions.note(change.Key, change.Record)
		case state.Pods:
			for uid := range crdt.Join(change.Record, nil).Objects {
				au.bare[uid] = true
			}
		}
		if siblings(change.Record) > siblings(before) {
			w.Counts.Conflicts++
		}
	}
	for _, f := range ready.Facts {
		if f.Reason == state.Evicted && f.Warning && f.About != "" { // of a pod, and by its node
			w.pressure.auditEviction(n, f)
		}
		if f.Reason == core.AddressGone && !w.subnets.renumbers(n, f, ready.Run) {
			w.addresses.auditAnew(n, f, ready.Run)
		}
		n.leaving = n.leaving || f.Reason == state.Evicted && f.About == ""
	}
	w.engines.note(n, ready)
	for _, o := range ready.Run {
		au.order(n, o)
	}
	w.archive.audit(n, ready)
	for _, f := range ready.Facts {
		w.Counts.fact(f)
		if f.Reason == "StoreDivergence" || f.Reason == "ReplicaForked" || w.cfg.Disks && strings.HasPrefix(f.Reason, "Volume") {
			w.did("%s: %s %s %s", n.name, f.Reason, f.About, f.Message)
		}
		if job, made := strings.CutPrefix(f.Message, "created job "); made && f.Reason == "SuccessfulCreate" {
			_, namespace, _ := f.About.Split()
			w.crons.audit(n, state.MakeKey(state.Jobs, namespace, job))
		}
		if f.Reason == "Released" || f.Reason == "Adopted" {
			w.Counts.ChangedHands++
		}
		if f.Reason == "SuccessfulRescale" {
			w.scaling.auditRescale(n, f)
		}
		if f.Reason == "ClusterIPReallocated" {
			w.clusterIPs.auditReallocation(n, f)
		}
		if f.Reason == "LoadBalancerReallocated" {
			w.Counts.Regranted++
		}
		if f.Reason == "SyncHeld" {
			au.confirmLater(n)
		}
		w.facts.take(n, f)
	}
	return issued
}

// confirmLater does what a user does who has read what a node asks.
func (au *auditor) confirmLater(n *Node) {
	boot := n.boot
	au.w.after(2*time.Second, func() {
		n.guarded(boot, func() { n.ask(core.ConfirmSync{}, func(core.Ack) {}) })
	})
}

// slot judges a slot that this node has written.
func (au *auditor) slot(n *Node, key state.Key, before, after *crdt.Record) {
	w := au.w
	old, _, _ := state.DecodeSlot(key, before)
	now, has, _ := state.DecodeSlot(key, after)
	own := n.core.Replica()
	if !has || after.Vector[own] <= vectorOf(before)[own] {
		return // it came from elsewhere
	}
	if now.Home != old.Home {
		au.homed(now.ID, now.Home)
		if old.Home.Term == 0 {
			w.sets.auditFirstHome(n, &now)
		}
	}
	// In one step others' stand-in may have come beside what this node has written.
	if now.StandIn != old.StandIn && after.Live().Registers[state.SlotStandIn].Dot.Replica == own {
		w.Counts.StandIns++
		w.policies.auditDelay(n, &now)
		if n.keeps(&now) { // the user has given its data up, or it is there
			au.homed(now.ID, state.Home{Node: now.StandIn.Node})
		} else if au.bare[now.ID.Workload] {
			w.violate("anytime: %s lets %s stand in for a bare pod, slot %s", n.name, now.StandIn.Node, now.ID)
		}
	}
	if now.Run.Prev != "" && now.Run.Prev != old.Run.Prev {
		w.Counts.Surges++
	}
	if old.Home.Term > 0 && now.Home.Term > old.Home.Term {
		w.Counts.HomeMoves++
		w.sides.auditMove(n, key, before, after)
	}
}

// order judges an order to the runtime by what this node knows itself.
func (au *auditor) order(n *Node, o core.Order) {
	w := au.w
	if o.Standby {
		w.standbys.audit(n, &o)
		return
	}
	if o.Kind == core.Restart && o.Attempt > 1 {
		w.Counts.BackOffs++
	}
	if o.Kind == core.Ensure || o.Kind == core.Restart {
		w.volumes.auditClaims(n, o)
		n.auditDevices(o.Spec)
	}
	switch o.Kind {
	case core.Discard:
		w.volumes.auditDiscard(n, o)
	case core.Provision:
		w.volumes.auditProvision(n, o)
	}
	if o.Kind == core.Ensure {
		s, ok := n.slotOf(o.Spec)
		if ok && s.Home.Node != n.name {
			w.Counts.StandInStarts++
		}
		if ok {
			w.sets.auditStart(n, o, &s)
			w.pressure.auditShunned(n, o, s.ID)
		}
		return
	}
	if o.Kind != core.Stop {
		return
	}
	n.stopped[o.Run] = true
	spec := n.specs[o.Run]
	s, ok := n.slotOf(&spec)
	if ok && s.Home.Node != n.name {
		w.Counts.HandBacks++
	}
	if !ok || s.Home.Node != n.name || !n.runs(&s, o.Run) {
		return
	}
	if count := au.stopExcuse(n, &s, &spec); count != nil {
		*count++
	} else {
		w.violate("anytime: %s stops run %s of slot %d of %s, which is at home and wanted", n.name, o.Run, s.ID.Index, s.Owner)
	}
}

// keeps reports whether the workload of a slot has claims.
func (n *Node) keeps(s *state.Slot) bool {
	wl, err := n.workload(s.Owner)
	return err == nil && wl != nil && wl.Keeps()
}

// drained reports whether this node's record says that it is to be emptied.
func (n *Node) drained() bool {
	key := state.MakeKey(state.Nodes, "", n.name)
	node, _, _ := state.DecodeNode(key, n.newest[key])
	return node.Drain
}

// slotOf is the slot that has a run now as this node knows it, if it is wanted.
func (n *Node) slotOf(run *runtime.Spec) (state.Slot, bool) {
	id, err := state.ParseSlotID(run.Slot)
	if err != nil {
		return state.Slot{}, false
	}
	if heir, taken := n.heirs()[state.RunID(run.ID)]; taken {
		id = heir.ID
	}
	key := state.SlotKey(run.Namespace, id)
	s, ok, err := state.DecodeSlot(key, n.newest[key])
	if err != nil || !ok {
		return state.Slot{}, false
	}
	w, err := n.workload(s.Owner)
	if err != nil || w == nil || w.UID != id.Workload || w.Job != nil && w.Job.Spent(id.Index, s.Run.Nonce) {
		return s, false
	}
	return s, w.Daemon() && n.w.sets.wantsHere(n, w) || w.Counts(id.Index)
}

// runs reports whether a run is one that its home shall execute.
func (n *Node) runs(s *state.Slot, id runtime.RunID) bool {
	for _, revision := range []string{s.Run.Revision, s.Run.Prev} {
		if revision != "" && string(id) == string(s.RunID(revision, n.name)) {
			return true
		}
	}
	return false
}

// homed remembers the homes that a slot was ever given.
func (au *auditor) homed(slot state.SlotID, home state.Home) {
	if au.homes[slot] == nil {
		au.homes[slot] = map[string]bool{}
	}
	au.homes[slot][home.Node] = true
}

// host judges what runs on a node's host now.
func (au *auditor) host(n *Node) {
	w := au.w
	pods := n.host.Statuses(w.now)
	w.bad = append(w.bad, check.Allocatable(n.name, room, pods, n.request)...)
	w.sets.auditTwice(n, pods)
	w.volumes.auditAway(n, pods)
	clear(n.running)
	if n.former {
		w.returns.auditFormer(n, pods)
		return
	}
	if w.inits.played {
		w.inits.audit(n, pods)
	}
	for _, p := range pods {
		id, err := state.ParseSlotID(p.Slot)
		if err != nil || !au.bare[id.Workload] || len(au.homes[id]) > 1 || !alive(&p) {
			continue // of a slot with two homes, each side of a partition runs its own
		}
		n.running[id] = true
		for _, other := range w.nodes {
			if other != n && other.running[id] {
				w.violate("anytime: bare pod %s/%s runs on %s and on %s", p.Namespace, p.Name, n.name, other.name)
			}
		}
	}
}

func alive(p *runtime.Status) bool {
	for i := range p.Containers {
		if p.Containers[i].State == runtime.Running {
			return true
		}
	}
	return false
}

func siblings(rec *crdt.Record) int {
	count := 0
	if live := rec.Live(); live != nil {
		for _, r := range live.Registers {
			count += len(r.Siblings)
		}
	}
	return count
}

func vectorOf(rec *crdt.Record) crdt.Vector {
	if rec == nil {
		return nil
	}
	return rec.Vector
}

// startedOnce reports containers that were started anew although nobody stopped
// their pod and the power stayed on: a copy that was kept, and yet restarted.
func (au *auditor) startedOnce(n *Node) {
	if n.powerCuts > 0 {
		return
	}
	for start, times := range n.host.Starts() {
		if times > 1 && !n.stopped[start.ID] {
			au.w.violate("anytime: %s started %s of run %s, attempt %d, %d times", n.name, start.Container, start.ID, start.Attempt, times)
		}
	}
}

// facts keeps the newest things that were said, for transcripts.
type facts struct {
	keep bool
	list []saidFact
}

type saidFact struct {
	at   time.Duration
	node string
	core.Fact
}

func (f *facts) take(n *Node, fact core.Fact) {
	if f.keep {
		f.list = append(f.list, saidFact{n.w.now, n.name, fact})
	}
}

// sent looks whether all that a frame carries is on disk here.
func (au *auditor) sent(n *Node, frame []byte) {
	w := au.w
	w.snapshots.judgeTold(n, frame)
	w.receipts.sent(n, frame)
	records := core.RecordsIn(frame)
	if core.IsChunk(frame) && len(records) > 0 {
		w.Counts.Pulls++
	}
	for key, packed := range records {
		if rec, err := crdt.Decode(packed); err == nil {
			n.released("sent", key, rec)
		}
	}
}

// released judges a record that leaves a node's inside. Only what other nodes have written to renew a lock may be missing on its disk.
func (n *Node) released(how string, key state.Key, rec *crdt.Record) {
	if rec == nil || !state.MayLock(key.Resource()) || !n.renewedByOthers(key, rec) {
		n.w.ledger.Released(n.name, how, key, rec, n.disk.written)
	}
}

// renewedByOthers compares the holders itself, so that it also catches a state.Renewed that is too generous.
func (n *Node) renewedByOthers(key state.Key, rec *crdt.Record) bool {
	if !state.Agreed(rec.Live()) || rec.Vector[n.replica] > n.disk.written(key)[n.replica] {
		return false
	}
	stored := n.disk.record(key)
	return state.Renewed(key, stored, rec) && bytes.Equal(stored.Live().Registers[holderPath].Value, rec.Live().Registers[holderPath].Value)
}
