package run

import (
	"strconv"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/workload"
	"holon/node/core/podspec"
	"holon/node/network"
	"holon/runtime"
)

// specify adds to an order what the runtime makes a pod from, as the records say now.
func (rn *Runner) specify(r *record, o *Order) (err error) {
	pod := rn.podOf(r)
	if o.Spec, o.Sealed, err = pod.Spec(); err != nil {
		return err
	}
	if err := rn.giveDevices(r, o.Spec); err != nil {
		return err
	}
	if o.Fence = rn.fences.Of(r.id).Fence; o.Fence != 0 {
		for i := range o.Spec.Containers {
			c := &o.Spec.Containers[i]
			c.Env = append(c.Env, runtime.Env{Name: state.FenceEnv, Value: strconv.FormatUint(o.Fence, 10)})
		}
	}
	credentials, absent := pod.PullSecrets()
	o.Sealed, o.NoPullSecret = append(o.Sealed, credentials...), absent
	return nil
}

func (rn *Runner) podOf(r *record) *podspec.Pod {
	return &podspec.Pod{
		Workload: r.workload, Template: rn.madeFrom(r), Slot: r.slot.ID, Run: r.id, Created: r.created, Begun: rn.pod(r).Begun(),
		Name: r.name(), UID: workload.PodUID(r.workload, &r.slot, r.id),
		Node: podspec.Node{
			Name: rn.env.Node, HostIP: rn.env.Host.HostIP, Allocatable: rn.env.Host.Allocatable, RootCA: rn.cfg.RootCA, DNS: rn.dns(), Network: rn.roster.Subnets.PodNetwork(),
			Resolver: &rn.env.Host.Resolver,
		},
		Sources: sources{rn, r},
	}
}

// dns is the address of the cluster's name server for pods; empty if this node has no data path.
func (rn *Runner) dns() string {
	if place := &rn.env.Host.Network; place.Local.IsValid() {
		return place.DNS().String()
	}
	return ""
}

// sources answer what podspec asks about other objects for a run.
type sources struct {
	rn *Runner
	r  *record
}

func (s sources) Record(key state.Key) *crdt.Record { return s.rn.env.Records.Record(key) }
func (s sources) Services(namespace string) []network.Service {
	return s.rn.services.InNamespace(namespace)
}
func (s sources) API() network.Service { return s.rn.services.API() }
func (s sources) Timed() bool          { return s.rn.timed() }

func (s sources) Volume(use *state.ClaimUse) (string, error) {
	return s.rn.storage.VolumeOf(s.rn.mounts(s.r), use)
}

func (s sources) Marks() (labels, annotations map[string]any) {
	face := s.rn.cluster.Face(s.r.workload, s.r.slot.ID, s.rn.env.Node, &state.RunStatus{Run: s.r.id, Revision: s.r.revision, Slot: s.r.slot.ID})
	return face.Marks(map[string]any{})
}

// timed reports whether the time is known by which tokens end.
func (rn *Runner) timed() bool {
	t, ok := rn.env.Clocks.Now(rn.env.Now, rn.statuses.Believed)
	return ok && t.UnixMilli() >= clock.First
}
