package testnet

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// sicknessFeature: parts of the machines hang, fail or slow down while the rest goes on, and the switch reboots.
var sicknessFeature = feature{
	name:  "sickness",
	needs: []string{"replicated"},
	rises: []string{"SickParts", "SickPrimaries", "Hiccups", "CutOffFreezes", "CutOffThaws"},
	join: func(w *World) role {
		return role{fault: w.sickness.fault, calm: w.sickness.calm, await: w.sickness.judge}
	},
}

// sickness breaks those parts, plays the shell that watches them, and has the rules H1 to H3 of node/internal/shell/health.
type sickness struct {
	part
	cures []func()
}

// condition is how the parts of one machine are.
type condition struct {
	health      core.Health
	diskStuck   bool
	unsynced    []func() // what waits for that disk, in order
	noNetwork   string
	cannotStart bool
}

// hangNoticed is how long the shell takes to call a part hung.
const hangNoticed = 22 * time.Second

// An illness strikes one part of a machine, and returns its cure. A harmless one must not disturb the database.
type illness struct {
	name     string
	harmless bool
	strike   func(*Node) (cure func())
}

var illnesses = []illness{
	{"a hung disk", false, func(n *Node) func() { return n.stopDisk(hangNoticed) }},
	{"a dead disk", false, func(n *Node) func() { return n.stopDisk(0) }},
	{"a slow disk", true, func(n *Node) func() {
		n.disk.slow = 800 * time.Millisecond
		return func() { n.disk.slow = 0 }
	}},
	{"a hung disk process", false, func(n *Node) func() { return n.stopEngine(hangNoticed) }},
	{"a silent runtime", true, (*Node).silenceRuntime},
	{"a silent runtime and dead containers", false, func(n *Node) func() {
		cure := n.silenceRuntime()
		n.condition.health.Exited = n.killWriters()
		n.tellHealth()
		return cure
	}},
	{"containers that cannot start", false, func(n *Node) func() {
		n.condition.cannotStart = true
		n.killWriters()
		return func() { n.condition.cannotStart = false }
	}},
	{"a network process that does not return", false, func(n *Node) func() {
		n.setNetwork("the network agent does not answer")
		return func() { n.setNetwork("") }
	}},
	{"a hung daemon", false, func(n *Node) func() { return n.w.stopDaemon(n) }},
}

func (n *Node) tellHealth() {
	n.guarded(n.boot, func() { n.step(core.HealthChanged{Health: n.condition.health}) })
}

// notice has the shell report a part after a time, until cure is called.
func (n *Node) notice(after time.Duration, part *string) (cure func()) {
	cured := false
	n.w.after(after, func() {
		if !cured {
			*part = "it makes no progress"
			n.tellHealth()
		}
	})
	return func() {
		cured, *part = true, ""
		n.tellHealth()
	}
}

func (n *Node) stopEngine(noticedAfter time.Duration) (cure func()) {
	resume, forget := n.w.engines.on(n).stop(), n.notice(noticedAfter, &n.condition.health.Volumes)
	return func() {
		resume()
		forget()
	}
}

func (n *Node) stopDisk(noticedAfter time.Duration) (cure func()) {
	c := &n.condition
	c.diskStuck = true
	resume, forget := n.stopEngine(noticedAfter), n.notice(noticedAfter, &c.health.Disk)
	return func() {
		waiting := c.unsynced
		c.diskStuck, c.unsynced = false, nil
		for _, synced := range waiting {
			synced()
		}
		resume()
		forget()
	}
}

// afterSync goes on with a Ready when the disk has it, and all before it.
func (n *Node) afterSync(wait time.Duration, writes bool, synced func()) {
	n.w.after(wait, func() {
		if c := &n.condition; c.diskStuck && (writes || len(c.unsynced) > 0) {
			c.unsynced = append(c.unsynced, synced)
		} else {
			synced()
		}
	})
}

func (n *Node) silenceRuntime() (cure func()) {
	n.setRuntime("the runtime does not answer")
	return func() {
		n.condition.health.Exited = nil
		n.setRuntime("")
		n.tellHealth()
	}
}

func (n *Node) setNetwork(failure string) {
	n.condition.noNetwork = failure
	n.guarded(n.boot, n.tellHost)
}

func hasReplicated(p *runtime.Status) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.Claims)), state.Replicated)
}

func (n *Node) killWriters() (killed []runtime.RunID) {
	for _, p := range n.host.Statuses(n.w.now) {
		for _, c := range p.Containers {
			if hasReplicated(&p) && n.host.Kill(n.w.now, p.ID, c.Name) {
				killed = append(killed, p.ID)
			}
		}
	}
	return killed
}

// suspend carries out that part of a Ready, and wants no frozen pod to go on once another node has taken over (H3).
func (sk *sickness) suspend(n *Node, s runtime.Suspension) {
	w := sk.w
	for _, p := range n.host.Statuses(w.now) {
		if !p.Suspended || !alive(&p) || slices.Contains(s.Frozen, p.ID) || slices.Contains(s.Killed, p.ID) {
			continue
		}
		for _, volume := range slices.Sorted(maps.Values(p.Claims)) {
			served, terms := w.engines.on(n).served[volume], w.engines.chronicle(volume).terms
			if served != nil && served.term != nil && served.term != terms[len(terms)-1] {
				w.violate("anytime: %s thaws %s, although another node has taken over %s (H3)", n.name, p.Name, volume)
			}
		}
	}
	n.host.Suspend(w.now, s)
}

func (sk *sickness) strike(n *Node, ill illness) (cure func()) {
	sk.w.did("%s has %s", n.name, ill.name)
	sk.w.Counts.SickParts++
	undo := ill.strike(n)
	return func() {
		if undo != nil {
			sk.w.did("%s no longer has %s", n.name, ill.name)
			undo()
			undo = nil
		}
	}
}

// rebootSwitch leaves every machine alone for a time.
func (sk *sickness) rebootSwitch(away time.Duration) {
	for _, n := range sk.w.nodes {
		sk.w.net.isolate(n)
	}
	sk.w.Run(away)
	sk.w.net.heal()
}

func (sk *sickness) within(most time.Duration) time.Duration {
	return time.Duration(sk.rng.Int64N(int64(most)))
}

func (sk *sickness) fault() {
	if sk.rng.IntN(6) == 0 {
		sk.rebootSwitch(sk.within(10 * time.Second))
		return
	}
	cure := sk.strike(sk.anyNode(), illnesses[sk.rng.IntN(len(illnesses))])
	sk.cures = append(sk.cures, cure)
	sk.w.after(sk.within(40*time.Second), cure)
}

func (sk *sickness) calm() {
	for _, cure := range sk.cures {
		cure()
	}
}
