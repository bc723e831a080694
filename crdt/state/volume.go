package state

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt"
	"holon/crdt/state/valid"
)

// Volume is a PersistentVolume that a user has written: a path of a node, which holon shows to
// the pods of one claim. What is there is the user's; holon removes nothing of it. Life cycle:
//
//	Available -> Bound to a claim -> Released, once that is gone -> (claimRef removed: Available)
//
// Which claim has it follows from all claims and volumes, see Pair. The node with the data of the
// claim writes that down in claimRef, and itself in an annotation, for when the claim is gone.
type Volume struct {
	Key    Key
	UID    crdt.UID
	Name   string
	Born   crdt.Stamp
	Node   string // where the data began; empty: nowhere yet
	Ends   bool   // somebody has deleted it, and a finalizer holds it
	Object map[string]any
	Labels map[string]string
	Spec   corev1.PersistentVolumeSpec
}

// VolumeNode is the annotation of a Volume that names its Node. A user may remove it.
const VolumeNode = valid.VolumeNode

// The registers that holon itself writes in a user's volume.
const (
	VolumeClaimPath = "/spec/claimRef"
	VolumeNodePath  = "/metadata/annotations/holon.dev~1node"
)

// DecodeVolume reads a volume from its record; nil if it is gone.
func DecodeVolume(key Key, rec *crdt.Record) (*Volume, error) {
	var typed corev1.PersistentVolume
	obj, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	_, _, name := key.Split()
	if typed.Spec.NFS != nil {
		delete(typed.Annotations, VolumeNode)
	}
	return &Volume{
		Key: key, UID: obj.UID, Name: name, Born: rec.Live().Birth.Stamp, Node: typed.Annotations[VolumeNode], Ends: typed.DeletionTimestamp != nil,
		Object: obj.Value, Labels: typed.Labels, Spec: typed.Spec,
	}, nil
}

// Written reports whether the data of a claim is in a volume that a user has written.
func (c *Claim) Written() bool { return c.Volume != "" && WrittenVolume(c.Volume) }

// WrittenVolume reports whether a volume of this name is a user's, and not one that holon makes.
func WrittenVolume(name string) bool {
	_, own := ClaimOfVolume(name)
	return !own
}

// Taken gives what a node writes down in a volume of which it has the data of a claim; empty if
// that is there.
func (v *Volume) Taken(c *Claim) map[string][]byte {
	if v.Was(c) && v.Node == c.Node {
		return nil
	}
	if v.Remote() {
		return map[string][]byte{VolumeClaimPath: EncodeRegister(claimRef(c))}
	}
	return map[string][]byte{VolumeClaimPath: EncodeRegister(claimRef(c)), VolumeNodePath: EncodeRegister(c.Node)}
}

// CannotMount is the reason for which a node refuses a run that needs NFS, which does not work there.
const CannotMount = "CannotMount"

// Remote reports whether there is a volume, and its data is on an NFS server. Its claim is bound to no node.
func (v *Volume) Remote() bool { return v != nil && v.Spec.NFS != nil }

// WritesNFS reports whether the registers of a PersistentVolume say that it is on an NFS server.
func WritesNFS(registers map[string][]byte) bool {
	for path, value := range registers {
		if value != nil && strings.HasPrefix(path, "/spec/nfs") {
			return true
		}
	}
	return false
}

// ForMany reports whether a claim says that pods on several nodes may use it at once.
func (c *Claim) ForMany() bool {
	return slices.Contains(c.spec.AccessModes, corev1.ReadWriteMany) || !slices.Contains(c.spec.AccessModes, corev1.ReadWriteOnce)
}

// Began is the Node of a volume, if there is one.
func (v *Volume) Began() string {
	if v == nil {
		return ""
	}
	return v.Node
}

// Was reports whether a claim had a volume last.
func (v *Volume) Was(c *Claim) bool {
	return v != nil && v.Spec.ClaimRef != nil && v.Spec.ClaimRef.UID == uidOf(c)
}

// claimRef refers to a claim as Kubernetes does.
func claimRef(c *Claim) *corev1.ObjectReference {
	return &corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: c.Namespace, Name: c.Name, UID: uidOf(c)}
}

func (v *Volume) size() *resource.Quantity { return v.Spec.Capacity.Storage() }

func (v *Volume) modes() (modes []any) {
	for _, mode := range v.Spec.AccessModes {
		modes = append(modes, string(mode))
	}
	return modes
}

// Face is the stored volume with what has become of it. c: the claim that has it; nil: none.
func (v *Volume) Face(c *Claim) map[string]any {
	face := withMeta(v.Key, v.UID.String(), copyObject(v.Object))
	phase := corev1.VolumeAvailable
	switch {
	case c != nil:
		phase = corev1.VolumeBound
		object(face, "spec")["claimRef"] = map[string]any{
			"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": c.Namespace, "name": c.Name, "uid": c.UID.String(),
		}
	case v.Spec.ClaimRef != nil && v.Spec.ClaimRef.UID != "":
		phase = corev1.VolumeReleased
	}
	setStatus(face, map[string]any{"phase": string(phase)})
	return face
}
