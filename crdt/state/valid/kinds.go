package valid

import (
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// rules by resource, "<plural>.<group>". What is missing here has none.
var rules = map[string]Rules{
	"namespaces": {New: of[corev1.Namespace], Default: by(defaultNamespace), Whole: on(Namespace)},
	"nodes":      {New: of[corev1.Node], Whole: on(Node), Update: onUpdate(NodeUpdate)},
	"pods":       {New: of[corev1.Pod], Default: by(DefaultPod), Whole: on(Pod), Create: on(PodCreate), Update: onUpdate(PodUpdate)},
	"configmaps": {New: of[corev1.ConfigMap], Whole: on(ConfigMap), Update: onUpdate(ConfigMapUpdate)},
	"secrets": {
		New: of[corev1.Secret], Default: by(DefaultSecret), Whole: on(Secret), Update: onUpdate(SecretUpdate), Lenient: true,
	},
	"services":        {New: of[corev1.Service], Default: by(DefaultService), Whole: on(Service), Create: on(ServiceCreate), Update: onUpdate(ServiceUpdate), Lenient: true},
	"serviceaccounts": {New: of[corev1.ServiceAccount], Whole: on(ServiceAccount), Lenient: true},
	"endpoints":       {New: of[corev1.Endpoints], Default: by(DefaultEndpoints), Whole: on(Endpoints), Lenient: true},
	"endpointslices.discovery.k8s.io": {
		New: of[discoveryv1.EndpointSlice], Default: by(DefaultEndpointSlice), Whole: on(EndpointSlice), Update: onUpdate(EndpointSliceUpdate),
		Lenient: true,
	},
	"persistentvolumeclaims": {
		New: of[corev1.PersistentVolumeClaim], Default: by(DefaultClaim),
		Whole: on(Claim), Create: on(ClaimCreate), Update: onUpdate(ClaimUpdate),
	},
	"persistentvolumes": {
		New: of[corev1.PersistentVolume], Default: by(DefaultVolume),
		Whole: on(Volume), Create: on(VolumeCreate), Update: onUpdate(VolumeUpdate),
	},
	"podtemplates":               {New: of[corev1.PodTemplate], Default: by(defaultPodTemplate), Whole: on(podTemplate)},
	"resourcequotas":             {New: of[corev1.ResourceQuota], Whole: on(resourceQuota), Update: onUpdate(resourceQuotaUpdate)},
	"limitranges":                {New: of[corev1.LimitRange], Default: by(defaultLimitRange), Whole: on(limitRange)},
	"runtimeclasses.node.k8s.io": {New: of[nodev1.RuntimeClass], Whole: on(runtimeClass), Update: onUpdate(runtimeClassUpdate)},
	"certificatesigningrequests.certificates.k8s.io": {
		New: of[certificatesv1.CertificateSigningRequest], Whole: on(signingRequest), Update: onUpdate(signingRequestUpdate),
	},
	"priorityclasses.scheduling.k8s.io": {
		New: of[schedulingv1.PriorityClass], Default: by(defaultPriorityClass), Whole: on(PriorityClass), Update: onUpdate(PriorityClassUpdate),
	},
	"leases.coordination.k8s.io":  {New: of[coordinationv1.Lease], Whole: on(Lease)},
	"ingresses.networking.k8s.io": {New: of[networkingv1.Ingress], Whole: on(Ingress)},
	"ingressclasses.networking.k8s.io": {
		New: of[networkingv1.IngressClass], Default: by(defaultIngressClass), Whole: on(IngressClass), Update: onUpdate(IngressClassUpdate),
	},
	"networkpolicies.networking.k8s.io": {
		New: of[networkingv1.NetworkPolicy], Default: by(DefaultNetworkPolicy), Whole: on(NetworkPolicy),
	},
	"horizontalpodautoscalers.autoscaling": {
		New: of[autoscalingv2.HorizontalPodAutoscaler], Default: by(DefaultAutoscaler), Whole: on(Autoscaler),
	},
	"poddisruptionbudgets.policy": {New: of[policyv1.PodDisruptionBudget], Whole: on(PodDisruptionBudget)},
	"jobs.batch":                  {New: of[batchv1.Job], Default: by(DefaultJob), Whole: on(Job), Update: onUpdate(JobUpdate)},
	"cronjobs.batch":              {New: of[batchv1.CronJob], Default: by(DefaultCronJob), Whole: on(CronJob)},
	"statefulsets.apps": {
		New: of[appsv1.StatefulSet], Default: by(DefaultStatefulSet), Whole: on(StatefulSet), Update: onUpdate(StatefulSetUpdate),
	},
	"daemonsets.apps": {New: of[appsv1.DaemonSet], Default: by(DefaultDaemonSet), Whole: on(DaemonSet), Update: onUpdate(DaemonSetUpdate)},
	"deployments.apps": {
		New: of[appsv1.Deployment], Default: by(DefaultDeployment), Whole: on(Deployment), Update: onUpdate(DeploymentUpdate),
	},

	"replicasets.apps":       {New: of[appsv1.ReplicaSet], Default: by(DefaultReplicaSet), Whole: on(ReplicaSet), Update: onUpdate(ReplicaSetUpdate)},
	"replicationcontrollers": {New: of[corev1.ReplicationController], Default: by(DefaultReplicationController), Whole: on(ReplicationController)},

	"storageclasses.storage.k8s.io": {
		New: of[storagev1.StorageClass], Default: by(DefaultStorageClass), Whole: on(StorageClass), Update: onUpdate(StorageClassUpdate),
	},
	"mutatingwebhookconfigurations.admissionregistration.k8s.io": {
		New: of[admissionregistrationv1.MutatingWebhookConfiguration], Default: by(defaultMutatingWebhooks), Whole: on(mutatingWebhooks),
	},
	"validatingwebhookconfigurations.admissionregistration.k8s.io": {
		New: of[admissionregistrationv1.ValidatingWebhookConfiguration], Default: by(defaultValidatingWebhooks), Whole: on(validatingWebhooks),
	},
	"validatingadmissionpolicies.admissionregistration.k8s.io": {
		New: of[admissionregistrationv1.ValidatingAdmissionPolicy], Default: by(defaultAdmissionPolicy), Whole: on(admissionPolicy),
	},
	"validatingadmissionpolicybindings.admissionregistration.k8s.io": {
		New: of[admissionregistrationv1.ValidatingAdmissionPolicyBinding], Default: by(defaultAdmissionBinding), Whole: on(admissionBinding),
	},
	"roles.rbac.authorization.k8s.io":        {New: of[rbacv1.Role], Whole: on(Role), Lenient: true},
	"clusterroles.rbac.authorization.k8s.io": {New: of[rbacv1.ClusterRole], Whole: on(ClusterRole), Lenient: true},
	"rolebindings.rbac.authorization.k8s.io": {
		New: of[rbacv1.RoleBinding], Default: by(DefaultRoleBinding), Whole: on(RoleBinding), Update: onUpdate(RoleBindingUpdate), Lenient: true,
	},
	"clusterrolebindings.rbac.authorization.k8s.io": {
		New: of[rbacv1.ClusterRoleBinding], Default: by(DefaultClusterRoleBinding), Whole: on(ClusterRoleBinding),
		Update: onUpdate(ClusterRoleBindingUpdate), Lenient: true,
	},
}

// Validation follows Kubernetes 1.35 (pkg/apis/{core,apps}/validation) in rules
// and messages, for the fields that holon honours.

// configMapBytesMax is the most a ConfigMap may hold, as in Kubernetes.
const configMapBytesMax = 1 << 20

func validateMetadata(m *metav1.ObjectMeta, namespaced bool, name apivalidation.ValidateNameFunc) field.ErrorList {
	return apivalidation.ValidateObjectMeta(m, namespaced, name, field.NewPath("metadata"))
}

func defaultNamespace(n *corev1.Namespace) {
	metav1.SetMetaDataLabel(&n.ObjectMeta, corev1.LabelMetadataName, n.Name)
}

// Namespace says what is wrong with a namespace.
func Namespace(n *corev1.Namespace) field.ErrorList {
	m := &n.ObjectMeta
	return slices.Concat(validateMetadata(m, false, apivalidation.ValidateNamespaceName), validateClusterKeep(m), validateBalancerPorts(m),
		validateClusterName(m), validateLeaseMode(m.Annotations))
}

// DrainAnnotation is holon's own, see state.DrainAnnotation; DrainOn its only value.
const (
	DrainAnnotation = "holon.dev/drain"
	DrainOn         = "true"
)

var drainPath = field.NewPath("metadata", "annotations").Key(DrainAnnotation)

// Node says what is wrong with a node.
func Node(n *corev1.Node) field.ErrorList {
	errs := validateMetadata(&n.ObjectMeta, false, apivalidation.NameIsDNSSubdomain)
	if v, ok := n.Annotations[DrainAnnotation]; ok && v != DrainOn {
		errs = append(errs, field.NotSupported(drainPath, v, []string{DrainOn}))
	}
	seen := map[string]bool{}
	for i, t := range n.Spec.Taints {
		at := field.NewPath("spec", "taints").Index(i)
		errs = append(errs, metavalidation.ValidateLabelName(t.Key, at.Child("key"))...)
		errs = append(errs, invalids(at.Child("value"), t.Value, validation.IsValidLabelValue(t.Value))...)
		switch t.Effect {
		case corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute:
		case "":
			errs = append(errs, field.Required(at.Child("effect"), ""))
		default:
			errs = append(errs, field.NotSupported(at.Child("effect"), t.Effect, []corev1.TaintEffect{
				corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}))
		}
		if id := t.Key + ":" + string(t.Effect); seen[id] {
			errs = append(errs, field.Duplicate(at, t))
		} else {
			seen[id] = true
		}
	}
	return errs
}

// The labels that say what a node's machine is, under their names of today and of before, by
// which old manifests select.
var (
	OSLabels   = []string{corev1.LabelOSStable, "beta.kubernetes.io/os"}
	ArchLabels = []string{corev1.LabelArchStable, "beta.kubernetes.io/arch"}
)

// NodeUpdate lets only labels, annotations, taints and unschedulable change, and of the labels
// none that the node itself knows better; in Kubernetes the kubelet puts those right again. A
// drain begins on a cordoned node: without that the annotation asks for nothing.
func NodeUpdate(n, old *corev1.Node) field.ErrorList {
	for _, label := range slices.Concat(OSLabels, ArchLabels) {
		is, known := old.Labels[label]
		if said, there := n.Labels[label]; known && there && said != is {
			return field.ErrorList{field.Forbidden(field.NewPath("metadata", "labels").Key(label), fmt.Sprintf("the node says itself that it is %q; use a label of another name", is))}
		}
	}
	_, drains := n.Annotations[DrainAnnotation]
	if _, drained := old.Annotations[DrainAnnotation]; drains && !drained && !n.Spec.Unschedulable {
		return field.ErrorList{field.Forbidden(drainPath, "a node is drained while it is cordoned: set spec.unschedulable with it, as `holon drain` does")}
	}
	same := old.Spec.DeepCopy()
	same.Unschedulable, same.Taints = n.Spec.Unschedulable, n.Spec.Taints
	if equality.Semantic.DeepEqual(*same, n.Spec) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "node updates may only change labels, annotations, taints, or unschedulable")}
}

