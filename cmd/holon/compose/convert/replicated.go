package convert

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// The keys of a volume's x-holon that choose its kind. The others stand for valid.ReplicaAnnotations.
const (
	classKey = "class"
	sizeKey  = "size"
)

// replicaKeys are those that only a replicated volume has.
var replicaKeys = func() []string {
	keys := []string{sizeKey}
	for _, name := range valid.ReplicaAnnotations {
		keys = append(keys, strings.TrimPrefix(name, extensionPrefix))
	}
	return keys
}()

// request is what a claim asks for. The zero value is a local volume.
type request struct {
	class string
	size  resource.Quantity
}

func settingOf(volume types.VolumeConfig, key string) (text string, set bool) {
	settings, _ := volume.Extensions[extension].(map[string]any)
	value, set := settings[key]
	return annotationText(value), set
}

func wantsCopies(volume types.VolumeConfig) bool {
	class, _ := settingOf(volume, classKey)
	return class == valid.ReplicatedClass
}

// hasCopies reports whether a claim of the cluster has a replicated volume, or will get one.
func hasCopies(claim *unstructured.Unstructured) bool {
	if volume, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName"); volume != "" {
		return state.Replicated(volume)
	}
	return classOf(claim) == valid.ReplicatedClass
}

func classOf(claim *unstructured.Unstructured) string {
	class, _, _ := unstructured.NestedString(claim.Object, "spec", "storageClassName")
	return class
}

func (c *converter) noteSetting(volume, key string, fatal bool, format string, args ...any) {
	c.noteOnce(Note{Path: []string{"volumes", volume, extension, key}, Text: fmt.Sprintf(format, args...), Fatal: fatal})
}

// refuseClass is for a volume that gets no claim of this project.
func (c *converter) refuseClass(key, why string) {
	for _, setting := range append([]string{classKey}, replicaKeys...) {
		if _, set := settingOf(c.project.Volumes[key], setting); set {
			c.noteSetting(key, setting, true, "cannot be set: %s", why)
			return
		}
	}
}

// request reads what a volume asks of its claim, and adds the parameters to that claim's annotations.
func (c *converter) request(key, claim string, annotations map[string]string) (r request) {
	declared := c.project.Volumes[key]
	class, named := settingOf(declared, classKey)
	if named && class != valid.LocalClass && class != valid.ReplicatedClass {
		c.noteSetting(key, classKey, true, "must be %s or %s", valid.LocalClass, valid.ReplicatedClass)
		return r
	}
	parameters := map[string]string{}
	for _, setting := range replicaKeys {
		switch text, set := settingOf(declared, setting); {
		case !set:
		case !wantsCopies(declared):
			c.noteSetting(key, setting, true, "needs %s: %s", classKey, valid.ReplicatedClass)
		case setting == sizeKey:
			r.size, _ = resource.ParseQuantity(text)
			if r.size.CmpInt64(state.ReplicatedLeast) < 0 || r.size.CmpInt64(state.ReplicatedMost) > 0 { // 500m is half a byte
				c.noteSetting(key, setting, true, "must be a size from %dMi to %dTi, such as 10Gi", state.ReplicatedLeast>>20, state.ReplicatedMost>>40)
			}
		default:
			parameters[extensionPrefix+setting] = text
		}
	}
	_, errs := valid.ParseReplicaPolicy(parameters, nil)
	for _, err := range errs {
		c.noteSetting(key, strings.TrimPrefix(strings.Trim(err.Field, "[]"), extensionPrefix), true, "%s", err.Detail)
		clear(parameters) // or the claim would be refused too, in other words
	}
	if maps.Copy(annotations, parameters); wantsCopies(declared) {
		r.class = valid.ReplicatedClass
	}
	if live := c.Cluster.find("PersistentVolumeClaim", claim); live != nil {
		c.compareClaim(key, live, r, named)
	}
	return r
}

