package testnet

import (
	"errors"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
	"holon/runtime/runtimetest"
	"holon/testnet/check"
)

// A node and its container host.

func (n *Node) tellHost() {
	n.step(core.HostChanged{Host: core.Host{
		Wall: n.clock.reads(n.w.now), Spare: n.w.pressure.spare(n), Enforcement: state.Enforcement{Able: n.enforces},
		Runtime: runtime.Info{Name: "sim", Guards: true, Suspends: true}, RuntimeError: n.down, NetworkError: n.condition.noNetwork,
		Allocatable: n.room(), HostIP: n.hostIP(), Addresses: n.addresses(), Devices: n.devices,
	}})
}

func (n *Node) room() state.Resources {
	if n.w.cfg.Bug == OpenDoor {
		return state.Resources{CPU: 1 << 40, Memory: 1 << 50, Pods: 1 << 20}
	}
	return room
}

func (n *Node) observe() {
	pods, err := n.host.Pods(n.w.now)
	if err != nil || n.w.now < n.blindUntil {
		return
	}
	volumes, _ := n.host.Volumes() // it answers, or Pods would not have
	n.w.cargo.write(n, pods)
	n.step(core.Observed{Pods: pods, Volumes: append([]string{}, volumes...), Staged: n.w.cargo.stagedOn(n)})
	here := map[runtime.RunID]bool{}
	for _, p := range pods {
		here[p.ID] = true
	}
	for _, id := range slices.Sorted(maps.Keys(n.stops)) {
		if !here[id] {
			o := n.stops[id]
			delete(n.stops, id)
			n.step(core.Ordered{Order: o})
		}
	}
	n.w.auditor.host(n)
}

func (n *Node) request(id runtime.RunID) state.Resources {
	spec := n.specs[id]
	sum := state.Resources{Pods: 1}
	for _, c := range spec.Containers {
		sum.CPU += c.CPURequest
	}
	return sum
}

func nobodyWaits(spec runtime.Spec) *runtime.Spec {
	spec.Containers = slices.Clone(spec.Containers)
	for i := range spec.Containers {
		spec.Containers[i].Waits = false
	}
	return &spec
}

// pollHost watches the host as a runtime's event stream does.
func (n *Node) pollHost(boot int) {
	next := n.host.Next(n.w.now)
	wait := min(500*time.Millisecond, max(next-n.w.now, 5*time.Millisecond))
	if next == runtimetest.Never {
		wait = 500 * time.Millisecond
	}
	n.w.after(wait, func() {
		if n.boot == boot && n.up {
			n.guarded(boot, n.observe)
			n.pollHost(boot)
		}
	})
}

// execute carries an order to the host after a moment.
func (n *Node) execute(o core.Order) {
	if o.Kind == core.Ensure {
		n.w.jobs.auditRedone(n, o.Spec)
	}
	boot := n.boot
	n.w.after(time.Duration(1+n.w.rng.IntN(20))*time.Millisecond+n.w.guards.lag(&o), func() {
		n.w.engines.awaitUnmount(n, &o, n.w.now+unmountPatience, func() { n.guarded(boot, func() { n.carryOut(o) }) })
	})
}

func (n *Node) carryOut(o core.Order) {
	err := n.w.engines.carryOut(n, &o)
	if n.condition.cannotStart && (o.Kind == core.Ensure || o.Kind == core.Restart) {
		err = errors.New("the OCI runtime has failed")
	}
	if err != nil {
		n.step(core.Ordered{Order: o, Err: typed(err)})
		return
	}
	switch o.Kind {
	case core.Ensure:
		n.specs[o.Run] = *o.Spec
		if n.w.cfg.Bug == AllAtOnce {
			o.Spec = nobodyWaits(*o.Spec)
		}
		err = n.host.Apply(n.w.now, *o.Spec)
	case core.Restart:
		n.w.Counts.Restarts++
		err = n.host.Start(n.w.now, *o.Spec, o.Container, o.Attempt)
	case core.Update:
		err = n.host.UpdateFiles(n.w.now, *o.Spec)
	case core.Resize: // the simulated host limits nothing
	case core.Discard:
		err = n.host.RemoveVolume(n.w.now, o.Volume)
	case core.Provision:
		if o.Fill.Claim != "" {
			err = n.w.restores.fill(n, o)
		} else {
			err = n.host.MakeVolume(n.w.now, o.Volume)
		}
		if err == nil {
			n.w.engines.made(n, o.Volume)
		}
	case core.Rename:
		if state.Replicated(o.Volume) {
			if err = n.host.RenameVolume(n.w.now, o.Volume, o.NewName); err == nil && n.w.trash.heirs[shelf{n.host, o.Volume}] == o.NewName {
				n.w.Counts.ReplicatedUndeleted++
			}
		} else {
			err = n.w.trash.rename(n, o)
		}
	case core.Kill:
		n.w.Counts.ProbeKills++
		err = n.host.StopContainer(n.w.now, o.Run, o.Container, o.Attempt, o.Grace)
	case core.Stop:
		if n.w.cfg.Bug == KeepRuns {
			n.step(core.Ordered{Order: o})
			return
		}
		if err = n.host.Stop(n.w.now, o.Run, o.Grace); err == nil {
			n.stops[o.Run] = o
			n.observe()
			return
		}
	}
	n.w.guards.started(n, &o)
	n.observe()
	n.step(core.Ordered{Order: o, Err: typed(err)})
}

func typed(err error) *runtime.Error {
	if err == nil {
		return nil
	}
	var e *runtime.Error
	if errors.As(err, &e) {
		return e
	}
	return &runtime.Error{Kind: runtime.Failed, Err: err}
}
func newHost(w *World, name string) *runtimetest.Host {
	startDelay := 300 * time.Millisecond
	if w.instantStarts { // guards have to see the instant of a start, and delay the order instead
		startDelay = 0
	}
	return runtimetest.NewHost(runtimetest.HostConfig{
		Node: name, StartDelay: startDelay, RemoveDelay: 50 * time.Millisecond, Program: w.program,
		OnHost: w.cfg.Moves, InTurn: w.cfg.Services && w.cfg.Bug != ReuseIPs,
	})
}

// program is what containers do: most stay, those of a crashing image exit,
// those of one that is done as well, and those of a stubborn one take no hint.
func (w *World) program(_ runtime.Spec, c runtime.Container, attempt int) (runtimetest.Program, error) {
	p := runtimetest.Program{RunFor: runtimetest.Never, TermCode: 143, TermDelay: 20 * time.Millisecond}
	if len(c.Command) > 1 {
		p.Memory = memoryUsed[c.Command[1]]
	}
	switch c.Image {
	case check.Crashing:
		p.RunFor, p.ExitCode = 2*time.Second, 1
	case "done":
		p.RunFor = 2 * time.Second
	case "brief":
		p.RunFor = brief
	case "fickle": // which succeeds at the second try
		if p.RunFor = brief; attempt == 0 {
			p.ExitCode = 1
		}
	case "short0", "short1", "short2": // which do not last
		p.RunFor, p.ExitCode = time.Duration(c.Image[len(c.Image)-1]-'0')*700*time.Millisecond, 1
	case "stubborn":
		p.IgnoreTerm = true
	}
	return p, nil
}

// serves reports whether the program of a pod runs. It comes after any init containers and sidecars.
func serves(p *runtime.Status) bool {
	return len(p.Containers) > 0 && p.Containers[len(p.Containers)-1].State == runtime.Running
}
