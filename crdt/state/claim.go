package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state/valid"
)

// Claim is a PersistentVolumeClaim: a directory that one node keeps for the pods that
// name the claim. Which node that is follows from where the first of them runs. Life cycle:
//
//	unbound -> bound to a node -> (abandoned: unbound, next round -> bound -> ...)*
//
// Two sides of a split may both bind it. The register is one, so a merge keeps one of the
// two; what the other node has stays there, unused.
type Claim struct {
	Key             Key
	UID             crdt.UID
	Name, Namespace string
	Binding
	Request   string // of storage, as it was asked for
	Object    map[string]any
	Conflicts []Conflict
	// Losers are the objects that bore this name, too, and were deleted by a merge and
	// not by a user: what their volumes hold stays.
	Losers map[crdt.UID]bool
	Born   crdt.Stamp
	// Custody is zero unless the volume is replicated. Converted is the class that a conversion has given the claim, if any.
	Custody   Custody
	Converted string

	firstClass  *string // the class that the claim was created with, if it has another one now
	modes       []any
	spec        corev1.PersistentVolumeClaimSpec
	annotations map[string]string
}

// Binding is where the data of a claim is: a node, and the volume's name there; both
// empty: nowhere. Round counts how often the data was given up, replaced or moved, and is the rank of the
// write, so that no side of a split goes back to a volume that another has given up.
type Binding struct {
	// Restore names the backup that the next volume is filled from, as a valid.BackupRef. Only an unbound claim has one.
	Restore string `json:"restore,omitempty"`

	Node   string `json:"node,omitempty"`
	Volume string `json:"volume,omitempty"`
	Round  uint64 `json:"round,omitempty"`
	From   string `json:"from,omitempty"` // the node whose volume was given up last
	// Left lists, as NODE/VOLUME, the copies that the latest moves have left behind. Any other new binding has none.
	Left string `json:"left,omitempty"`
	// Remote names the PersistentVolume on an NFS server that a pod has used for the claim. Node and Volume stay empty.
	Remote string `json:"remote,omitempty"`
}

// ClaimBinding is the hidden register of a claim's Binding.
const ClaimBinding = "#binding"

// LocalClass is the default StorageClass; LocalProvisioner is who makes its volumes.
const (
	LocalClass       = valid.LocalClass
	LocalProvisioner = valid.LocalProvisioner
)

const volumePrefix = "pvc-"

// NextVolume names the volume of an unbound claim: another one in each round, so that no
// directory of a former one is taken for it.
func (c *Claim) NextVolume() string {
	name := volumePrefix + c.UID.String()
	if c.Round > 0 {
		name += "-" + strconv.FormatUint(c.Round, 10)
	}
	return name + c.restoredSuffix()
}

// VolumeOfRound names the volume of a round after the first.
func (c *Claim) VolumeOfRound(round uint64) string {
	return volumePrefix + c.UID.String() + "-" + strconv.FormatUint(round, 10)
}

// ClaimOfVolume is the UID of the claim that a volume was made for.
func ClaimOfVolume(name string) (crdt.UID, bool) {
	const uidLen = 36
	text, ok := strings.CutPrefix(name, volumePrefix)
	if !ok || len(text) < uidLen || len(text) > uidLen && text[uidLen] != '-' {
		return crdt.UID{}, false
	}
	uid, err := crdt.ParseUID(text[:uidLen])
	return uid, err == nil
}

// HeirOf is the name under which the claim gets an existing volume in its next round. The old name shows in it,
// because another side of a split may give the claim other data in the same round.
func (c *Claim) HeirOf(volume string) string {
	sum := sha256.Sum256([]byte(volume))
	return fmt.Sprintf("%s%s-%d-from-%x", volumePrefix, c.UID, c.Round+1, sum[:4])
}

// Had reports whether a volume was made for the claim, or for an object that lost its name
// to it.
func (c *Claim) Had(volume string) bool {
	uid, ok := ClaimOfVolume(volume)
	return ok && (uid == c.UID || c.Losers[uid])
}

// Gave reports whether a volume was made for the claim and given up since. One of a later round
// is newer than what is known of the claim: then the record is of an old copy of a disk.
func (c *Claim) Gave(volume string) bool {
	return volume != c.Volume && c.Had(volume) && c.LaterRound(volume) == 0
}

