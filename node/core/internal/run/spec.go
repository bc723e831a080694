package run

import (
	"cmp"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/podspec"
	"holon/node/network"
	"holon/runtime"
)

// specs turns a run into what the runtime makes a pod from.
type specs struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	cluster  *workload.Cluster
	storage  *storage.Storage
	fences   *fences.Fences
	services Services
	table    *table

	rootCA string
}

// specify adds to an order what the runtime makes a pod from, as the records say now.
func (sp *specs) specify(r *record, o *Order) (err error) {
	pod := sp.podOf(r)
	if o.Spec, o.Sealed, err = pod.Spec(); err != nil {
		return err
	}
	if err := sp.table.giveDevices(r, o.Spec); err != nil {
		return err
	}
	if o.Fence = sp.fences.Of(r.id).Fence; o.Fence != 0 {
		for i := range o.Spec.Containers {
			c := &o.Spec.Containers[i]
			c.Env = append(c.Env, runtime.Env{Name: state.FenceEnv, Value: strconv.FormatUint(o.Fence, 10)})
		}
	}
	credentials, absent := pod.PullSecrets()
	o.Sealed, o.NoPullSecret = append(o.Sealed, credentials...), absent
	return nil
}

func (sp *specs) podOf(r *record) *podspec.Pod {
	return &podspec.Pod{
		Workload: r.workload, Template: sp.madeFrom(r), Slot: r.slot.ID, Run: r.id, Created: r.created, Begun: sp.table.pod(r).Begun(),
		Name: r.name(), UID: workload.PodUID(r.workload, &r.slot, r.id),
		Node: podspec.Node{
			Name: sp.env.Node, HostIP: sp.env.Host.HostIP, Allocatable: sp.env.Host.Allocatable, RootCA: sp.rootCA, DNS: sp.dns(), Network: sp.roster.Subnets.PodNetwork(),
			Resolver: &sp.env.Host.Resolver,
		},
		Sources: sources{sp, r}, Lasting: sp.services.Lasting,
	}
}

// dns is the address of the cluster's name server for pods; empty if this node has no data path.
func (sp *specs) dns() string {
	if place := &sp.env.Host.Network; place.Local.IsValid() {
		return place.DNS().String()
	}
	return ""
}

// sources answer what podspec asks about other objects for a run.
type sources struct {
	specs *specs
	r     *record
}

func (s sources) Record(key state.Key) *crdt.Record { return s.specs.env.Records.Record(key) }
func (s sources) Services(namespace string) []network.Service {
	return s.specs.services.InNamespace(namespace)
}
func (s sources) API() network.Service { return s.specs.services.API() }
func (s sources) Timed() bool          { return s.specs.timed() }

func (s sources) Volume(use *state.ClaimUse) (string, error) {
	return s.specs.storage.VolumeOf(s.specs.table.mounts(s.r), use)
}

func (s sources) Marks() (labels, annotations map[string]any) {
	face := s.specs.cluster.Face(s.r.workload, s.r.slot.ID, s.specs.env.Node, &state.RunStatus{Run: s.r.id, Revision: s.r.revision, Slot: s.r.slot.ID})
	return face.Marks(map[string]any{})
}

// timed reports whether the time is known by which tokens end.
func (sp *specs) timed() bool {
	t, ok := sp.env.Clocks.Now(sp.env.Now, sp.statuses.Believed)
	return ok && t.UnixMilli() >= clock.First
}

// madeFrom is the template of a run with what pods are given besides.
func (sp *specs) madeFrom(r *record) *corev1.PodTemplateSpec {
	account := cmp.Or(r.template.Spec.ServiceAccountName, state.DefaultAccount)
	if !sp.env.Host.Runtime.OwnFiles || !podspec.GetsAccess(r.template, sp.env.Records.Record(state.MakeKey(state.ServiceAccounts, r.workload.Namespace, account))) {
		return r.template
	}
	if r.given.from != r.template {
		r.given.from, r.given.made = r.template, podspec.WithAccess(r.template)
	}
	return r.given.made
}

// tokenAge is how often the tokens of a pod are renewed; 0: it has none. One that was made before
// this node knew the time may lack them.
func (sp *specs) tokenAge(r *record) time.Duration {
	age := podspec.TokenAge(sp.madeFrom(r))
	if !sp.timed() {
		age = min(age, orderRetryMax)
	}
	return age
}
