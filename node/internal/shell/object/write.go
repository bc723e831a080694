package object

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	adoption "holon/node/internal/kube/defaults"
)

// Registers strips an object of what is not stored: what its key and record say,
// and what is derived.
func Registers(kind *state.Kind, object map[string]any) (map[string][]byte, error) {
	if object == nil {
		return nil, nil
	}
	stored := Copy(object)
	delete(stored, "apiVersion")
	delete(stored, "kind")
	delete(stored, "status")
	if meta, ok := object["metadata"].(map[string]any); ok {
		meta = Copy(meta)
		for _, field := range []string{"name", "namespace", "uid", "resourceVersion", "generation", "selfLink"} {
			delete(meta, field)
		}
		stored["metadata"] = meta
		if len(meta) == 0 {
			delete(stored, "metadata")
		}
	}
	if len(stored) == 0 {
		return map[string][]byte{}, nil
	}
	return kind.Flatten(stored)
}

// RegistersWithStatus is Registers with what is kept of the status.
func RegistersWithStatus(kind *state.Kind, object map[string]any) (map[string][]byte, error) {
	registers, err := Registers(kind, object)
	if registers == nil {
		return nil, err
	}
	status, err := kind.KeptStatus(object)
	maps.Copy(registers, status)
	return registers, err
}

// WithCreation stamps a new object with this node's wall clock, for display.
func WithCreation(object map[string]any) map[string]any {
	out := Copy(object)
	meta, _ := out["metadata"].(map[string]any)
	meta = Copy(meta)
	meta["creationTimestamp"] = time.Now().UTC().Format(time.RFC3339)
	out["metadata"] = meta
	return out
}

// NewUID makes a random UID.
func NewUID() (crdt.UID, error) {
	var u crdt.UID
	if _, err := rand.Read(u[:]); err != nil {
		return u, err
	}
	u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80 // version 4, RFC 9562
	return u, nil
}

// FoundedNamespaces are those that a new cluster has.
var FoundedNamespaces = []string{"default", "kube-public", defaults.ClusterRecord}

// Foundation is what every cluster has.
func Foundation(cluster string) []core.Mutate {
	var objects []core.Mutate
	for _, name := range FoundedNamespaces {
		registers := Created()
		if name == defaults.ClusterRecord {
			maps.Copy(registers, adoption.Founding())
		}
		objects = append(objects, core.Mutate{
			Key: state.MakeKey(state.Namespaces, "", name), Create: true,
			NewUID: state.DerivedUID("namespace", cluster, name), New: registers,
		})
	}
	return objects
}

// Created is the metadata of an object that holon makes by itself.
func Created() map[string][]byte {
	text, err := json.Marshal(time.Now().UTC().Format(time.RFC3339))
	if err != nil {
		panic(fmt.Sprintf("node: a time does not encode: %v", err))
	}
	return map[string][]byte{"/metadata/creationTimestamp": text}
}

// StatusChange is the write that changes some parts of a stored status. A part that neither before nor after has stays as it is.
func StatusChange[S any](key cache.Key, uid types.UID, before, after *S) holonv1.Mutation {
	object := func(status *S) map[string]any {
		value, err := runtime.DefaultUnstructuredConverter.ToUnstructured(status)
		if err != nil {
			panic(fmt.Sprintf("node: a %T does not encode: %v", status, err))
		}
		return map[string]any{"status": value}
	}
	return holonv1.Mutation{Key: key, UID: string(uid), Old: object(before), New: object(after), Status: true}
}
