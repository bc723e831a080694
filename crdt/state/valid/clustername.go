package valid

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ClusterName is the annotation of the Namespace kube-system that names the cluster in notifications.
const ClusterName = "holon.dev/cluster-name"

const clusterNameMax = 63

// IsClusterName admits only what needs no escaping in a header, a subject or a chat.
func IsClusterName(name string) bool {
	return len(name) <= clusterNameMax && validation.IsDNS1123Subdomain(name) == nil
}

func validateClusterName(m *metav1.ObjectMeta) field.ErrorList {
	name, set := m.Annotations[ClusterName]
	at := field.NewPath("metadata", "annotations").Key(ClusterName)
	switch {
	case set && m.Name != metav1.NamespaceSystem:
		return field.ErrorList{field.Forbidden(at, "set it on the Namespace kube-system, for the whole cluster")}
	case set && !IsClusterName(name):
		return field.ErrorList{field.Invalid(at, name, "must be up to 63 lowercase letters, digits, - and ., such as shop17")}
	}
	return nil
}
