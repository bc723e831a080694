package run

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/internal/storage"
	"holon/node/core/pod"
	"holon/node/core/podspec"
	"holon/runtime"
)

// OrderKind is what a runtime is told to do.
type OrderKind uint8

// The kinds of order.
const (
	Ensure    OrderKind = iota // Spec: make the pod exist
	Restart                    // Spec, Container, Attempt: start a container again
	Stop                       // Run, Grace: end the pod and remove it
	Kill                       // Run, Container, Attempt, Grace: end one attempt of a container, which stays
	Update                     // Spec: make its files what they are in Spec, while it runs
	Discard                    // Volume: remove it with what is in it
	Provision                  // Volume: make sure of it, for a claim that has none yet
	Rename                     // Volume, NewName: give it another name
	Resize                     // Spec: give its containers these limits, while they run
)

func (k OrderKind) String() string {
	return [...]string{"ensure", "restart", "stop", "kill", "update", "discard", "provision", "rename", "resize"}[k]
}

// Ends reports whether an order ends something, which may take its grace period.
func (k OrderKind) Ends() bool { return k == Stop || k == Kill || k == Discard }

// Order is an idempotent order to the runtime: the same one twice starts one
// container. The shell answers every one with Ordered.
type Order struct {
	Kind   OrderKind
	Run    runtime.RunID
	Spec   *runtime.Spec
	Sealed []podspec.SealedUse // values that Spec lacks until the shell has opened them
	// NoPullSecret names the Secrets for registries that are not there.
	NoPullSecret []string
	Container    string
	Attempt      int
	Grace        time.Duration
	// Notice is how long the pod goes on before it is told to end, so that nobody sends it connections any more.
	Notice time.Duration
	// Ends says what of Stop or Kill comes before the rest: groups of containers that end
	// one after the other, each once it has been told (all are told at the beginning).
	Ends [][]Ending
	// Fence, unless it is 0, is that of the lease under which the containers of Spec run.
	Fence   uint64
	NewName string
	Volume  string
	// Standby marks an Ensure or a Stop that is for a warm standby, and for no run.
	Standby bool
	// Fill, unless it is zero, is what Provision puts into the volume first. Until that is complete, the answer is Pulling.
	Fill storage.Fill

	sized *corev1.PodTemplateSpec // that a Resize is for
}

func (rn *Runner) order(r *record, o Order) {
	o.Run = runtime.RunID(r.id)
	r.busy = true
	if !o.Kind.Ends() {
		rn.starting++
	}
	rn.out.Orders = append(rn.out.Orders, o)
}

func (rn *Runner) discard(volume string) {
	rn.out.Orders = append(rn.out.Orders, Order{Kind: Discard, Volume: volume})
}

// Ordered takes the outcome of an order; err is nil if it was carried out.
func (rn *Runner) Ordered(o Order, err *runtime.Error) {
	if id := state.RunID(o.Run); o.Standby {
		if rn.standbys.ordered(&o, err); rn.runs[id] != nil {
			rn.dirty[id] = true
		}
		rn.podsChanged()
		return
	}
	if o.Kind == Discard {
		rn.storage.Discarded(o.Volume, err)
		return
	}
	if o.Kind == Rename {
		rn.storage.Renamed(o.Volume, err)
		return
	}
	if !o.Kind.Ends() {
		rn.starting = max(rn.starting-1, 0)
		maps.Copy(rn.dirty, rn.blocked)
		rn.blocked = map[state.RunID]bool{}
	}
	rn.podsChanged()
	r := rn.runs[state.RunID(o.Run)]
	if r == nil {
		return
	}
	arrived := r.arrived
	r.busy, r.arrived = false, false
	rn.dirty[r.id], rn.rejudge[r.slot.ID.Workload] = true, true
	if o.Kind == Resize {
		rn.resized(r, o.sized, err)
		return
	}
	if o.Kind == Update {
		if err != nil {
			rn.filesFailed(r, err)
		}
		return
	}
	if err == nil {
		r.failed, r.pulling, r.reason, r.message, r.retryAt = 0, 0, "", "", 0
		if o.Kind == Stop {
			rn.podEnded(r)
			rn.fences.Release(r.id)
			if pod := rn.seen[r.id]; pod.Claims != nil {
				rn.rejudgeSlotOf(&pod)
			}
			delete(rn.seen, r.id)
			rn.drop(r)
		}
		return
	}
	if err.Kind == runtime.Pulling { // no failure
		r.reason, r.message = string(err.Kind), err.Err.Error()
		if o.Kind == Provision {
			r.reason = state.Restoring
		}
		if !arrived {
			r.pulling = min(max(2*r.pulling, pullingFirst), pullingMax)
			r.retryAt = rn.env.Now + r.pulling
		}
		return
	}
	if o.Kind == Ensure && rn.pod(r).OnlyDebugs() {
		rn.giveUpDebugging(r, string(err.Kind), err.Error())
		return
	}
	r.pulling = 0
	r.failed++
	r.retryAt = rn.env.Now + pod.RetryAfter(err.Kind, r.failed)
	r.reason, r.message = string(err.Kind), err.Error()
	if o.Fill.Claim != "" {
		r.reason = state.RestoreFailed
	}
	if kind := err.Kind; (o.Kind == Ensure || o.Kind == Provision) && elsewhere(kind, r) {
		r.refused, r.admitted, rn.outside[r.id] = string(kind), false, true
	}
	if o.Kind == Stop {
		r.stopped = false
	}
	rn.env.Warn(r.about(), pod.FailureEvent(err.Kind, r.failed), "%s", r.message)
}

// Arrived ends the wait of a run for its image. An order under way may still say that it waits.
func (rn *Runner) Arrived(id runtime.RunID) {
	r := rn.runs[state.RunID(id)]
	switch {
	case r == nil:
	case r.busy:
		r.arrived = true
	case r.pulling != 0:
		r.pulling, r.retryAt = 0, 0
		rn.dirty[r.id] = true
		rn.pending = true
	}
}
