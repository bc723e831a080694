package podspec

import (
	corev1 "k8s.io/api/core/v1"

	"holon/node/names"
	"holon/runtime"
)

// surround says what a pod's containers see of each other and of the net.
func (p *Pod) surround(spec *runtime.Spec, from *corev1.PodSpec) {
	for _, a := range from.HostAliases {
		spec.Hosts = append(spec.Hosts, runtime.Host{IP: a.IP, Names: a.Hostnames})
	}
	spec.HostNetwork, spec.HostPID, spec.HostIPC = from.HostNetwork, from.HostPID, from.HostIPC
	spec.ShareIDs = from.ShareProcessNamespace != nil && *from.ShareProcessNamespace
	spec.DNS = p.resolver(from)
	if !from.HostNetwork {
		spec.Network = p.Node.Network
	}
	subdomain := from.Subdomain
	if p.Workload.Set() {
		subdomain = p.Workload.Governor
	}
	if subdomain != "" {
		spec.Domain = names.Of(p.Workload.Namespace, subdomain)
	}
}

// resolver is what the pod looks names up with; nil: as its node does.
func (p *Pod) resolver(from *corev1.PodSpec) *runtime.DNS {
	dns := runtime.DNS{}
	cluster := from.DNSPolicy == corev1.DNSClusterFirstWithHostNet || !from.HostNetwork && (from.DNSPolicy == "" || from.DNSPolicy == corev1.DNSClusterFirst)
	switch {
	case cluster && p.Node.DNS != "":
		dns = runtime.DNS{Servers: []string{p.Node.DNS}, Searches: names.Searches(p.Workload.Namespace), Options: []string{names.Dots}}
	case from.DNSPolicy != corev1.DNSNone:
		return nil
	}
	if more := from.DNSConfig; more != nil {
		dns.Servers, dns.Searches = append(dns.Servers, more.Nameservers...), append(dns.Searches, more.Searches...)
		for _, o := range more.Options {
			option := o.Name
			if o.Value != nil {
				option += ":" + *o.Value
			}
			dns.Options = append(dns.Options, option)
		}
	}
	return &dns
}
