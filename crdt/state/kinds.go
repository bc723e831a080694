package state

import (
	"strings"

	"holon/crdt/state/schema"
	"holon/crdt/state/valid"
)

// The resources that holon stores, as "<plural>.<group>" (the core group has no
// dot). The last six never leave the store: they are holon's own bookkeeping.
const (
	Namespaces             = "namespaces"
	Nodes                  = "nodes"
	Pods                   = "pods"
	ConfigMaps             = "configmaps"
	Secrets                = "secrets" // their values sealed, see SealedPath
	Deployments            = "deployments.apps"
	ReplicaSets            = "replicasets.apps" // those of Deployments are derived
	StatefulSets           = "statefulsets.apps"
	DaemonSets             = "daemonsets.apps"
	ControllerRevisions    = "controllerrevisions.apps" // derived, never stored
	Jobs                   = "jobs.batch"
	ReplicationControllers = "replicationcontrollers"
	CronJobs               = "cronjobs.batch"
	Budgets                = "poddisruptionbudgets.policy"
	Autoscalers            = "horizontalpodautoscalers.autoscaling"

	Events          = "events" // each node keeps its own
	Services        = "services"
	ServiceAccounts = "serviceaccounts"
	Endpoints       = "endpoints"                       // those of a Service with a selector are derived
	EndpointSlices  = "endpointslices.discovery.k8s.io" // as Endpoints

	Ingresses       = "ingresses.networking.k8s.io"
	IngressClasses  = "ingressclasses.networking.k8s.io"
	NetworkPolicies = "networkpolicies.networking.k8s.io"

	PodTemplates    = "podtemplates"
	Quotas          = "resourcequotas"
	LimitRanges     = "limitranges"
	RuntimeClasses  = "runtimeclasses.node.k8s.io"
	SigningRequests = "certificatesigningrequests.certificates.k8s.io"

	Leases         = "leases.coordination.k8s.io"
	Claims         = "persistentvolumeclaims"
	Volumes        = "persistentvolumes"             // those of holon's own claims are derived
	StorageClasses = "storageclasses.storage.k8s.io" // holon's own is given

	PriorityClasses = "priorityclasses.scheduling.k8s.io"

	Definitions        = "customresourcedefinitions.apiextensions.k8s.io" // their schemas packed, see PackDefinition
	MutatingWebhooks   = "mutatingwebhookconfigurations.admissionregistration.k8s.io"
	ValidatingWebhooks = "validatingwebhookconfigurations.admissionregistration.k8s.io"
	AdmissionPolicies  = "validatingadmissionpolicies.admissionregistration.k8s.io"
	AdmissionBindings  = "validatingadmissionpolicybindings.admissionregistration.k8s.io"

	Roles               = "roles.rbac.authorization.k8s.io"
	RoleBindings        = "rolebindings.rbac.authorization.k8s.io"
	ClusterRoles        = "clusterroles.rbac.authorization.k8s.io"
	ClusterRoleBindings = "clusterrolebindings.rbac.authorization.k8s.io"
	Revocations         = "revocations.holon.dev" // of credentials, never deleted
	IssuedCredentials   = "issuedcredentials.holon.dev"
	GitSources          = "gitsources.holon.dev"
	Sites               = "sites.holon.dev"
	Releases            = "releases.holon.dev"
	Uplinks             = "uplinks.holon.dev"
	Receivers           = "receivers.holon.dev"
	Snapshots           = "snapshots.holon.dev" // that nodes keep copies for
	AddressPools        = "addresspools.holon.dev"
	BackupTargets       = "backuptargets.holon.dev"
	VolumeSnapshots     = "volumesnapshots.snapshot.storage.k8s.io"

	Members   = "members.holon.dev"   // one per admitted peer, named by peer ID
	Slots     = "slots.holon.dev"     // one per slot, named <workload UID>-<index>
	Revisions = "revisions.holon.dev" // one per pod template, named <workload UID>-<hash>
	Tokens    = "tokens.holon.dev"    // join tokens, named by token ID
	DataKeys  = "datakeys.holon.dev"  // data keys wrapped for each member, named by key ID
	PodMeta   = "podmeta.holon.dev"   // the Amendment of a derived pod, named by pod UID
	Sessions  = "sessions.holon.dev"  // of the console, and the codes that open them; named by a random ID
)

