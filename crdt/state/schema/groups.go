package schema

// Own are the kinds of holon's own that can be changed: their metadata is that of all kinds,
// and their spec changes as a whole.
var Own = []string{
	"snapshots.holon.dev", "backuptargets.holon.dev", "volumesnapshots.snapshot.storage.k8s.io", "addresspools.holon.dev", "receivers.holon.dev",
	"gitsources.holon.dev", "sites.holon.dev", "releases.holon.dev", "uplinks.holon.dev",
}

// Groups are the types that holon keeps together although Kubernetes would merge
// their fields: half of one change and half of another is nonsense there. The
// value says why.
var Groups = map[string]string{
	"k8s.io/api/core/v1.Probe":                      "a handler with the other side's port or thresholds tests nothing",
	"k8s.io/api/core/v1.Lifecycle":                  "a hook has one handler",
	"k8s.io/api/core/v1.ResourceRequirements":       "a request above the other side's limit is invalid",
	"k8s.io/api/core/v1.VolumeResourceRequirements": "as ResourceRequirements",
	"k8s.io/api/core/v1.Volume":                     "a volume has one source",
	"k8s.io/api/core/v1.ContainerPort":              "one port: its number, host port and name belong together",
	"k8s.io/api/core/v1.ServicePort":                "one port",
	"k8s.io/api/core/v1.EnvVar":                     "value or valueFrom, never both",
	"k8s.io/api/core/v1.TopologySpreadConstraint":   "one constraint",
	"k8s.io/api/core/v1.Affinity":                   "its terms are read together",
	"k8s.io/api/core/v1.SeccompProfile":             "a profile of one type",
	"k8s.io/api/core/v1.AppArmorProfile":            "a profile of one type",
	"k8s.io/api/apps/v1.DeploymentStrategy":         "rollingUpdate goes with its type; surge and unavailable may not both be 0",
	"k8s.io/api/apps/v1.StatefulSetUpdateStrategy":  "rollingUpdate goes with its type",
	"k8s.io/api/apps/v1.DaemonSetUpdateStrategy":    "rollingUpdate goes with its type",
	"k8s.io/api/batch/v1.PodFailurePolicy":          "its rules are read in order",
	"k8s.io/api/batch/v1.SuccessPolicy":             "its rules are read in order",
	"k8s.io/api/core/v1.SessionAffinityConfig":      "goes with sessionAffinity",
	"k8s.io/api/core/v1.VolumeNodeAffinity":         "its terms are read together",
	"k8s.io/api/core/v1.ObjectReference":            "the name of one object with the UID of another is neither",
	"k8s.io/api/coordination/v1.LeaseSpec":          "who holds it, since when and for how long: one claim",
	"k8s.io/api/networking/v1.NetworkPolicySpec":    "rules for the other side's pods would allow what neither side meant",
}

// Choices are the types in which one field excludes another. Whose text changes one says all of
// it: what it leaves out goes, whoever has set it, or both would be there and be refused.
var Choices = []string{
	"k8s.io/api/core/v1.Probe",
	"k8s.io/api/core/v1.Volume",
	"k8s.io/api/core/v1.EnvVar",
	"k8s.io/api/core/v1.EnvVarSource",
	"k8s.io/api/core/v1.LifecycleHandler",
	"k8s.io/api/core/v1.SeccompProfile",
	"k8s.io/api/core/v1.AppArmorProfile",
	"k8s.io/api/apps/v1.DeploymentStrategy",
	"k8s.io/api/apps/v1.StatefulSetUpdateStrategy",
	"k8s.io/api/apps/v1.DaemonSetUpdateStrategy",
}

// KeyDefaults are what a key field is that a text leaves out, so that it names the element
// that is stored with its defaults.
var KeyDefaults = map[string]any{"protocol": "TCP"}

// Lists are the fields whose list holon keys otherwise than Kubernetes does.
var Lists = map[string]List{
	// Kubernetes' API server alone writes it and needs no merge. Here two sides of
	// a split apply under different managers, and neither may undo the other.
	"k8s.io/apimachinery/pkg/apis/meta/v1.ObjectMeta.managedFields": {
		Keys: "manager,operation,apiVersion,subresource", Whole: true,
	},
}

// List replaces the markers of one list.
type List struct {
	Keys  string // of the elements, separated by commas
	Whole bool   // the elements are kept together
}
