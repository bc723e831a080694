package testnet

import (
	"time"

	"holon/node/core"
	"holon/runtime"
)

// probesFeature: containers have probes, which they fail for a while.
var probesFeature = feature{
	name:  "probes",
	tune:  func(h *history) { h.calmFor(time.Minute) },
	rises: []string{"ProbesFailed", "ProbeKills"},
	join: func(w *World) role {
		w.probes.played = true
		return role{operate: w.probes.operate, often: 2, calm: w.probes.calm}
	},
}

// probes answers for containers that are probed or have hooks.
type probes struct {
	part
	ails map[ailment]bool // whether it does not answer at all
	take time.Duration    // how much longer than usual an answer takes
}

func (pb *probes) operate(*Node) { pb.sicken("Startup", "Liveness", "Readiness") }

func (pb *probes) calm() { clear(pb.ails) }

// ailment is a kind of probe that containers of an image, or on a node, do not pass.
type ailment struct{ of, kind string }

// attempt answers a probe after a moment, or when its time is up.
func (pb *probes) attempt(n *Node, p core.Probe) {
	w := pb.w
	well, wait := pb.fares(n, p.Target, p.Kind, time.Duration(p.Spec.TimeoutSeconds)*time.Second)
	wait += pb.take
	if w.inits.played {
		w.inits.noteStartup(n, p, well)
	}
	if !well {
		w.Counts.ProbesFailed++
	}
	boot := n.boot
	w.after(wait, func() {
		n.guarded(boot, func() { n.step(core.Probed{Probe: p, OK: well, Output: "it is ill"}) })
	})
}

// tellStarted answers for the hook of a container.
func (pb *probes) tellStarted(n *Node, h core.Hook) {
	well, wait := pb.fares(n, h.Target, postStart, time.Second)
	pb.w.Counts.Hooks++
	boot := n.boot
	pb.w.after(wait, func() {
		n.guarded(boot, func() { n.step(core.Hooked{Hook: h, OK: well, Output: "it is ill"}) })
	})
}

// postStart is the ailment of containers whose hooks fail.
const postStart = "PostStart"

// fares draws how a container answers to a kind of question, and after which time.
func (pb *probes) fares(n *Node, t core.Target, kind string, timeout time.Duration) (well bool, wait time.Duration) {
	well, wait = true, time.Duration(1+pb.rng.IntN(20))*time.Millisecond
	for _, of := range []string{n.name, imageOf(n.specs[t.Run], t.Container)} {
		if hangs, ails := pb.ails[ailment{of, kind}]; ails {
			if well = false; hangs {
				wait = timeout
			}
		}
	}
	return well, wait
}

func imageOf(spec runtime.Spec, container string) string {
	for _, c := range spec.Containers {
		if c.Name == container {
			return c.Image
		}
	}
	return ""
}

// sicken has what is on a node fail one of these kinds of probe for a while.
func (pb *probes) sicken(kinds ...string) {
	w := pb.w
	a := ailment{pb.anyNode().name, kinds[pb.rng.IntN(len(kinds))]}
	w.did("%s of what is on %s fails", a.kind, a.of)
	pb.ails[a] = pb.rng.IntN(2) == 0
	w.after(time.Second+time.Duration(pb.rng.Int64N(int64(5*time.Second))), func() { delete(pb.ails, a) })
}

// addTo draws those of a container: all, some or none.
func (pb *probes) addTo(container map[string]any) {
	for _, kind := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
		if pb.rng.IntN(2) == 0 {
			container[kind] = map[string]any{
				"tcpSocket": map[string]any{"port": int64(80)}, "timeoutSeconds": int64(1), "periodSeconds": int64(1 + pb.rng.IntN(2)),
				"successThreshold": int64(1), "failureThreshold": int64(1 + pb.rng.IntN(3)), "initialDelaySeconds": int64(pb.rng.IntN(3)),
			}
		}
	}
}