// Kind is one row of a Registry: how the objects of a kind are named, stored, merged and validated.
// node/api/kinds adds how the API serves them. A row must not change once it is in a Registry.
type Kind struct {
	Resource         string // as in Key
	APIVersion, Kind string // empty for holon's own bookkeeping, which the API does not show
	Short            string
	Cluster          bool // its objects are in no namespace
	All              bool // `get all` lists it
	Status           bool // others may write conditions into its status

	Source Source
	Reader Reader
	// Conditions are the types of which holon itself speaks; those of others are kept.
	Conditions []string
	// LastWins: nobody has to decide what two sides wrote.
	LastWins bool
	// Generations: metadata.generation counts the changes of its objects. It does for workloads, too.
	Generations bool
	// Custom: a Definition has made the row.
	Custom bool
	// StatusFields are the fields of the status, besides conditions, that are stored as clients write them.
	StatusFields []string
	// StatusMap is an object in the status of which each key is stored as a register of its own.
	StatusMap string
	// WholeStatus: holon derives nothing, and stores the status as one register. The last write wins.
	WholeStatus bool

	Schema *schema.Type // how its fields merge; nil: objects field by field, lists as a whole
	Rules  valid.Rules  // zero: it has none
}

// Source is where the objects of a kind come from.
type Source uint8

// Sources of objects.
const (
	Stored  Source = iota + 1 // a record each
	Derived                   // from what is stored; given, the same in every cluster; or gathered from the nodes
)

// Reader is who follows the records of a kind.
type Reader uint8

// Readers of records.
const (
	// Anybody reads the object as it was written, and only files and variables of pods follow
	// from it: it is not kept decoded, as there may be very many.
	Anybody Reader = iota + 1
	// PlannersToo: it is shown as it was written, and nodes plan by it.
	PlannersToo
	// Planners make what is shown of it, with what became of it.
	Planners
)

