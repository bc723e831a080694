package state

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
)

// Level is what this holon understands of workloads. It rises with each version that
// honours a field of pods that the one before passes over: such a node would run the pod
// without it. FirstLevel is that of a node which does not say.
const (
	Level      = 10
	FirstLevel = 1
	// VolumesLevel is that from which on nodes know the PersistentVolumes that users write. Others
	// would start the pods of their claims with empty ones.
	VolumesLevel = 3
	// PoliciesLevel is the first that knows NetworkPolicies. Older nodes would schedule and start the selected pods anywhere.
	PoliciesLevel = 4
	// DataLevel is the first at which volumes move and are backed up. An older node would find a moved volume missing.
	DataLevel = 7
	// DevicesLevel is the first that knows devices and NFS. An older node would start a pod without its device, or with an empty volume.
	DevicesLevel = 7
	// QuorumLevel is the first at which nodes are referees and voters. An older node would start a pod without its lease.
	QuorumLevel = 8
	// ReplicasLevel is the first that knows replicated volumes. An older node would give their claims plain directories.
	ReplicasLevel = 8
	// ExtensionsLevel is the first that knows custom kinds, admission and OverflowPath. An older node would let writes pass unasked.
	ExtensionsLevel = 9
	// PodsLevel is the first at which pods change hands, are resized, debugged and preempted, and at which Jobs have policies.
	PodsLevel = 9
	// ReceiptsLevel is the first at which nodes confirm each other's writes, and keep locks that are no Leases.
	ReceiptsLevel = 10
	// AdmittedLevel is the first that runs what webhooks have made of a template. An older node would start a pod without its sidecar.
	AdmittedLevel = 10
	// SessionsLevel is the first that knows stored sessions. An older node replicates them, and lets none of them in.
	SessionsLevel = 10
	// AppsLevel is the first at which a node can watch applications, run their drills and look for new images.
	AppsLevel = 10
	// ValuesLevel is the first that knows a GitSource's values, commit and release. An older node would apply the branch's head as it stands.
	ValuesLevel = 10
	// ZonesLevel is the first at which voters move for the sake of zones.
	ZonesLevel = 10
	// SitesLevel is the first that knows Sites, Releases and Uplinks.
	SitesLevel = 10
	// QuietLevel is the first that knows the defaults quick-failover and quiet-tunnels. Both ends have to go by the same times.
	QuietLevel = 10
)

// honoured since names fields of a pod, by the level that brought them. A value that
// is false, empty or absent asks for nothing: charts write "sysctls: []", which every level accepts.
// A name that ends in a dot stands for all that begin with it.
var honouredSince = map[string]int{
	"/spec/hostNetwork": 2,
	"/spec/hostPID":     2,
	"/spec/hostIPC":     2,

	"/metadata/annotations/holon.dev~1populate": 5,
	"/metadata/annotations/holon.dev~1user":     5,

	"/spec/securityContext/sysctls":             6,
	"/metadata/annotations/holon.dev~1sysctls":  6,
	"/metadata/annotations/holon.dev~1tmpfs":    6,
	"/metadata/annotations/holon.dev~1ulimits":  6,
	"/metadata/annotations/holon.dev~1ulimits.": 6,
	"/metadata/annotations/holon.dev~1user.":    6,

	"/metadata/annotations/holon.dev~1devices":  DevicesLevel,
	"/metadata/annotations/holon.dev~1devices.": DevicesLevel,
}

// needsDevicesLevel reports whether a register of a pod has an nfs volume or asks for an extended resource.
// A volume is one register, and so are the resources of a container.
func needsDevicesLevel(field string, value []byte) bool {
	switch {
	case strings.HasPrefix(field, "/spec/volumes/"):
		return bytes.Contains(value, []byte(`"nfs":{`))
	case strings.HasPrefix(field, "/spec/") && strings.HasSuffix(field, "]/resources") && bytes.ContainsRune(value, '/'):
		var c corev1.Container
		return json.Unmarshal(value, &c.Resources) == nil && DevicesOf(&c) != nil
	}
	return false
}

// needsPodsLevel reports whether a register of a workload asks for what PodsLevel has brought. spec is where its pods' spec is.
func needsPodsLevel(spec, path string, value []byte) bool {
	if value == nil {
		return false
	}
	if field, inPod := strings.CutPrefix(path, spec+"/"); inPod {
		return field == "runtimeClassName" || field == "nodeName" && spec != "/spec" || strings.HasPrefix(field, "ephemeralContainers") ||
			strings.Contains(field, "/volumeMounts") && (strings.HasSuffix(field, "/subPathExpr") || bytes.Contains(value, []byte(`"subPathExpr":`)))
	}
	field, _, _ := strings.Cut(strings.TrimPrefix(path, strings.TrimSuffix(spec, "template/spec")), "/")
	return slices.Contains([]string{"podFailurePolicy", "successPolicy", "backoffLimitPerIndex"}, field)
}

