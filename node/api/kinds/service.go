package kinds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/valid"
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
	return slices.Concat(advice, adviseBalancer(&s.Spec), adviseOnSources(&s.Spec))
}

// adviseBalancer names the fields about load balancers that do nothing in this Service.
func adviseBalancer(spec *corev1.ServiceSpec) (advice []string) {
	note := func(applies bool, text string) {
		if applies {
			advice = append(advice, text)
		}
	}
	if spec.Type == corev1.ServiceTypeLoadBalancer {
		note(!valid.Balanced(spec), "spec.loadBalancerClass: holon leaves this Service to the controller of that class; remove the field if there is none")
		return advice
	}
	const (
		onlyBalancers = ": has no effect unless the type is LoadBalancer"
		oneFamily     = ": has no effect: the addresses of Services within the cluster are IPv4 only"
	)
	note(spec.LoadBalancerIP != "", "spec.loadBalancerIP"+onlyBalancers)
	note(spec.LoadBalancerClass != nil, "spec.loadBalancerClass"+onlyBalancers)
	note(len(spec.LoadBalancerSourceRanges) > 0 && len(spec.ExternalIPs) == 0, "spec.loadBalancerSourceRanges"+onlyBalancers)
	note(len(spec.ExternalIPs) > 0 && spec.Type == corev1.ServiceTypeExternalName, "spec.externalIPs: has no effect with the type ExternalName")
	note(slices.Contains(spec.IPFamilies, corev1.IPv6Protocol), "spec.ipFamilies"+oneFamily)
	note(spec.IPFamilyPolicy != nil && *spec.IPFamilyPolicy != corev1.IPFamilyPolicySingleStack, "spec.ipFamilyPolicy"+oneFamily)
	return advice
}

// externalAddresses is the column EXTERNAL-IP. Unlike Kubernetes, it shows spec.externalIPs only if they all answer.
func externalAddresses(s *corev1.Service) string {
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		return s.Spec.ExternalName
	}
	var all []string
	add := func(text string) {
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	if s.Spec.Type == corev1.ServiceTypeLoadBalancer {
		for _, at := range s.Status.LoadBalancer.Ingress {
			add(cmp.Or(at.IP, at.Hostname))
		}
		if len(all) == 0 {
			add("<pending>")
		}
	}
	for _, ip := range s.Spec.ExternalIPs {
		if !meta.IsStatusConditionTrue(s.Status.Conditions, state.ExternalIPsAssigned) {
			ip = "<pending>"
		}
		add(ip)
	}
	return cmp.Or(strings.Join(all, ","), "<none>")
}

// Pending says what a Service has asked for outside the cluster and has not got, and why.
func Pending(s *corev1.Service) (say []string) {
	for _, c := range s.Status.Conditions {
		switch {
		case c.Status != metav1.ConditionFalse:
		case c.Type == state.LoadBalancerAssigned:
			say = append(say, "its external address is pending: "+c.Message)
		case c.Type == state.ExternalIPsAssigned:
			say = append(say, "an address is pending in spec.externalIPs: "+c.Message)
		}
	}
	return say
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
	return []any{
		s.Name, string(s.Spec.Type), cmp.Or(s.Spec.ClusterIP, "<none>"), externalAddresses(s), cmp.Or(strings.Join(ports, ","), "<none>"),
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