// kinds are the built-in rows, in the order in which people are told of them. Builtin adds their schemas and rules.
var kinds = []Kind{
	{
		Resource: Pods, APIVersion: "v1", Kind: "Pod", Short: "po", All: true, Status: true,
		Source: Stored, Reader: Planners, StatusFields: []string{"reason", "message"},
		Conditions: []string{"PodScheduled", "Initialized", "ContainersReady", "Ready", "PodResizePending", "PodResizeInProgress"},
	},
	{
		Resource: Services, APIVersion: "v1", Kind: "Service", Short: "svc", All: true, Status: true,
		Source: Stored, Reader: Planners, StatusFields: []string{"loadBalancer"}, Conditions: []string{LoadBalancerAssigned, ExternalIPsAssigned},
	},
	{
		Resource: Deployments, APIVersion: "apps/v1", Kind: "Deployment", Short: "deploy", All: true, Status: true,
		Source: Stored, Reader: Planners, Conditions: []string{"Available", "Progressing"},
	},
	{
		Resource: ReplicaSets, APIVersion: "apps/v1", Kind: "ReplicaSet", Short: "rs", All: true, Status: true,
		Source: Stored, Reader: Planners,
	},
	{
		Resource: ReplicationControllers, APIVersion: "v1", Kind: "ReplicationController", Short: "rc", All: true, Status: true,
		Source: Stored, Reader: Planners,
	},
	{
		Resource: StatefulSets, APIVersion: "apps/v1", Kind: "StatefulSet", Short: "sts", All: true, Status: true,
		Source: Stored, Reader: Planners,
	},
	{
		Resource: DaemonSets, APIVersion: "apps/v1", Kind: "DaemonSet", Short: "ds", All: true, Status: true,
		Source: Stored, Reader: Planners,
	},
	{
		Resource: Jobs, APIVersion: "batch/v1", Kind: "Job", All: true, Status: true,
		Source: Stored, Reader: Planners, Conditions: []string{"SuccessCriteriaMet", "Complete", "FailureTarget", "Failed", "Suspended"},
	},
	{
		Resource: CronJobs, APIVersion: "batch/v1", Kind: "CronJob", Short: "cj", All: true, Status: true,
		Source: Stored, Reader: Planners,
	},
	{Resource: ControllerRevisions, APIVersion: "apps/v1", Kind: "ControllerRevision", Source: Derived},
	{
		Resource: Budgets, APIVersion: "policy/v1", Kind: "PodDisruptionBudget", Short: "pdb", Status: true, Generations: true,
		Source: Stored, Reader: Planners, Conditions: []string{"DisruptionAllowed"}, StatusFields: []string{"disruptedPods"},
	},
	{
		Resource: Autoscalers, APIVersion: "autoscaling/v2", Kind: "HorizontalPodAutoscaler", Short: "hpa", All: true, Status: true,
		Source: Stored, Reader: Planners, Conditions: []string{AbleToScale, ScalingActive, ScalingLimited},
	},
	{
		Resource: PriorityClasses, APIVersion: "scheduling.k8s.io/v1", Kind: "PriorityClass", Short: "pc", Cluster: true,
		Source: Stored, Reader: PlannersToo,
	},
	{Resource: Quotas, APIVersion: "v1", Kind: "ResourceQuota", Short: "quota", Status: true, Source: Stored, Reader: PlannersToo},
	{Resource: LimitRanges, APIVersion: "v1", Kind: "LimitRange", Short: "limits", Source: Stored, Reader: Anybody},
	{Resource: RuntimeClasses, APIVersion: "node.k8s.io/v1", Kind: "RuntimeClass", Cluster: true, Source: Stored, Reader: Anybody},
	{Resource: PodTemplates, APIVersion: "v1", Kind: "PodTemplate", Generations: true, Source: Stored, Reader: Anybody},
	{
		Resource: SigningRequests, APIVersion: "certificates.k8s.io/v1", Kind: "CertificateSigningRequest", Short: "csr", Cluster: true,
		Status: true, WholeStatus: true, Source: Stored, Reader: Anybody,
	},
	{Resource: ConfigMaps, APIVersion: "v1", Kind: "ConfigMap", Short: "cm", Source: Stored, Reader: Anybody},
	{Resource: Secrets, APIVersion: "v1", Kind: "Secret", Source: Stored, Reader: Anybody},
	{Resource: Endpoints, APIVersion: "v1", Kind: "Endpoints", Short: "ep", Source: Stored, Reader: Planners},
	{Resource: EndpointSlices, APIVersion: "discovery.k8s.io/v1", Kind: "EndpointSlice", Source: Stored, Reader: Planners},
	{
		Resource: Ingresses, APIVersion: "networking.k8s.io/v1", Kind: "Ingress", Short: "ing", Status: true, Generations: true,
		Source: Stored, Reader: Anybody, StatusFields: []string{"loadBalancer"},
	},
	{Resource: IngressClasses, APIVersion: "networking.k8s.io/v1", Kind: "IngressClass", Cluster: true, Generations: true, Source: Stored, Reader: Anybody},
	{
		Resource: NetworkPolicies, APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy", Short: "netpol", Generations: true,
		Source: Stored, Reader: PlannersToo,
	},
	{Resource: ServiceAccounts, APIVersion: "v1", Kind: "ServiceAccount", Short: "sa", Source: Stored, Reader: Anybody},
	{
		Resource: Namespaces, APIVersion: "v1", Kind: "Namespace", Short: "ns", Cluster: true, Status: true,
		Source: Stored, Reader: Planners, Conditions: []string{"NamespaceDeletionContentFailure", "NamespaceContentRemaining", "NamespaceFinalizersRemaining"},
	},
	{
		Resource: Nodes, APIVersion: "v1", Kind: "Node", Short: "no", Cluster: true, Status: true, Generations: true,
		Source: Stored, Reader: Planners, StatusMap: "capacity",
		Conditions: []string{"Ready", "MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable", Cloned, DataMoved},
	},
	{
		Resource: Claims, APIVersion: "v1", Kind: "PersistentVolumeClaim", Short: "pvc", Status: true,
		Source: Stored, Reader: Planners, Conditions: []string{HasVolume},
	},
	{Resource: Volumes, APIVersion: "v1", Kind: "PersistentVolume", Short: "pv", Cluster: true, Status: true, Source: Stored, Reader: Planners},
	{Resource: StorageClasses, APIVersion: "storage.k8s.io/v1", Kind: "StorageClass", Short: "sc", Cluster: true, Source: Stored, Reader: Anybody},
	{Resource: Roles, APIVersion: "rbac.authorization.k8s.io/v1", Kind: "Role", Source: Stored, Reader: Anybody},
	{Resource: RoleBindings, APIVersion: "rbac.authorization.k8s.io/v1", Kind: "RoleBinding", Source: Stored, Reader: Anybody},
	{
		Resource: ClusterRoles, APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRole", Cluster: true,
		Source: Stored, Reader: Anybody,
	},
	{
		Resource: ClusterRoleBindings, APIVersion: "rbac.authorization.k8s.io/v1", Kind: "ClusterRoleBinding", Cluster: true,
		Source: Stored, Reader: Anybody,
	},
	// Who renewed a Lease last holds it, and whoever lost it asks again.
	{Resource: Leases, APIVersion: "coordination.k8s.io/v1", Kind: "Lease", Source: Stored, Reader: Anybody, LastWins: true},
	{
		Resource: Definitions, APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition", Short: "crd", Cluster: true,
		Status: true, Generations: true, Source: Stored, Reader: PlannersToo, Schema: definitionSchema,
		Conditions: []string{"NamesAccepted", "Established", "Terminating"}, StatusFields: []string{"storedVersions"},
	},
	admissionKind(MutatingWebhooks, "MutatingWebhookConfiguration"),
	admissionKind(ValidatingWebhooks, "ValidatingWebhookConfiguration"),
	admissionKind(AdmissionPolicies, "ValidatingAdmissionPolicy"),
	admissionKind(AdmissionBindings, "ValidatingAdmissionPolicyBinding"),
	{Resource: Revocations, APIVersion: "holon.dev/v1", Kind: "Revocation", Cluster: true, Source: Stored, Reader: Anybody},
	{Resource: IssuedCredentials, APIVersion: "holon.dev/v1", Kind: "IssuedCredential", Cluster: true, Source: Stored, Reader: Anybody},
	{Resource: Receivers, APIVersion: "holon.dev/v1", Kind: "Receiver", Cluster: true, Source: Stored, Reader: Anybody, StatusMap: "ledgers"},
	{Resource: GitSources, APIVersion: "holon.dev/v1", Kind: "GitSource", Source: Stored, Reader: Anybody, StatusMap: "nodes"},
	{
		Resource: Sites, APIVersion: "holon.dev/v1", Kind: "Site", Cluster: true,
		Source: Stored, Reader: Anybody, StatusFields: []string{"last", "soaked"}, StatusMap: "orders",
	},
	{Resource: Releases, APIVersion: "holon.dev/v1", Kind: "Release", Cluster: true, Source: Stored, Reader: Anybody, StatusFields: []string{"head"}},
	{Resource: Uplinks, APIVersion: "holon.dev/v1", Kind: "Uplink", Cluster: true, Source: Stored, Reader: Anybody, StatusMap: "orders"},
	{Resource: Snapshots, APIVersion: "holon.dev/v1", Kind: "Snapshot", Short: "snap", Cluster: true, Source: Stored, Reader: Planners},
	{Resource: AddressPools, APIVersion: "holon.dev/v1", Kind: "AddressPool", Cluster: true, Source: Stored, Reader: Planners},
	{Resource: BackupTargets, APIVersion: "holon.dev/v1", Kind: "BackupTarget", Cluster: true, Source: Stored, Reader: Planners},
	{Resource: VolumeSnapshots, APIVersion: "snapshot.storage.k8s.io/v1", Kind: "VolumeSnapshot", Short: "vs", Source: Stored, Reader: Planners},
	{Resource: Events, APIVersion: "v1", Kind: "Event", Short: "ev", Source: Derived},

	{Resource: Members, Cluster: true, Source: Stored, Reader: Planners},
	{Resource: Slots, Source: Stored, Reader: Planners},
	{Resource: Revisions, Source: Stored, Reader: Planners},
	{Resource: Tokens, Cluster: true, Source: Stored, Reader: Planners},
	{Resource: DataKeys, Cluster: true, Source: Stored, Reader: Planners},
	{Resource: PodMeta, Source: Stored, Reader: Planners},
	{Resource: Sessions, Cluster: true, Source: Stored, Reader: Anybody},
}

func admissionKind(resource, kind string) Kind {
	status := resource == AdmissionPolicies
	return Kind{
		Resource: resource, APIVersion: "admissionregistration.k8s.io/v1", Kind: kind, Cluster: true, Generations: true,
		Status: status, WholeStatus: status, Source: Stored, Reader: Anybody,
	}
}

// Shown reports whether the API shows objects of the kind.
func (k *Kind) Shown() bool { return k.Kind != "" }

// Plural is how its objects are called in paths.
func (k *Kind) Plural() string {
	plural, _, _ := strings.Cut(k.Resource, ".")
	return plural
}

// Singular is how people name one of them.
func (k *Kind) Singular() string { return strings.ToLower(k.Kind) }
