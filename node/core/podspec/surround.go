package podspec

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state/defaults"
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
		spec.DockerDNS = p.asksCluster(from) && p.Template.Labels[defaults.ProjectLabel] != ""
		p.nameServices(spec, from)
	}
	subdomain := from.Subdomain
	if p.Workload.Set() {
		subdomain = p.Workload.Governor
	}
	if subdomain != "" {
		spec.Domain = names.Of(p.Workload.Namespace, subdomain)
	}
}

// nameServices puts the names of a Compose project into /etc/hosts, where the name server cannot answer them.
//
// A program may listen on its service's name at once, before the name server knows that it is the one who asks. Replicas get no
// such line, because they use that name to find each other. And a pod with name servers of its own does not ask the cluster's at all.
func (p *Pod) nameServices(spec *runtime.Spec, from *corev1.PodSpec) {
	project, member := p.Template.Labels[defaults.ProjectLabel], p.Template.Labels[defaults.ServiceLabel]
	if project == "" || p.Lasting == nil {
		return
	}
	for _, s := range p.Lasting(p.Workload.Namespace) {
		names := slices.Compact(append([]string{s.Name, strings.ReplaceAll(s.Name, "-", "_")}, s.Aliases...))
		switch {
		case s.Project == project && s.Member == member && p.Workload.Replicas <= 1:
			spec.OwnNames = append(spec.OwnNames, names...)
		case from.DNSPolicy == corev1.DNSNone && s.Lasting.IsValid():
			spec.Hosts = append(spec.Hosts, runtime.Host{IP: s.Lasting.String(), Names: names})
		}
	}
}

// resolver is what the pod looks names up with; nil: as its node does.
func (p *Pod) resolver(from *corev1.PodSpec) *runtime.DNS {
	var base names.Resolver
	switch {
	case p.asksCluster(from):
		base = names.Resolver{Servers: []string{p.Node.DNS}, Searches: names.Searches(p.Workload.Namespace), Options: []string{names.Dots}}
		if p.Node.Resolver != nil && len(p.Node.Resolver.Searches) > 0 && p.adopted().Has(defaults.HostSearchDomains) {
			base.Searches = append(base.Searches, p.Node.Resolver.Searches...)
		}
	case from.DNSPolicy == corev1.DNSNone:
	case from.DNSConfig == nil:
		return nil
	default:
		base = p.hostResolver(from.HostNetwork)
	}
	return new(runtime.DNS(base.With(resolverOf(from.DNSConfig))))
}

// asksCluster reports whether the pod's first name server is the cluster's.
func (p *Pod) asksCluster(from *corev1.PodSpec) bool {
	first := !from.HostNetwork && (from.DNSPolicy == "" || from.DNSPolicy == corev1.DNSClusterFirst)
	return p.Node.DNS != "" && (first || from.DNSPolicy == corev1.DNSClusterFirstWithHostNet)
}

// hostResolver is the host's, without the servers that the pod cannot reach. If that leaves none, as on a host that asks its own
// dnsmasq, the cluster's server passes questions on to them.
func (p *Pod) hostResolver(hostNetwork bool) names.Resolver {
	var r names.Resolver
	if p.Node.Resolver != nil {
		r = names.Resolver(*p.Node.Resolver)
	}
	r.Servers = slices.DeleteFunc(slices.Clone(r.Servers), func(server string) bool {
		a, err := netip.ParseAddr(server)
		return err != nil || a.Zone() != "" || a.IsLoopback() && !hostNetwork
	})
	if len(r.Servers) == 0 && p.Node.DNS != "" {
		r.Servers = []string{p.Node.DNS}
	}
	return r
}

func resolverOf(config *corev1.PodDNSConfig) (r names.Resolver) {
	if config == nil {
		return r
	}
	r.Servers, r.Searches = config.Nameservers, config.Searches
	for _, o := range config.Options {
		option := o.Name
		if o.Value != nil && *o.Value != "" {
			option += ":" + *o.Value
		}
		r.Options = append(r.Options, option)
	}
	return r
}