// LaterRound is the round that a volume of the claim was made in, if that is after what is known
// of the claim; else 0.
func (c *Claim) LaterRound(volume string) uint64 {
	suffix, later := strings.CutPrefix(unfounded(volume), volumePrefix+c.UID.String()+"-")
	round, err := parseRound(suffix)
	if !later || err != nil || round <= c.Round {
		return 0
	}
	return round
}

// DecodeClaim reads a claim from its record; nil if it is gone.
func DecodeClaim(key Key, rec *crdt.Record) (*Claim, error) {
	var typed corev1.PersistentVolumeClaim
	obj, ok, err := DecodeInto(key, rec, &typed)
	if err != nil || !ok {
		return nil, err
	}
	_, namespace, name := key.Split()
	live := rec.Live()
	c := &Claim{
		Key: key, UID: obj.UID, Name: name, Namespace: namespace, Object: obj.Value, Conflicts: builtin.Of(key).Conflicts(rec), Losers: losersIn(rec),
		Born: live.Birth.Stamp, spec: typed.Spec, annotations: typed.Annotations,
	}
	request := typed.Spec.Resources.Requests[corev1.ResourceStorage]
	c.Request = request.String()
	for _, mode := range typed.Spec.AccessModes {
		c.modes = append(c.modes, string(mode))
	}
	if err := DecodeRegisters(key, live, map[string]any{ClaimBinding: &c.Binding}); err != nil {
		return c, err
	}
	return c, c.readCustody(live)
}

// BindingOf is what one object of a claim's record says of its binding.
func BindingOf(o *crdt.Object) (b Binding) {
	_ = json.Unmarshal(o.Registers[ClaimBinding].Value, &b) // malformed ones are none; Check tells
	return b
}

// ClaimUse is a volume of a pod that shows a claim.
type ClaimUse struct {
	Volume   string // its name in the pod
	Claim    Key
	ReadOnly bool
}

// ClaimTemplate is one of a StatefulSet's volumeClaimTemplates.
type ClaimTemplate struct {
	Name  string
	value map[string]any
}

// Value is the claim without its name. It is shared: read only.
func (t *ClaimTemplate) Value() map[string]any { return t.value }

// claimName names the claim of an ordinal, as Kubernetes does.
func (t *ClaimTemplate) claimName(set string, ordinal SlotIndex) string {
	return t.Name + "-" + SetPodName(set, ordinal)
}

// Claims lists the claims that the slot of an index uses at a template, in the order of
// the pod's volumes. Those of claim templates come last, and in the place of volumes of
// the same name.
func (w *Workload) Claims(t *corev1.PodTemplateSpec, index SlotIndex) (uses []ClaimUse) {
	for i := range t.Spec.Volumes {
		v := &t.Spec.Volumes[i]
		if v.PersistentVolumeClaim != nil && !w.claimsFor(v.Name) {
			uses = append(uses, ClaimUse{v.Name, MakeKey(Claims, w.Namespace, v.PersistentVolumeClaim.ClaimName), v.PersistentVolumeClaim.ReadOnly})
		}
	}
	for i := range w.ClaimTemplates {
		c := &w.ClaimTemplates[i]
		uses = append(uses, ClaimUse{c.Name, MakeKey(Claims, w.Namespace, c.claimName(w.Name, index)), false})
	}
	return uses
}

// claimsFor reports whether a volume of the pods comes from a claim template.
func (w *Workload) claimsFor(volume string) bool {
	for i := range w.ClaimTemplates {
		if w.ClaimTemplates[i].Name == volume {
			return true
		}
	}
	return false
}

// PodSpec is what the pod of a slot is made from: of a StatefulSet with the volumes of
// its claim templates.
func (w *Workload) PodSpec(t *corev1.PodTemplateSpec, index SlotIndex) *corev1.PodSpec {
	if len(w.ClaimTemplates) == 0 {
		return &t.Spec
	}
	spec := t.Spec
	spec.Volumes = nil
	for _, v := range t.Spec.Volumes {
		if !w.claimsFor(v.Name) {
			spec.Volumes = append(spec.Volumes, v)
		}
	}
	for i := range w.ClaimTemplates {
		c := &w.ClaimTemplates[i]
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: c.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: c.claimName(w.Name, index)},
		}})
	}
	return &spec
}

