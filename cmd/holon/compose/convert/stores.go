package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1/onhost"
)

// The data of a bind mount is in one of three places. At first it stays where it lies, under a claim on a PersistentVolume of that
// path. A restore gives that claim a volume of holon's. And with --replicated it is a directory of the project's volume: see gather.go.

const (
	// bindClass is the storage class of those claims. It has no StorageClass, so holon never makes an empty volume for one.
	bindClass = "bind-mount"
	// writtenAnnotation is the path as the file has it, if that goes through a symbolic link.
	writtenAnnotation = "compose.holon.dev/written"
)

// A store is where the cluster has the data of a path, or will have it.
type store struct {
	Content
	name     string                     // of the claim
	claim    *unstructured.Unstructured // nil: it is new
	gathered bool                       // it is in the project's volume
}

// inVolume reports whether the data has left its path. What a node has there then says nothing about it.
func (st *store) inVolume() bool {
	if st.gathered || st.claim == nil {
		return st.gathered
	}
	volume, _, _ := unstructured.NestedString(st.claim.Object, "spec", "volumeName")
	return !state.WrittenVolume(volume) || volume == "" || st.claim.GetAnnotations()[valid.RestoreFrom] != ""
}

// below is where a path is in the store: "." for all of it, and empty if it is not there.
func (st *store) below(written, real string) string {
	for _, pair := range [][2]string{{real, st.Path}, {written, st.Written}} {
		if state.Within(pair[0], pair[1]) {
			return cmp.Or(strings.TrimPrefix(strings.TrimPrefix(pair[0], pair[1]), "/"), ".")
		}
	}
	return ""
}

// inside is below for a path that the store has: it is empty for all of it.
func (st *store) inside(written, real string) string {
	if below := st.below(written, real); below != "." {
		return below
	}
	return ""
}

// kind tells data from a library. Only a new claim is judged, so that a directory which grows stays in the backups.
func (st *store) kind(c *converter, b *bind) string {
	choice := c.Paths[b.written]
	switch {
	case st.gathered:
		return AsData
	case choice != "":
		b.why = "--path says so"
		return choice
	case st.claim != nil && valid.BackupPolicyOf(st.claim.GetAnnotations()).Mode == valid.BackupNone:
		b.why = "its claim is excluded from backups"
	case st.claim != nil:
		return AsData
	case b.info.Share != "":
		b.why = "it is on a share (" + b.info.Share + ")"
	case b.info.Bytes >= LibraryBytes:
		b.why = fmt.Sprintf("it has %d GiB or more", LibraryBytes>>30)
	default:
		return AsData
	}
	return AsLibrary
}

// readStores lists those that the cluster has.
func (c *converter) readStores() {
	for _, content := range c.contents {
		if content.Path != "" {
			c.stores = append(c.stores, &store{Content: content, name: c.projectClaim(), claim: c.projectVolume(), gathered: true})
		}
	}
	for _, claim := range c.Cluster.Live.PathClaims() {
		notes := claim.GetAnnotations()
		c.stores = append(c.stores, &store{name: claim.GetName(), claim: claim, Content: Content{
			Path: notes[state.PathAnnotation], Written: cmp.Or(notes[writtenAnnotation], notes[state.PathAnnotation]),
			File: notes[state.FileAnnotation] != "", Node: cmp.Or(nodeOfClaim(claim), notes[NodeAnnotation]),
		}})
	}
}

// PathClaims selects the claims that stand for bind mounts.
func (l Live) PathClaims() Live {
	return l.Claims().where(func(o *unstructured.Unstructured) bool { return o.GetAnnotations()[state.PathAnnotation] != "" })
}

// OfPaths selects all claims that have the data of a bind mount. That is the project's volume too, if it has any.
func (l Live) OfPaths() Live {
	claims := l.PathClaims()
	if slices.ContainsFunc(l.Contents(), func(content Content) bool { return content.Path != "" }) {
		claims = append(claims, l.ProjectVolume())
	}
	return claims
}

// InPlace selects the claims whose data is at its path, and so outlives them.
func (l Live) InPlace() Live {
	return l.PathClaims().where(func(o *unstructured.Unstructured) bool { return !(&store{claim: o}).inVolume() })
}

// storeFor finds the store that has a path of a node; nil if there is none. Of several, the innermost counts.
func (c *converter) storeFor(node, source string) (found *store) {
	info := c.infoOf(node, source)
	for _, st := range c.stores {
		has := st.below(source, info.Real) != ""
		if !st.inVolume() && has { // the path may lead elsewhere by now, or be on another disk
			outer := c.infoOf(node, st.Written)
			has = cmp.Or(node, st.Node) == st.Node && (info.Kind == "" || state.Within(info.Real, st.Path)) && (outer.Kind == "" || outer.Mount == info.Mount)
		}
		if has && (found == nil || len(st.Path) > len(found.Path) && !found.gathered || st.gathered && len(st.Path) > len(found.Path)) {
			found = st
		}
	}
	return found
}

