package process

import (
	"fmt"
	"net/netip"
	"strings"

	"holon/runtime"
	"holon/runtime/process/shim"
)

// planPorts says what a container's ports mean on this node: where its program
// listens, and what its shim forwards to there.
//
// With an address per pod the program listens on containerPort of the pod's
// address, and the shim forwards hostPort of the node's. Without, the program
// itself listens on the node's address, so that both ports must be equal.
func planPorts(c runtime.Container, podIP, hostIP string, own bool) (listens []shim.Listen, forwards []shim.Forward, err error) {
	for _, p := range c.Ports {
		protocol := strings.ToLower(p.Protocol)
		if protocol == "" {
			protocol = "tcp"
		}
		ip := p.HostIP
		if ip == "" {
			ip = hostIP
		}
		_, ipErr := netip.ParseAddr(ip)
		switch {
		case protocol != "tcp" && protocol != "udp":
			return nil, nil, fmt.Errorf("container %s: protocol %q of port %d is neither TCP nor UDP", c.Name, p.Protocol, p.ContainerPort)
		case p.ContainerPort < 1 || p.ContainerPort > 65535 || p.HostPort < 0 || p.HostPort > 65535:
			return nil, nil, fmt.Errorf("container %s: ports %d and %d must both be between 1 and 65535", c.Name, p.ContainerPort, p.HostPort)
		case ipErr != nil:
			return nil, nil, fmt.Errorf("container %s: hostIP: %w", c.Name, ipErr)
		case !own && p.HostPort != 0 && p.HostPort != p.ContainerPort:
			return nil, nil, fmt.Errorf("container %s: hostPort %d differs from containerPort %d, but a process listens on the node's own address, so both must be equal", c.Name, p.HostPort, p.ContainerPort)
		}
		inside := shim.Listen{Protocol: protocol, IP: podIP, Port: p.ContainerPort}
		if !own {
			inside.IP = ip
		}
		listens = append(listens, inside)
		if own && p.HostPort != 0 {
			forwards = append(forwards, shim.Forward{Listen: shim.Listen{Protocol: protocol, IP: ip, Port: p.HostPort}, Target: inside})
		}
	}
	return listens, forwards, nil
}
