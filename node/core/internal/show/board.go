package show

import "holon/crdt/state"

// Board collects the derived API objects of a Step, and remembers what each was made from so that
// it is not published again unchanged. The parts after this one publish here too.
type Board struct {
	inputs map[state.Key]any
	out    []Derived
	uids   map[state.Key]string // see UID
}

// Derived is an API object (or holon's own explanation) that follows from the
// view; Value nil: it is gone.
type Derived struct {
	Key   state.Key
	Value map[string]any
	// Token is that of the stored record behind it, 0 if there is none.
	Token uint64
	Pod   *PodRef // nil: it is no pod
}

// PodRef says what a pod is the face of.
type PodRef struct {
	Workload state.Key
	Slot     state.SlotID
	Run      state.RunID
	Node     string // empty: not placed
}

// Shows reports whether an object was last made from these inputs.
func (b *Board) Shows(key state.Key, inputs any) bool {
	before, ok := b.inputs[key]
	return ok && before == inputs
}

// Outdated reports whether an object has to be published, because it was last made from other inputs
// or never, and remembers the inputs. They must be comparable.
func (b *Board) Outdated(key state.Key, inputs any) bool {
	if b.Shows(key, inputs) {
		return false
	}
	b.inputs[key] = inputs
	return true
}

// Publish shows an object. token is that of the record behind it, or 0.
func (b *Board) Publish(key state.Key, value map[string]any, token uint64) {
	b.out = append(b.out, Derived{Key: key, Value: value, Token: token})
}

// Retract says that an object is gone.
func (b *Board) Retract(key state.Key) {
	delete(b.inputs, key)
	b.out = append(b.out, Derived{Key: key})
}

// RetractIfShown is Retract for an object that Outdated may never have been asked about.
func (b *Board) RetractIfShown(key state.Key) {
	if _, shown := b.inputs[key]; shown {
		b.Retract(key)
	}
}

// UID is empty unless the Board had shown a pod, a ReplicaSet or a ControllerRevision under a key when it was last taken.
func (b *Board) UID(key state.Key) string { return b.uids[key] }

func (b *Board) noteUIDs() {
	for i := range b.out {
		switch d := &b.out[i]; d.Key.Resource() {
		case state.Pods, state.ReplicaSets, state.ControllerRevisions:
			meta, _ := d.Value["metadata"].(map[string]any)
			if b.uids[d.Key], _ = meta["uid"].(string); d.Value == nil {
				delete(b.uids, d.Key)
			}
		}
	}
}