// homeOf is the node on which a service has a path: the project's, or the first that its constraints allow. It is empty if that is not known.
func (c *converter) homeOf(service, source string) string {
	rules := c.rulesOf(service)
	if len(rules) == 0 {
		return c.Node.Name
	}
	var nodes []string
	for _, st := range c.stores {
		if st.below(source, source) != "" {
			nodes = append(nodes, st.Node)
		}
	}
	nodes = slices.Concat(nodes, c.past[service].nodes)
	if c.Cluster.Nodes == nil {
		named := slices.IndexFunc(rules, func(r rule) bool { return r.pins() })
		if named >= 0 {
			return rules[named].Values[0]
		}
		return cmp.Or(append(nodes, "")...)
	}
	allowed := c.allowedNodes(rules)
	return cmp.Or(append(slices.DeleteFunc(slices.Concat(nodes, []string{c.Node.Name}, allowed), func(n string) bool { return !slices.Contains(allowed, n) }), "")...)
}

// newStore names the claim for a path that has none.
func (c *converter) newStore(b *bind) *store {
	st := &store{Content: Content{Path: b.info.Real, Written: b.written, File: b.info.Kind == onhost.PathFile, Node: b.node}}
	st.name = unusedName(pathName(st.Path), func(name string) bool { return c.Cluster.has("PersistentVolumeClaim", name) || c.claims[name] != "" })
	c.claims[st.name] = st.Path
	return st
}

func pathName(name string) string {
	const baseMax, digestPart = 24, 6
	base := Name(strings.TrimLeft(path.Base(name), "."))
	return strings.TrimRight(base[:min(len(base), baseMax)], "-") + "-" + digest(name)[:digestPart]
}

// unusedName appends a number to a name that is taken.
func unusedName(name string, taken func(string) bool) string {
	numbered := name
	for n := 2; taken(numbered); n++ {
		numbered = name + "-" + strconv.Itoa(n)
	}
	return numbered
}

// subPath is where a part of the store is in its claim's volume.
func (st *store) subPath(below string) string {
	if st.File {
		below = path.Base(st.Path)
	}
	return path.Join(st.Dir, below)
}

// place is the directory that has the data, for a transfer.
func (st *store) place() onhost.Place {
	switch {
	case st.inVolume():
		return onhost.Place{Claim: st.name, SubPath: st.Dir}
	case st.File:
		return onhost.Place{Path: path.Dir(st.Path)}
	}
	return onhost.Place{Path: st.Path}
}

// mountStore mounts the claim of a bind, or its part of the project's volume.
func (s *service) mountStore(m *mount, u use, at corev1.VolumeMount) {
	c, st := s.c, s.c.destination(u.bind)
	s.pod.hasClaims, at.SubPath = true, st.subPath(u.below)
	s.reviewStore(m, u)
	if st.gathered {
		s.mountGathered(st.Content, at, false)
		return
	}
	if s.pod.hasPaths = true; u.store.gathered {
		s.pod.memory.Returned = append(s.pod.memory.Returned, u.store.Dir)
	}
	s.attach(at, corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: st.name}})
	if st.claim != nil { // one that exists is left as it is: a restore may have changed it
		return
	}
	notes := map[string]string{state.PathAnnotation: st.Path}
	if st.File {
		notes[state.FileAnnotation] = path.Base(st.Path)
	}
	volume := c.volumeFor(st, u.bind, notes)
	if st.Written != st.Path {
		notes[writtenAnnotation] = st.Written
	}
	if u.kind == AsLibrary {
		notes[valid.BackupModeAnnotation] = string(valid.BackupNone)
	}
	if st.Node != "" {
		notes[NodeAnnotation] = st.Node
	}
	spec := c.claimSpec(st.name, request{class: bindClass})
	spec.VolumeName = volume.Name
	s.add("PersistentVolume", volume)
	s.add("PersistentVolumeClaim", &corev1.PersistentVolumeClaim{ObjectMeta: c.projectMeta(st.name, notes), Spec: spec})
}

func (c *converter) projectMeta(name string, notes map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Namespace: c.Namespace, Labels: map[string]string{ProjectLabel: LabelValue(c.project.Name)}, Annotations: notes}
}

// VolumeOf names the PersistentVolume of a claim for a path.
func VolumeOf(namespace, claim string) string { return namespace + "." + claim }