// ofClaims gives a pod the volumes of its claim templates.
func (p *PodFace) ofClaims(spec map[string]any) error {
	own, err := Unstructured(p.Workload.PodSpec(p.Template, p.Slot.Index))
	if err == nil {
		spec["volumes"] = own["volumes"]
	}
	return err
}

// UsesClaim reports whether pods of w at a template name a claim, whatever their slots.
func (w *Workload) UsesClaim(t *corev1.PodTemplateSpec, name string) bool {
	for i := range t.Spec.Volumes {
		if c := t.Spec.Volumes[i].PersistentVolumeClaim; c != nil && c.ClaimName == name {
			return true
		}
	}
	for i := range w.ClaimTemplates {
		ordinal, ok := strings.CutPrefix(name, w.ClaimTemplates[i].Name+"-"+w.Name+"-")
		if ok && ordinal != "" && strings.Trim(ordinal, "0123456789") == "" {
			return true
		}
	}
	return false
}

// readClaimTemplates takes the claim templates of a stored StatefulSet. Its claims bear
// the labels by which it selects its pods.
func (w *Workload) readClaimTemplates(value map[string]any, labels map[string]string) {
	spec, _ := value["spec"].(map[string]any)
	list, _ := spec["volumeClaimTemplates"].([]any)
	for _, e := range list {
		template, _ := e.(map[string]any)
		meta, _ := template["metadata"].(map[string]any)
		name, _ := meta["name"].(string)
		if name == "" {
			continue
		}
		claim := map[string]any{"spec": copyObject(object(template, "spec"))}
		if class, ok := object(claim, "spec")["storageClassName"]; !ok || class == "" {
			object(claim, "spec")["storageClassName"] = LocalClass
		}
		if notes, ok := meta["annotations"].(map[string]any); ok {
			object(claim, "metadata")["annotations"] = copyObject(notes)
		}
		all := object(object(claim, "metadata"), "labels")
		if own, ok := meta["labels"].(map[string]any); ok {
			all = copyObject(own)
			object(claim, "metadata")["labels"] = all
		}
		merge(all, labels)
		w.ClaimTemplates = append(w.ClaimTemplates, ClaimTemplate{Name: name, value: claim})
	}
}

// ClaimKey is the key of the claim that a template makes for an ordinal, ClaimAt what it
// says. Both sides of a split make one that says the same but for when it was made.
func (w *Workload) ClaimKey(t *ClaimTemplate, ordinal SlotIndex) Key {
	return MakeKey(Claims, w.Namespace, t.claimName(w.Name, ordinal))
}

// ClaimAt gives the registers of a new claim.
func (t *ClaimTemplate) ClaimAt(created string) (map[string][]byte, error) {
	value := copyObject(t.value)
	timestamp(object(value, "metadata"), "creationTimestamp", created)
	return builtin.Look(Claims).Flatten(value)
}

// SelectedNode is the annotation by which the API shows where a claim's data is.
const SelectedNode = "volume.kubernetes.io/selected-node"

// DataNode reads it from the annotations of a claim, typed or not. It is empty if the data is on no node. A claim that is not
// bound may have one from its manifest, if that comes from another cluster.
func DataNode[V any](annotations map[string]V) string {
	node, _ := any(annotations[SelectedNode]).(string)
	return node
}

// ClaimFace is a stored claim with what is derived of it. lost: the node that has its
// data is no member any more.
func ClaimFace(c *Claim, lost bool) map[string]any { return c.Face(lost, nil, "") }

