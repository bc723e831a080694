package run

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/node/core/internal/storage"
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

// outbox collects the orders for the next Ready.
type outbox struct {
	orders   []Order
	starting int // orders for runs that are under way and end nothing
}

// give orders something for a run, which is busy until the answer comes.
func (ob *outbox) give(r *record, o Order) {
	o.Run = runtime.RunID(r.id)
	r.busy = true
	if !o.Kind.Ends() {
		ob.starting++
	}
	ob.add(o)
}

// add orders something that no run waits for.
func (ob *outbox) add(o Order) { ob.orders = append(ob.orders, o) }
