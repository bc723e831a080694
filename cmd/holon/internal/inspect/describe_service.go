package inspect

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
)

func describeService(ctx context.Context, c *client.Client, d *description, o cli.Object) error {
	var s corev1.Service
	if err := o.Into(&s); err != nil {
		return err
	}
	d.head(o)
	d.line(0, "Selector:\t%s", cmp.Or(labels.FormatLabels(s.Spec.Selector), "<none>"))
	d.line(0, "Type:\t%s", s.Spec.Type)
	if s.Spec.Type == corev1.ServiceTypeExternalName {
		d.line(0, "External Name:\t%s", s.Spec.ExternalName)
	} else {
		d.line(0, "IP:\t%s", cmp.Or(s.Spec.ClusterIP, "<none>"))
	}
	describeOutside(d, &s)
	endpoints, err := endpointsOf(ctx, c, &s)
	if err != nil {
		return err
	}
	for _, p := range s.Spec.Ports {
		d.line(0, "Port:\t%s %d/%s", cmp.Or(p.Name, "<unset>"), p.Port, p.Protocol)
		d.line(0, "TargetPort:\t%s/%s", p.TargetPort.String(), p.Protocol)
		d.line(0, "Endpoints:\t%s", cmp.Or(strings.Join(endpoints[p.Name], ", "), "<none>"))
	}
	return nil
}

// describeOutside says where clients outside the cluster reach a Service, with kubectl's names.
func describeOutside(d *description, s *corev1.Service) {
	var points []string
	for _, at := range s.Status.LoadBalancer.Ingress {
		points = append(points, cmp.Or(at.IP, at.Hostname))
	}
	for _, row := range [][2]string{
		{"External IPs", strings.Join(s.Spec.ExternalIPs, ", ")}, {"Desired LoadBalancer IP", s.Spec.LoadBalancerIP},
		{"LoadBalancer Ingress", strings.Join(points, ", ")}, {"LoadBalancer Source Ranges", strings.Join(s.Spec.LoadBalancerSourceRanges, ", ")},
		{"External Traffic Policy", string(s.Spec.ExternalTrafficPolicy)},
	} {
		if row[1] != "" {
			d.line(0, "%s:\t%s", row[0], row[1])
		}
	}
	for _, c := range s.Status.Conditions {
		if c.Status != metav1.ConditionTrue {
			d.line(0, "%s:\t%s (%s)", c.Type, c.Status, c.Message)
		}
	}
}

// endpointsOf are the addresses of the ready pods behind each port of a Service, by its name.
func endpointsOf(ctx context.Context, c *client.Client, s *corev1.Service) (map[string][]string, error) {
	var list discoveryv1.EndpointSliceList
	q := url.Values{"labelSelector": {discoveryv1.LabelServiceName + "=" + s.Name}}
	if err := c.Get(ctx, "/apis/discovery.k8s.io/v1/namespaces/"+s.Namespace+"/endpointslices", q, &list); err != nil {
		return nil, err
	}
	of := map[string][]string{}
	for _, slice := range list.Items {
		for _, p := range slice.Ports {
			for _, e := range slice.Endpoints {
				if p.Name == nil || p.Port == nil || e.Conditions.Ready != nil && !*e.Conditions.Ready {
					continue
				}
				for _, address := range e.Addresses {
					of[*p.Name] = append(of[*p.Name], net.JoinHostPort(address, strconv.Itoa(int(*p.Port))))
				}
			}
		}
	}
	return of, nil
}