// compareClaim says what `up` does not do to a claim that exists: it would have to stop the services and copy the data.
func (c *converter) compareClaim(key string, live *unstructured.Unstructured, r request, named bool) {
	name, wanted := c.Namespace+"/"+live.GetName(), r.class != ""
	convert := "holon volume convert " + name + " " + valid.LocalClass
	if wanted {
		convert = "holon volume convert " + name + " " + valid.ReplicatedClass
	}
	size := sizeOf(live)
	if r.size.Cmp(size) > 0 {
		convert += " --size " + r.size.String()
	}
	switch {
	case wanted == hasCopies(live):
		if size = reached(live); !r.size.IsZero() && r.size.Cmp(size) < 0 {
			c.noteSetting(key, sizeKey, false, "ignored: the volume has %s, and cannot shrink", &size)
		}
	case !named:
		c.noteOnce(Note{Path: []string{"volumes", key}, Text: "it stays replicated; say so with x-holon: {class: replicated}, or run: " + convert})
	case nodeOfClaim(live) == "":
		c.noteSetting(key, classKey, true, "its claim has another class, and no data yet; first run: holon delete pvc -n %s %s", c.Namespace, live.GetName())
	default:
		c.noteSetting(key, classKey, true, "the volume exists with another class; to keep its data, first run: %s", convert)
	}
}

func sizeOf(claim *unstructured.Unstructured) resource.Quantity {
	text, _, _ := unstructured.NestedString(claim.Object, "spec", "resources", "requests", "storage")
	size, _ := resource.ParseQuantity(text) // it has passed validation
	return size
}

// reached is how far a claim's request can be lowered: to what a replicated volume has, if it has not grown to the request.
func reached(claim *unstructured.Unstructured) resource.Quantity {
	text, _, _ := unstructured.NestedString(claim.Object, "status", "capacity", "storage")
	has, _ := resource.ParseQuantity(text) // zero without a volume
	phase, _, _ := unstructured.NestedString(claim.Object, "status", "phase")
	if size := sizeOf(claim); phase != string(corev1.ClaimPending) && (has.IsZero() || size.Cmp(has) < 0) {
		return size
	}
	return has
}

// claimSpec leaves a claim that exists its size and its class, which it may have got by `holon volume convert`.
func (c *converter) claimSpec(name string, r request) corev1.PersistentVolumeClaimSpec {
	least := reached
	if r.size.IsZero() {
		r.size, least = resource.MustParse(claimSize), sizeOf
	}
	if live := c.Cluster.find("PersistentVolumeClaim", name); live != nil {
		if size := least(live); size.Cmp(r.size) > 0 {
			r.size = size
		}
		if r.class = ""; classOf(live) != valid.LocalClass {
			r.class = classOf(live)
		}
	}
	spec := corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: r.size}},
	}
	if r.class != "" {
		spec.StorageClassName = &r.class
	}
	return spec
}

// followsCopies reports whether the service shares a node with a replicated volume. It warns of what would keep it from following that.
func (s *service) followsCopies() bool {
	copied := func(name string) bool {
		return slices.ContainsFunc(s.c.mountsOf(name), func(m mount) bool {
			return m.Type == types.VolumeTypeVolume && wantsCopies(s.c.project.Volumes[m.Source])
		})
	}
	if !slices.ContainsFunc(s.c.sharers(s.Name), copied) {
		return false
	}
	const stays = "so the service cannot follow its replicated volume to another node"
	if (s.pod.usesHost && !s.placesItself() || s.pod.hasPaths) && !s.c.Replicated { // which tells what holds a service
		s.warn("volumes", "", "its bind mounts are on one node, %s; use configs or replicated volumes instead", stays)
	}
	for _, m := range s.c.mountsOf(s.Name) {
		declared := s.c.project.Volumes[m.Source]
		claimed := m.Type == types.VolumeTypeVolume && len(declared.DriverOpts) == 0 && !(m.anonymous && s.c.replicated(s.Name))
		if claimed && !s.pod.gathered && !wantsCopies(declared) && !bool(declared.External) {
			s.warn("volumes", m.Target, "the volume at %s is local, %s", m.Target, stays)
		}
	}
	return true
}
