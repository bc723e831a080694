package convert

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

func (s *service) network() {
	switch s.NetworkMode {
	case "", "bridge", "default":
		s.ports()
	case "host":
		s.pod.Spec.HostNetwork, s.pod.Spec.DNSPolicy = true, corev1.DNSClusterFirstWithHostNet
		if len(s.Ports) > 0 {
			s.warn("ports", "", "ignored: with network_mode host, the container's ports are the node's")
		}
	case "none":
		s.refuse("network_mode", "", "every pod has a network; remove this line, and isolate the pod with a NetworkPolicy")
	default: // often the way into a VPN, which traffic must not bypass
		s.refuse("network_mode", "", "services cannot share a network namespace; write a Deployment with both containers")
	}
	s.names()
	s.resolver()
}

func (s *service) ports() {
	for _, p := range s.Ports {
		first, _, _ := strings.Cut(p.Published, "-") // any port of a range will do
		published, err := strconv.ParseUint(first, 10, 16)
		switch target := strconv.Itoa(int(p.Target)); {
		case first == "" || first == "0":
			s.warn("ports", target, "%s is not published: holon picks no host port; write one, as in \"%[1]s:%[1]s\"", target)
		case err != nil:
			s.refuse("ports", p.Published, "%q is not a port", p.Published)
		}
		port := corev1.ContainerPort{
			ContainerPort: clamp(p.Target), HostPort: int32(published), Protocol: corev1.Protocol(strings.ToUpper(p.Protocol)),
		}
		if p.HostIP != "0.0.0.0" {
			port.HostIP = p.HostIP
		}
		if !slices.Contains(s.container.Ports, port) {
			s.container.Ports = append(s.container.Ports, port)
		}
	}
	if s.publishes() && s.GetScale() > 1 {
		s.warn("ports", "", "a node publishes a port for one replica, so %d replicas need %[1]d nodes", s.GetScale())
	}
}

func (s *service) publishes() bool {
	return s.pod.Spec.HostNetwork || slices.ContainsFunc(s.container.Ports, func(p corev1.ContainerPort) bool { return p.HostPort != 0 })
}

// names makes the service known by all the names that Docker's DNS would answer.
func (s *service) names() {
	s.addName(s.Name)
	if !resolves(s.Name) {
		s.warn("", "", "other services reach it as %s", Name(s.Name))
	}
	s.alias("container_name", s.ContainerName)
	if s.Hostname != "" {
		short, _, _ := strings.Cut(s.Hostname, ".")
		if s.pod.Spec.Hostname = Name(short); s.pod.Spec.Hostname != s.Hostname {
			s.warn("hostname", "", "the host name is %s", s.pod.Spec.Hostname)
		}
		s.alias("hostname", s.pod.Spec.Hostname)
	}
	for _, name := range sortedKeys(s.Networks) {
		if network := s.Networks[name]; network != nil {
			for _, alias := range network.Aliases {
				s.alias("networks."+name+".aliases", alias)
			}
		}
	}
	for _, name := range sortedKeys(s.c.all) {
		for _, link := range s.c.all[name].Links {
			if target, alias, _ := strings.Cut(link, ":"); target == s.Name {
				s.alias("", alias)
			}
		}
	}
}

func (s *service) alias(field, alias string) {
	switch owner := s.c.owners[Name(alias)]; {
	case alias == "":
	case !resolves(alias):
		s.warn(field, alias, "the name %s does not resolve: names begin with a letter and have no dots", alias)
	case owner == "":
		s.c.owners[Name(alias)] = s.Name
		s.addName(alias)
	case owner != s.Name:
		s.warn(field, alias, "the name %s leads to the service %s only", alias, owner)
	}
}

// addName adds a headless Service. It stands for the pods' own addresses, so every port works without being declared.
func (s *service) addName(name string) {
	s.add("Service", &corev1.Service{
		ObjectMeta: s.meta(Name(name)),
		Spec:       corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: s.labels(), PublishNotReadyAddresses: true},
	})
}

func (s *service) resolver() {
	spec := &s.pod.Spec
	for _, host := range sortedKeys(s.ExtraHosts) {
		for _, address := range s.ExtraHosts[host] {
			if address == "host-gateway" {
				address = s.c.Node.Address
			}
			same := slices.IndexFunc(spec.HostAliases, func(a corev1.HostAlias) bool { return a.IP == address })
			switch {
			case address == "":
				s.warn("extra_hosts", host, "%s is ignored: the address of the project's node is not known", host)
			case same >= 0:
				spec.HostAliases[same].Hostnames = append(spec.HostAliases[same].Hostnames, strings.ToLower(host))
			default:
				spec.HostAliases = append(spec.HostAliases, corev1.HostAlias{IP: address, Hostnames: []string{strings.ToLower(host)}})
			}
		}
	}
	if len(s.DNSSearch)+len(s.DNSOpts) > 0 {
		spec.DNSConfig = &corev1.PodDNSConfig{Searches: s.DNSSearch}
	}
	for _, text := range s.DNSOpts {
		option := corev1.PodDNSConfigOption{Name: text}
		if name, value, ok := strings.Cut(text, ":"); ok {
			option = corev1.PodDNSConfigOption{Name: name, Value: &value}
		}
		spec.DNSConfig.Options = append(spec.DNSConfig.Options, option)
	}
}

// reviewNetworks notes where the file's networks would behave differently from the one that all pods are in.
func (c *converter) reviewNetworks() {
	for _, name := range c.project.NetworkNames() {
		warn := func(applies bool, field, text string) {
			if applies {
				c.note(Note{Path: []string{"networks", name, field}, Text: "ignored: " + text})
			}
		}
		network := c.project.Networks[name]
		warn(bool(network.External), "external", "a service of another project is SERVICE.PROJECT")
		warn(network.Internal, "internal", "pods can reach the outside; a NetworkPolicy can forbid that")
		warn(!slices.Contains([]string{"", "bridge", "overlay"}, network.Driver), "driver", "all pods are in the pod network")
		warn(len(network.DriverOpts) > 0, "driver_opts", "all pods are in the pod network")
		warn(len(network.Ipam.Config) > 0, "ipam", "a pod gets its address from its node")
		warn(network.EnableIPv6 != nil && *network.EnableIPv6, "enable_ipv6", "pods have IPv4 addresses only")
	}
	names := c.project.ServiceNames()
	for i, a := range names {
		for _, b := range names[i+1:] {
			ofA, ofB := sortedKeys(c.all[a].Networks), sortedKeys(c.all[b].Networks)
			if len(ofA) > 0 && len(ofB) > 0 && !overlap(ofA, ofB) {
				text := "networks do not isolate: " + a + " can reach " + b + "; a NetworkPolicy can forbid that"
				c.note(Note{Path: []string{"networks"}, Text: text})
				return
			}
		}
	}
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