func (c *converter) volumeFor(st *store, b *bind, notes map[string]string) *corev1.PersistentVolume {
	// A directory that has gone, as with its disk, keeps its pods waiting. Only up makes one.
	kind := corev1.HostPathDirectory
	if c.Surveys == nil && !st.File {
		kind = corev1.HostPathDirectoryOrCreate
	}
	v := &corev1.PersistentVolume{ObjectMeta: c.projectMeta(VolumeOf(c.Namespace, st.name), nil), Spec: corev1.PersistentVolumeSpec{
		StorageClassName: bindClass, PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimRetain,
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, Capacity: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(claimSize)},
		ClaimRef:               &corev1.ObjectReference{Namespace: c.Namespace, Name: st.name},
		PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: st.place().Path, Type: &kind}},
	}}
	v.Namespace = ""
	for key, text := range notes {
		metav1.SetMetaDataAnnotation(&v.ObjectMeta, key, text)
	}
	var except []string
	for _, point := range b.info.Mounts {
		except = append(except, strings.TrimPrefix(point, st.Path+"/"))
	}
	if except != nil {
		metav1.SetMetaDataAnnotation(&v.ObjectMeta, state.ExceptAnnotation, encode(except))
	}
	if st.Node != "" {
		term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{labelIs(corev1.LabelHostname, st.Node)}}
		v.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}}
	}
	return v
}

// reviewStore finds the ways in which a service would start without the data that it has had.
func (s *service) reviewStore(m *mount, u use) {
	c, st, name := s.c, u.store, s.c.short(u.written)
	if mount, noted := strings.CutPrefix(c.Mounted[st.name], u.node+":"); noted && !st.inVolume() && u.info.Kind != "" && !state.Within(u.info.Mount, mount) {
		s.refuse("volumes", m.Target, "%s was on the disk at %s, which is not mounted on %s; mount it, or if the data has moved, run 'holon annotate pv %s %s-'",
			name, mount, u.node, VolumeOf(c.Namespace, st.name), valid.VolumeMount)
	}
	if st.claim != nil {
		return
	}
	for _, point := range u.info.Mounts {
		if !slices.ContainsFunc(c.binds, func(b *bind) bool { return b.info.Real == point }) {
			s.warn("volumes", m.Target, "%s is another file system, and is not backed up with %s", point, name)
		}
	}
	if c.Node.Remote && state.Within(m.Source, c.project.WorkingDir) {
		s.warn("volumes", m.Target, "%s is not copied from this machine: the container gets %s of %s", name, u.written, cmp.Or(u.node, "its node"))
	}
	before := c.storeAt(s.Name, m.Target)
	switch {
	case before == nil || !u.info.Empty:
	case before.Written == st.Written:
		s.refuse("volumes", m.Target, "its data is in %s on %s, and it would start without that in %s on %s; copy it there first", before.Path, before.Node, st.Path, u.node)
	default:
		s.warn("volumes", m.Target, "%s starts empty; what it had stays in %s on %s", m.Target, before.Path, before.Node)
	}
}

// storeAt is the store that a service has at a path now; nil if there is none.
func (c *converter) storeAt(service, target string) *store {
	spec := c.past[service].template.Spec
	for _, m := range ContainerOf(&spec, service).VolumeMounts {
		for _, v := range spec.Volumes {
			for _, st := range c.stores {
				if m.MountPath == target && v.Name == m.Name && valid.Deref(v.PersistentVolumeClaim).ClaimName == st.name && (st.Dir == "" || state.Within(m.SubPath, st.Dir)) {
					return st
				}
			}
		}
	}
	return nil
}

// PathClaimsOf reads which paths other projects have claims for, from their PersistentVolumes. It also returns, by claim, the
// mounts that the volumes of this project have been seen on.
func PathClaimsOf(volumes Live, namespace, project string) (others []PathClaim, mounted map[string]string) {
	mounted = map[string]string{}
	for _, o := range volumes {
		var v corev1.PersistentVolume
		text, _ := json.Marshal(o.Object) // it came from JSON
		if json.Unmarshal(text, &v) != nil || v.Spec.ClaimRef == nil || v.Status.Phase != corev1.VolumeBound || v.Annotations[state.PathAnnotation] == "" {
			continue
		}
		if v.Spec.ClaimRef.Namespace == namespace && v.Labels[ProjectLabel] == LabelValue(project) {
			mounted[v.Spec.ClaimRef.Name] = v.Annotations[valid.VolumeMount]
		} else {
			others = append(others, PathClaim{v.Labels[ProjectLabel], v.Annotations[valid.VolumeNode], v.Annotations[state.PathAnnotation]})
		}
	}
	return others, mounted
}
