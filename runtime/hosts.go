package runtime

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// hostsPath is where a resolver looks first, see hosts(5).
const hostsPath = "/etc/hosts"

// OwnHosts reports whether c sees the pod's HostsFile: unless it mounts one of its own.
func (c *Container) OwnHosts() bool {
	for _, m := range c.Mounts {
		if filepath.Join("/", m.Path) == hostsPath {
			return false
		}
	}
	return true
}

// HostName is what a pod's programs call their host.
func (s *Spec) HostName() string {
	if s.HostNetwork {
		if name, err := os.Hostname(); err == nil {
			return name
		}
	}
	return s.Hostname
}

// HostsFile is what /etc/hosts says in a pod with that address, in kubelet's form.
func (s *Spec) HostsFile(ip string) string {
	var b strings.Builder
	if s.HostNetwork {
		b.WriteString("# Kubernetes-managed hosts file (host network).\n")
		text, _ := os.ReadFile(hostsPath) // a host may have none
		b.Write(text)
	} else {
		s.ownHosts(&b, ip)
	}
	if len(s.Hosts) > 0 {
		b.WriteString("\n# Entries added by HostAliases.\n")
	}
	for _, h := range s.Hosts {
		fmt.Fprintf(&b, "%s\t%s\n", h.IP, strings.Join(h.Names, "\t"))
	}
	return b.String()
}

func (s *Spec) ownHosts(b *strings.Builder, ip string) {
	b.WriteString("# Kubernetes-managed hosts file.\n" +
		"127.0.0.1\tlocalhost\n" +
		"::1\tlocalhost ip6-localhost ip6-loopback\n" +
		"fe00::0\tip6-localnet\n" +
		"fe00::0\tip6-mcastprefix\n" +
		"fe00::1\tip6-allnodes\n" +
		"fe00::2\tip6-allrouters\n")
	if ip == "" {
		ip = "127.0.1.1" // where others reach the pod by host ports only
	}
	names := s.Hostname
	if s.Domain != "" {
		names = s.Hostname + "." + s.Domain + "\t" + names
	}
	fmt.Fprintf(b, "%s\t%s\n", ip, strings.Join(append([]string{names}, s.OwnNames...), "\t"))
}
