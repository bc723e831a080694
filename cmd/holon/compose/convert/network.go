package convert

import (
	"net/netip"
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
		s.refuse("network_mode", "", "%s is not supported; write service:NAME for a service that has a network of its own", s.NetworkMode)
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
			ContainerPort: clamp(p.Target), HostPort: int32(published), Protocol: protocolOf(p.Protocol),
		}
		if floats(&p, s.c.addressOf(s.Name)) {
			port.HostPort = 0
		} else if p.HostIP != "0.0.0.0" {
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

// published lists the ports that a pod takes from its node.
func published(spec *corev1.PodSpec) (ports []corev1.ContainerPort) {
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		ports = append(ports, c.Ports...)
	}
	return slices.DeleteFunc(ports, func(p corev1.ContainerPort) bool { return p.HostPort == 0 })
}

// aliasesAnnotation lists, on a service's own Service, the names that cannot be Services. The name server answers them for the project.
const aliasesAnnotation = "compose.holon.dev/aliases"

// names makes the service known by all the names that Docker's DNS would answer.
func (s *service) names() {
	own := len(s.pod.objects)
	s.addName(s.Name)
	s.alias("", s.Name)
	s.alias("container_name", s.ContainerName)
	if s.Hostname != "" {
		short, _, _ := strings.Cut(s.Hostname, ".")
		if s.pod.Spec.Hostname = Name(short); s.pod.Spec.Hostname != s.Hostname {
			s.warn("hostname", "", "the host name is %s", s.pod.Spec.Hostname)
		}
		s.alias("hostname", s.pod.Spec.Hostname)
		s.alias("hostname", s.Hostname)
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
	if len(s.pod.aliases) > 0 {
		s.pod.objects[own].SetAnnotations(map[string]string{aliasesAnnotation: strings.Join(s.pod.aliases, ",")})
	}
}

func (s *service) alias(field, alias string) {
	switch owner, lower := s.c.owners[Name(alias)], strings.ToLower(alias); {
	case alias == "" || slices.Contains(s.pod.aliases, lower):
	case resolves(alias) && (owner == "" || owner == s.Name):
		s.c.owners[Name(alias)] = s.Name
		s.addName(alias)
	case strings.ContainsAny(alias, ", "):
		s.warn(field, alias, "%q is not a host name", alias)
	default:
		if s.pod.aliases = append(s.pod.aliases, lower); len(s.c.Cluster.Outdated) > 0 {
			s.warn(field, alias, "the name %s does not lead to it from %s until holon is updated there", alias, strings.Join(s.c.Cluster.Outdated, ", "))
		}
	}
}

// addName adds a headless Service. It stands for the pods' own addresses, so every port works without being declared.
func (s *service) addName(name string) {
	if slices.Contains(s.pod.names, Name(name)) {
		return
	}
	s.pod.names = append(s.pod.names, Name(name))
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
		if !network.External && network.Name != "" && network.Name != c.project.Name+"_"+name {
			warn(true, "name", "a service of another project is SERVICE.PROJECT")
		}
		warn(!slices.Contains([]string{"", "bridge", "overlay"}, network.Driver), "driver", "all pods are in the pod network")
		warn(len(network.DriverOpts) > 0, "driver_opts", "all pods are in the pod network")
		warn(len(network.Ipam.Config) > 0, "ipam", "a pod gets its address from its node")
		warn(network.EnableIPv6 != nil && *network.EnableIPv6, "enable_ipv6", "pods have IPv4 addresses only")
	}
	c.reviewIsolation()
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func protocolOf(written string) corev1.Protocol { return corev1.Protocol(strings.ToUpper(written)) }

func isLoopback(address string) bool {
	parsed, err := netip.ParseAddr(address)
	return err == nil && parsed.IsLoopback()
}