const atMostOncePath = "/metadata/annotations/holon.dev~1at-most-once"

// kindSince are the kinds of workloads that later levels brought.
var kindSince = map[string]int{ReplicaSets: 2, ReplicationControllers: 2}

// podSpecAt is where the spec of pods is in a workload.
func podSpecAt(resource string) string {
	switch resource {
	case Pods:
		return "/spec"
	case CronJobs:
		return "/spec/jobTemplate/spec/template/spec"
	}
	return "/spec/template/spec"
}

// LevelOf is the level that an object of a workload's kind needs, and the fields because of
// which it does, sorted; 0: every node understands it.
func LevelOf(resource string, registers map[string]crdt.Register) (level int, fields []string) {
	if !Plans(resource) {
		return 0, nil
	}
	if level = kindSince[resource]; level > 0 {
		fields = append(fields, "the kind "+builtin.Look(resource).Kind)
	}
	for _, path := range []string{atMostOncePath, "/spec/jobTemplate" + atMostOncePath} {
		if v := registers[path].Value; v != nil && string(v) != `"false"` {
			level = QuorumLevel
			fields = append(fields, FieldName(path))
		}
	}
	if registers[AdmittedPath].Value != nil {
		level = AdmittedLevel
		fields = append(fields, "a webhook for its pods")
	}
	at := strings.TrimSuffix(podSpecAt(resource), "/spec")
	for path, register := range registers {
		field, inPod := strings.CutPrefix(path, at)
		if inPod && needsDevicesLevel(field, register.Value) {
			level = max(level, DevicesLevel)
			fields = append(fields, FieldName(path))
		}
		if needsPodsLevel(at+"/spec", path, register.Value) {
			level = max(level, PodsLevel)
			fields = append(fields, FieldName(path))
		}
		if dot := strings.LastIndexByte(field, '.'); honouredSince[field] == 0 {
			field = field[:dot+1]
		}
		if since, v := honouredSince[field], register.Value; inPod && since > 0 && v != nil && string(v) != "false" && string(v) != "[]" {
			level = max(level, since)
			fields = append(fields, FieldName(path))
		}
	}
	slices.Sort(fields)
	return level, fields
}

// An object waits while some member would misread it. Meanwhile all run the form that
// ValidPath keeps: what the object said before, or of a new one a form of which no pod
// starts. Members of the first level know no AwaitsPath. They find a label that Kubernetes
// does not accept, and so run the form in ValidPath as well, which is for merges that are
// invalid; the label tells who reads it there what to do. Here nobody sees it.
const (
	AwaitsPath   = "#awaits" // the level that it waits for
	tooOldPath   = "/metadata/labels/holon.dev~1update-this-node"
	tooOldWords  = `"this holon is too old for this object: see holon status"`
	nobodysLabel = "holon.dev/level" // that no node has
)

// Awaits is the level that an object waits for; 0: it does not.
func Awaits(o *crdt.Object) (level int) {
	if o == nil || o.Registers[AwaitsPath].Value == nil {
		return 0
	}
	if err := DecodeRegisters("", o, map[string]any{AwaitsPath: &level}); err != nil {
		return Level + 1 // whatever it is, it is not ours
	}
	return level
}

// Await adds to what is to be written of an object that it waits for a level. before is what
// it is now, nil if it is new.
func Await(key Key, before *crdt.Object, delta map[string][]byte, level int) error {
	kept := KeepValid(key, before)
	if Awaits(before) > 0 {
		kept = before.Registers[ValidPath].Value
	}
	if kept == nil {
		var err error
		if kept, err = idle(key.Resource(), Written(before, delta)); err != nil {
			return err
		}
	}
	delta[AwaitsPath], delta[tooOldPath], delta[ValidPath] = EncodeRegister(level), []byte(tooOldWords), kept
	return nil
}

// Awaited adds to what is to be written that an object waits no longer.
func Awaited(delta map[string][]byte) {
	delta[AwaitsPath], delta[tooOldPath], delta[ValidPath] = nil, nil, nil
}

// idle is a form of an object of which no pod starts.
func idle(resource string, o *crdt.Object) ([]byte, error) {
	value, err := BuildObject(o)
	if err != nil {
		return nil, err
	}
	switch resource {
	case Deployments:
		object(value, "spec")["paused"] = true
	case ReplicaSets, ReplicationControllers: // who does not know the kind is to see no slot of it
		object(value, "spec")["replicas"] = int64(0)
	case Jobs, CronJobs:
		object(value, "spec")["suspend"] = true
	default:
		at := value
		for _, name := range strings.Split(podSpecAt(resource), "/")[1:] {
			at = object(at, name)
		}
		selector := maps.Clone(object(at, "nodeSelector"))
		selector[nobodysLabel] = "none"
		at["nodeSelector"] = selector
	}
	return appendJSON(nil, value, 0)
}
