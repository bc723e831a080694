package schema

// Resources gives the Go type of each kind that the table of 0.1.0 covered. Later kinds are not added.
//
// Deprecated: use valid.Resources for the list of kinds, and valid.Of for their types.
var Resources = map[string]string{
	"deployments.apps":                       "k8s.io/api/apps/v1.Deployment",
	"replicasets.apps":                       "k8s.io/api/apps/v1.ReplicaSet",
	"statefulsets.apps":                      "k8s.io/api/apps/v1.StatefulSet",
	"daemonsets.apps":                        "k8s.io/api/apps/v1.DaemonSet",
	"pods":                                   "k8s.io/api/core/v1.Pod",
	"configmaps":                             "k8s.io/api/core/v1.ConfigMap",
	"secrets":                                "k8s.io/api/core/v1.Secret",
	"namespaces":                             "k8s.io/api/core/v1.Namespace",
	"nodes":                                  "k8s.io/api/core/v1.Node",
	"services":                               "k8s.io/api/core/v1.Service",
	"serviceaccounts":                        "k8s.io/api/core/v1.ServiceAccount",
	"persistentvolumeclaims":                 "k8s.io/api/core/v1.PersistentVolumeClaim",
	"jobs.batch":                             "k8s.io/api/batch/v1.Job",
	"cronjobs.batch":                         "k8s.io/api/batch/v1.CronJob",
	"roles.rbac.authorization.k8s.io":        "k8s.io/api/rbac/v1.Role",
	"rolebindings.rbac.authorization.k8s.io": "k8s.io/api/rbac/v1.RoleBinding",
	"clusterroles.rbac.authorization.k8s.io": "k8s.io/api/rbac/v1.ClusterRole",
	"clusterrolebindings.rbac.authorization.k8s.io": "k8s.io/api/rbac/v1.ClusterRoleBinding",
	"poddisruptionbudgets.policy":                   "k8s.io/api/policy/v1.PodDisruptionBudget",
	"priorityclasses.scheduling.k8s.io":             "k8s.io/api/scheduling/v1.PriorityClass",
	"leases.coordination.k8s.io":                    "k8s.io/api/coordination/v1.Lease",
}
