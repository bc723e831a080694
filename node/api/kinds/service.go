package kinds

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/fields"
)

// proxyVerbs: which one a request is follows from its method.
var proxyVerbs = []string{"create", "delete", "get", "patch", "update"}

var serviceKind = served(state.Services, Kind{
	Verbs:        allVerbs,
	Subresources: []Subresource{{"proxy", core("ServiceProxyOptions"), proxyVerbs}},
	Fields:       fields.Service, Advise: adviceOn(adviseService), Carry: carryAddress,
	Selectable: []string{"spec.clusterIP", "spec.type"},
	columns: []metav1.TableColumnDefinition{
		nameColumn, column("Type"), column("Cluster-IP"), column("External-IP"), column("Port(s)"), column("Age"), wide("Selector"),
	},
	row: row(serviceRow),
})

func adviseService(s *corev1.Service) (advice []string) {
	for i := range s.Spec.Ports {
		if p := &s.Spec.Ports[i]; p.Protocol == corev1.ProtocolSCTP && s.Spec.ClusterIP != corev1.ClusterIPNone {
			advice = append(advice, fmt.Sprintf("spec.ports[%d]: nothing answers there: SCTP is not supported", i))
		}
	}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		advice = append(advice, "spec.type LoadBalancer: there is no load balancer in front of the cluster; every node answers at the node port")
	}
	return append(advice, adviseOnSources(&s.Spec)...)
}

// carryAddress leaves a Service the address that it has, if a client does not send it
// back, as Kubernetes does; it would have the same again, but the write would not be one
// that changes nothing.
func carryAddress(obj, old runtime.Object) {
	now, was := &obj.(*corev1.Service).Spec, &old.(*corev1.Service).Spec
	external := now.Type == corev1.ServiceTypeExternalName || was.Type == corev1.ServiceTypeExternalName
	if now.ClusterIP == "" && !external {
		now.ClusterIP = was.ClusterIP
	}
	now.ClusterIPs = nil
	if now.ClusterIP == was.ClusterIP {
		now.ClusterIPs = was.ClusterIPs
	}
}

func serviceRow(s *corev1.Service) []any {
	var ports []string
	for _, p := range s.Spec.Ports {
		number := fmt.Sprint(p.Port)
		if p.NodePort != 0 {
			number += fmt.Sprint(":", p.NodePort)
		}
		ports = append(ports, number+"/"+string(p.Protocol))
	}
	external := "<none>"
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		external = "<pending>"
	}
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		external = s.Spec.ExternalName
	}
	return []any{
		s.Name, string(s.Spec.Type), cmp.Or(s.Spec.ClusterIP, "<none>"), external, cmp.Or(strings.Join(ports, ","), "<none>"),
		age(s.CreationTimestamp), cmp.Or(labels.FormatLabels(s.Spec.Selector), "<none>"),
	}
}

var serviceAccountKind = served(state.ServiceAccounts, Kind{
	Verbs:        allVerbs,
	Fields:       fields.ServiceAccount,
	Subresources: []Subresource{{"token", TokenRequestKind, []string{"create"}}},
	columns:      []metav1.TableColumnDefinition{nameColumn, column("Secrets"), column("Age")},
	row: row(func(s *corev1.ServiceAccount) []any {
		return []any{s.Name, int64(len(s.Secrets)), age(s.CreationTimestamp)}
	}),
})
