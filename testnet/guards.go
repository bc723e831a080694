package testnet

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

// guards are the lease files of all machines and the programs that watch them. They judge every start of a pod that runs at
// most once. A nil *guards is a world without voters.
type guards struct {
	part
	files  map[*Node]*leaseFiles
	fences map[string]fenced // the last start of each slot
	begun  map[string]bool   // Jobs of CronJobs that were started
}

// leaseFiles are in memory, so they go with the power.
type leaseFiles struct {
	powerCuts int
	guards    []core.Guard
}

type fenced struct {
	run   runtime.RunID
	fence uint64
}

// killMax is how long a guard may take to end its pod.
const killMax = 300 * time.Millisecond

func newGuards(p part) *guards {
	return &guards{part: p, files: map[*Node]*leaseFiles{}, fences: map[string]fenced{}, begun: map[string]bool{}}
}

func (g *guards) on(n *Node) *leaseFiles {
	if f := g.files[n]; f == nil || f.powerCuts != n.powerCuts {
		g.files[n] = &leaseFiles{powerCuts: n.powerCuts}
	}
	return g.files[n]
}

func (f *leaseFiles) allow(run runtime.RunID, fence uint64, now time.Duration) bool {
	return slices.ContainsFunc(f.guards, func(g core.Guard) bool { return g.Run == run && g.Fence == fence && now < g.Until })
}

// configure gives a daemon that starts what the one before has left.
func (g *guards) configure(n *Node, cfg *core.Config) {
	if g != nil {
		cfg.Votes, cfg.Guarded = true, slices.Clone(g.on(n).guards)
	}
}

// tell writes lease files as the shell does: before a Ready is stored only those that end sooner.
func (g *guards) tell(n *Node, told []core.Guard, stored bool) {
	for _, one := range told {
		if !stored && !one.Sooner {
			continue
		}
		f := g.on(n)
		f.guards = slices.DeleteFunc(f.guards, func(o core.Guard) bool { return o.Run == one.Run && o.Fence == one.Fence })
		if one.Until != 0 {
			f.guards = append(f.guards, one)
		}
		g.w.after(max(one.Until-g.w.now, 0)+time.Duration(g.rng.Int64N(int64(killMax))), func() { g.watch(n, one.Run) })
	}
}

func (g *guards) watch(n *Node, run runtime.RunID) {
	w, spec := g.w, n.specs[run]
	if w.cfg.Bug == GuardInside && (!n.up || n.paused) || len(spec.Containers) == 0 || g.on(n).allow(run, fenceOf(&spec), w.now) {
		return
	}
	if n.host.Kill(w.now, run, spec.Containers[0].Name) {
		w.did("the guard on %s kills %s", n.name, spec.Name)
		w.Counts.Fenced++
	}
}

func fenceOf(spec *runtime.Spec) (fence uint64) {
	for _, e := range spec.Containers[0].Env {
		if e.Name == state.FenceEnv {
			fence, _ = strconv.ParseUint(e.Value, 10, 64)
		}
	}
	return fence
}

// lapsed reports whether a pod has had a lease, which is over.
func (g *guards) lapsed(n *Node, spec *runtime.Spec) bool {
	return g != nil && fenceOf(spec) != 0 && !g.on(n).allow(spec.ID, fenceOf(spec), g.w.now)
}

// lag is how much longer than usual the runtime takes with an order.
func (g *guards) lag(o *core.Order) time.Duration {
	if g == nil || o.Fence == 0 || !g.w.agreement.storms() || g.rng.IntN(6) > 0 {
		return 0
	}
	return time.Duration(g.rng.Int64N(int64(12 * time.Second)))
}

// started follows an order that may have started a container. Without a lease its guard lets no program begin.
func (g *guards) started(n *Node, o *core.Order) {
	if g == nil || o.Kind != core.Ensure && o.Kind != core.Restart || !runsOnce(o.Spec.Labels["app"]) || !n.executes(o.Run) {
		return
	}
	w, name := g.w, slotName(o.Spec)
	if !g.on(n).allow(o.Run, o.Fence, w.now) && o.Fence != 0 && w.cfg.Bug != NoStartGate {
		n.host.Kill(w.now, o.Run, o.Spec.Containers[0].Name)
		return
	}
	w.did("%s starts %s with fence %d", n.name, o.Spec.Name, o.Fence)
	w.Counts.FencedStarts++
	for _, other := range w.machines() {
		for _, p := range other.host.Statuses(w.now) {
			if spec := other.specs[p.ID]; p.ID != o.Run && alive(&p) && slotName(&spec) == name {
				w.violate("anytime: %s runs twice: %s starts it with fence %d, and %s has it with %d", name, n.name, o.Fence, other.name, fenceOf(&spec))
			}
		}
	}
	last, now := g.fences[name], fenced{o.Run, fenceOf(o.Spec)}
	if now != last && now.fence <= last.fence {
		w.violate("anytime: %s starts %s with fence %d after %d", n.name, name, now.fence, last.fence)
	}
	if job := o.Spec.Labels[state.JobNameLabel]; strings.HasPrefix(job, "once-cron") && now != last {
		if job += " of generation " + strconv.FormatUint(now.fence>>32, 10); g.begun[job] {
			w.violate("anytime: %s starts %s a second time", n.name, job)
		}
		g.begun[job] = true
	}
	g.fences[name] = now
}

// slotName names a slot across all lives of its workload.
func slotName(spec *runtime.Spec) string {
	return spec.Labels["app"] + "/" + spec.Slot[strings.LastIndexByte(spec.Slot, '-')+1:]
}

func (n *Node) executes(run runtime.RunID) bool {
	return slices.ContainsFunc(n.host.Statuses(n.w.now), func(p runtime.Status) bool { return p.ID == run && alive(&p) })
}