// ConfigMap says what is wrong with a ConfigMap.
func ConfigMap(c *corev1.ConfigMap) field.ErrorList {
	errs := append(validateMetadata(&c.ObjectMeta, true, apivalidation.NameIsDNSSubdomain), validateLeaseMode(c.Annotations)...)
	size := 0
	key := func(at *field.Path, key string, bytes int) {
		size += bytes
		errs = append(errs, invalids(at.Key(key), key, validation.IsConfigMapKey(key))...)
	}
	for k, v := range c.Data {
		key(field.NewPath("data"), k, len(v))
		if _, twice := c.BinaryData[k]; twice {
			errs = append(errs, field.Invalid(field.NewPath("data").Key(k), k, "duplicate of key present in binaryData"))
		}
	}
	for k, v := range c.BinaryData {
		key(field.NewPath("binaryData"), k, len(v))
	}
	if size > configMapBytesMax {
		errs = append(errs, field.TooLong(field.NewPath(""), "", configMapBytesMax))
	}
	return errs
}

// ConfigMapUpdate guards an immutable ConfigMap.
func ConfigMapUpdate(c, old *corev1.ConfigMap) field.ErrorList {
	if !Deref(old.Immutable) {
		return nil
	}
	const why = "field is immutable when `immutable` is set"
	var errs field.ErrorList
	if !Deref(c.Immutable) {
		errs = append(errs, field.Forbidden(field.NewPath("immutable"), why))
	}
	if !equality.Semantic.DeepEqual(c.Data, old.Data) {
		errs = append(errs, field.Forbidden(field.NewPath("data"), why))
	}
	if !equality.Semantic.DeepEqual(c.BinaryData, old.BinaryData) {
		errs = append(errs, field.Forbidden(field.NewPath("binaryData"), why))
	}
	return errs
}

// Pod says what is wrong with a pod.
func Pod(p *corev1.Pod) field.ErrorList {
	errs := validateMetadata(&p.ObjectMeta, true, apivalidation.NameIsDNSSubdomain)
	errs = append(errs, validatePolicies(p.Annotations)...)
	errs = append(errs, validateAtMostOnce(p.Annotations, &p.Spec)...)
	errs = append(errs, validateExtras(p.Annotations, &p.Spec, field.NewPath("metadata"))...)
	return append(errs, validatePodSpec(&p.Spec, field.NewPath("spec"))...)
}
