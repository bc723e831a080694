package state

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
)

// Taken says that a slot has taken over a pod that was running already: one that its workload has adopted, or that another
// one has released. Only one run of the slot is meant, so a deletion, a move or a rollout ends it as it ends any other.
type Taken struct {
	Run      RunID  `json:"run"`
	As       RunID  `json:"as"`       // the run of this slot in whose place it is
	Revision string `json:"revision"` // of that run
	Name     string `json:"name"`
	UID      string `json:"uid"`
	// Hops counts how often the pod has changed hands. Where two slots have taken it, it belongs to the later one.
	Hops int `json:"hops"`
}

// The registers that a handover writes.
const (
	SlotTaken    = "/taken"
	RevisionSet  = "/replicaSet" // the name of the ReplicaSet that a Deployment has adopted with a revision
	PodRevision  = "#revision"   // of a released Pod: the revision that it had in its workload
	OrphanedPath = "#orphaned"   // true: a workload that is being deleted has released its pods
)

// RunID names the run of the slot at a revision on a node.
func (s *Slot) RunID(revision, node string) RunID {
	id := MakeRunID(s.ID, revision, node, s.Run.Nonce)
	if id == s.Taken.As {
		return s.Taken.Run
	}
	return id
}

// Succeeding is the register by which an object answers to the UID that it was shown with before it was stored.
func Succeeding(uid string) (path string, value []byte) { return formerPrefix + uid, present }

// Selector says which pods are a workload's. It matches none if there is none.
func (w *Workload) Selector() labels.Selector {
	if w.Job != nil {
		return labels.SelectorFromSet(labels.Set{JobUIDLabel: w.ObjectUID.String()})
	}
	spec, _ := w.Object["spec"].(map[string]any)
	var said metav1.LabelSelector
	var into any = &said
	if w.Key.Resource() == ReplicationControllers {
		into = &said.MatchLabels
	}
	err := Convert(spec["selector"], into)
	selector, invalid := metav1.LabelSelectorAsSelector(&said)
	if err != nil || invalid != nil || selector.Empty() {
		return labels.Nothing()
	}
	return selector
}

// StoredRegisters are those of an object that holon itself creates.
func StoredRegisters(key Key, object any) (map[string][]byte, error) {
	value, err := Unstructured(object)
	if err != nil {
		return nil, err
	}
	meta, _ := value["metadata"].(map[string]any)
	for _, field := range []string{"name", "namespace", "uid", "generation"} {
		delete(meta, field)
	}
	for _, field := range []string{"apiVersion", "kind", "status"} {
		delete(value, field)
	}
	return builtin.Of(key).Flatten(value)
}

// ReleasedRevision is the revision that a Pod had in the workload that has released it; empty if it has been changed since.
func ReleasedRevision(w *Workload, pod *crdt.Object) (revision string) {
	if w.Generation > 1 || DecodeRegisters(w.Key, pod, map[string]any{PodRevision: &revision}) != nil {
		return ""
	}
	return revision
}

// Pod is the typed form of Value.
func (p *PodFace) Pod() (*corev1.Pod, error) {
	value, err := p.Value()
	if err != nil {
		return nil, err
	}
	var pod corev1.Pod
	return &pod, Convert(value, &pod)
}
