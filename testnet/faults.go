package testnet

import (
	"maps"
	"slices"
	"time"

	"holon/node/core"
)

// faults break the machines of a world, and let them recover.
type faults struct {
	part
	pace pace // of the history; zero on a stage
}

// fault breaks something, or lets something broken recover.
func (ft *faults) fault() {
	w := ft.w
	n := ft.anyNode()
	k := ft.rng.IntN(100)
	if ft.pace.blackouts && k >= 40 {
		k = 40 + k%40
	}
	switch {
	case k < 18:
		w.net.partition()
	case k < 24:
		w.net.oneWay()
	case k < 40:
		w.net.heal()
	case k < 52:
		ft.crash(n, false)
	case k < 64:
		ft.crash(n, true)
	case k < 80:
		ft.recover()
	case k < 86:
		ft.pause(n)
	case k < 93:
		ft.killContainer(n)
	case k < 95:
		ft.runtimeDown(n)
	case k < 96:
		ft.restart(n)
	case ft.pace.honestDisks && !ft.joinsKnown(n):
	case k < 97 || k < 98 && ft.pace.honestDisks:
		ft.rollBack(n, true)
	case k < 98:
		ft.rollBack(n, false)
	default:
		ft.loseDisk(n)
	}
	if ft.rng.IntN(3) == 0 {
		ft.copyDisk(ft.anyNode())
	}
}

// admittedLately is how long whoever has admitted somebody keeps its disk: a join
// that is lost with the only disk that holds it has to be repeated by the user.
const admittedLately = 10 * time.Second

// crash ends a daemon; with power also its containers. What its disk had not
// synced is gone.
func (ft *faults) crash(n *Node, power bool) {
	w := ft.w
	if !n.up {
		return
	}
	w.reach.note()
	w.did("crash %s, power cut: %v", n.name, power)
	n.up, n.paused, n.backlog = false, false, nil
	n.boot++
	maps.DeleteFunc(w.volumes.away, func(at awayRun, _ time.Duration) bool { return at.node == n.name }) // it stops nothing meanwhile
	if power {
		w.Counts.PowerCuts++
		n.powerCuts++
		clear(n.running)
		n.path = dataPath{}
		w.lan.powerOff(n)
		w.engines.powerCut(n, false)
		n.host.Crash(w.now)
	} else {
		w.Counts.Crashes++
		n.host.CrashDaemon(w.now)
	}
	for _, other := range w.machines() {
		if other != n {
			w.net.cut(n, other)
		}
	}
	if !n.former { // what was acknowledged under its name since is its successor's
		w.ledger.Survived(n.name, n.disk.record)
	}
}

// cutPower also cuts that of a machine whose daemon is down already.
func (ft *faults) cutPower(n *Node) {
	ft.crash(n, true)
	n.host.Crash(ft.w.now)
	n.powerCuts++
	ft.w.engines.powerCut(n, false)
}

// joinsKnown reports whether the first node has heard of all that another one has admitted. A long split can outlast
// admittedLately (seed 4320 of the kind agreement).
func (ft *faults) joinsKnown(n *Node) bool {
	return !slices.ContainsFunc(ft.w.nodes, func(other *Node) bool { return other.admittedBy == n.peer && !ft.w.nodes[0].allowed[other.peer] })
}

// tears draws whether a node crashes once it has dropped what peers had deleted,
// before it does what follows from that.
func (ft *faults) tears(dropped bool) bool {
	return dropped && ft.w.stormy && ft.rng.IntN(ft.pace.tears) == 0
}

// restart ends a daemon that has said so and comes back soon.
func (ft *faults) restart(n *Node) {
	w := ft.w
	if !n.up || n.paused {
		return
	}
	w.Counts.Restartings++
	ft.announceRestart(n)
	boot := n.boot
	w.after(50*time.Millisecond, func() {
		if n.boot == boot && n.up {
			ft.crash(n, false)
			w.after(time.Second+time.Duration(ft.rng.Int64N(int64(2*time.Second))), func() {
				if n.boot == boot+1 && !n.up && !n.rejoining {
					n.start()
				}
			})
		}
	})
}

// announceRestart has a daemon ask the others to wait for it.
func (ft *faults) announceRestart(n *Node) {
	const away = 30 * time.Second
	n.awaitedUntil = ft.w.now + away
	n.ask(core.Restarting{For: away}, func(core.Ack) {})
}

func (ft *faults) recover() {
	w := ft.w
	for _, n := range w.nodes {
		if !n.up && !n.rejoining {
			n.start()
			return
		}
	}
	for _, old := range w.returns.formers {
		if old.returned && !old.up && !old.parted {
			w.returns.comeBack(old)
			return
		}
	}
}

// pause stops a daemon for a while.
func (ft *faults) pause(n *Node) {
	if n.up && !n.paused {
		ft.w.after(time.Duration(ft.rng.Int64N(int64(8*time.Second))), ft.stopDaemon(n))
	}
}

// stopDaemon does what SIGSTOP does.
func (ft *faults) stopDaemon(n *Node) (resume func()) {
	w, boot := ft.w, n.boot
	if !n.up || n.paused {
		return func() {}
	}
	w.Counts.Pauses++
	w.reach.note()
	w.did("pause %s", n.name)
	n.paused, n.pausedAt = true, w.now
	return func() {
		if n.boot == boot && n.paused {
			n.resume()
		}
	}
}

func (n *Node) resume() {
	n.w.reach.note()
	n.w.reach.slept(n, n.w.now-n.pausedAt)
	n.w.did("resume %s", n.name)
	n.paused = false
	late := n.backlog
	n.backlog = nil
	for _, do := range late {
		do()
	}
}

func (ft *faults) killContainer(n *Node) {
	w := ft.w
	for _, p := range n.host.Statuses(w.now) {
		for _, c := range p.Containers {
			if n.host.Kill(w.now, p.ID, c.Name) {
				w.did("kill %s of %s on %s", c.Name, p.Name, n.name)
				w.Counts.Kills++
				return
			}
		}
	}
}

func (ft *faults) runtimeDown(n *Node) {
	if !n.up || n.down != "" {
		return
	}
	ft.w.Counts.RuntimeDowns++
	n.setRuntime("the runtime does not answer")
	ft.w.after(time.Duration(ft.rng.Int64N(int64(ft.pace.outage))), func() { n.setRuntime("") })
}

func (n *Node) setRuntime(down string) {
	n.w.did("runtime of %s down: %v", n.name, down != "")
	n.down = down
	n.host.SetDown(down != "")
	n.guarded(n.boot, n.tellHost)
}

// loseDisk burns a disk; the node joins again under its name.
func (ft *faults) loseDisk(n *Node) {
	if n.index == 0 || n.rejoining || ft.w.cfg.Nodes < 3 || ft.w.now-n.admittedAt < admittedLately {
		return
	}
	ft.burn(n)
}

func (ft *faults) burn(n *Node) {
	w := ft.w
	ft.crash(n, true)
	n.host.Crash(w.now) // also if only the daemon was down
	if w.returns.storms() && ft.rng.IntN(2) == 0 {
		w.returns.setAside(n)
	}
	n.host.Burn()
	w.engines.powerCut(n, true)
	w.lan.powerOff(n)
	n.path = dataPath{}
	n.powerCuts++
	w.did("%s loses its disk", n.name)
	w.Counts.DiskLosts++
	w.ledger.DiskLost(n.name)
	w.operators.diskLost(n)
	n.rejoining, n.burntAt = true, w.now
	w.members.rejoin(n)
}