// Face is ClaimFace where users have written volumes: v is the one that the claim has, if any,
// and why says what it waits for.
func (c *Claim) Face(lost bool, v *Volume, why string) map[string]any {
	face := withMeta(c.Key, c.UID.String(), copyObject(c.Object))
	status := map[string]any{"phase": "Pending"}
	notes := map[string]string{}
	if c.Node != "" || v != nil {
		status["phase"] = "Bound"
		status["accessModes"], status["capacity"] = c.modes, map[string]any{"storage": c.capacity()}
		notes["pv.kubernetes.io/bind-completed"] = "yes"
	}
	if c.Node != "" {
		notes[SelectedNode] = c.Node
		object(face, "spec")["volumeName"] = c.Volume
		if !c.Written() {
			notes["volume.kubernetes.io/storage-provisioner"] = c.provisioner()
		}
	}
	if v != nil {
		status["accessModes"], status["capacity"] = v.modes(), map[string]any{"storage": v.size().String()}
		object(face, "spec")["volumeName"] = v.Name
	}
	if c.Restore != "" {
		notes[RestoreFrom] = c.Restore
	}
	if c.firstClass != nil {
		notes[valid.ConvertedFrom] = *c.firstClass
	}
	if len(notes) > 0 {
		merge(object(object(face, "metadata"), "annotations"), notes)
	}
	if lost {
		status["phase"] = "Lost"
	}
	list := mergeConditions(c.Conflicts, "")
	if c.Replicated() && c.WantedSize() > c.fileSystemSize() {
		list = append(list, c.resizing())
	}
	if why != "" {
		list = append(list, condition(HasVolume, false, FailedBinding, why))
	}
	if len(list) > 0 {
		status["conditions"] = list
	}
	setStatus(face, status)
	return face
}

// VolumeFace is the PersistentVolume of a claim that is bound.
func VolumeFace(c *Claim) map[string]any {
	class, home, nodes := LocalClass, c.Node, []any{c.Node}
	if c.Replicated() { // it is the same volume on whichever node is its primary
		class, home = c.class(), ""
		for _, node := range c.Custody.Copies {
			nodes = append(nodes, node)
		}
	}
	meta := map[string]any{
		"name": c.Volume, "uid": DerivedUID("persistentvolume", c.Volume, home).String(),
		"annotations": map[string]any{"pv.kubernetes.io/provisioned-by": c.provisioner()},
	}
	stored, _ := c.Object["metadata"].(map[string]any)
	if created, ok := stored["creationTimestamp"].(string); ok {
		timestamp(meta, "creationTimestamp", created)
	}
	return map[string]any{
		"apiVersion": "v1", "kind": "PersistentVolume", "metadata": meta,
		"spec": map[string]any{
			"accessModes": c.modes, "capacity": map[string]any{"storage": c.capacity()}, "storageClassName": class,
			"persistentVolumeReclaimPolicy": "Delete", "volumeMode": "Filesystem", "local": map[string]any{"path": c.Volume},
			"claimRef": map[string]any{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": c.Namespace, "name": c.Name, "uid": c.UID.String()},
			"nodeAffinity": map[string]any{"required": map[string]any{"nodeSelectorTerms": []any{map[string]any{"matchExpressions": []any{
				map[string]any{"key": "kubernetes.io/hostname", "operator": "In", "values": nodes},
			}}}}},
		},
		"status": map[string]any{"phase": "Bound"},
	}
}

// checkClaims: a binding is whole, names a volume of its own claim, and its round is the
// rank of its write, of losing writes too.
func (c *checker) checkClaims() {
	for _, key := range c.of(Claims) {
		for _, o := range sortedObjects(c.doc[key]) {
			g, ok := o.Registers[ClaimBinding]
			if !ok {
				continue
			}
			c.checkBinding(key, o, g.Value, g.Stamp.Rank)
			for _, s := range g.Siblings {
				c.checkBinding(key, o, s.Value, s.Stamp.Rank)
			}
		}
	}
}

func (c *checker) checkBinding(key Key, o *crdt.Object, value []byte, rank uint64) {
	var b Binding
	err := json.Unmarshal(value, &b)
	of, ok := ClaimOfVolume(b.Volume)
	_, inherited := o.Registers[ConflictPath(of)]
	switch {
	case err != nil || b.Round != rank:
		c.find(Broken, key, "object %s: the binding %s is written with rank %d", o.UID, cmp.Or(string(value), "(none)"), rank)
	case (b.Node == "") != (b.Volume == ""):
		c.find(Broken, key, "object %s: the binding %s is not whole", o.UID, value)
	case ok && of != o.UID && !inherited:
		c.find(Broken, key, "object %s is bound to %s, which is not its own", o.UID, b.Volume)
	}
}
