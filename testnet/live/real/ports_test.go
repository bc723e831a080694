package real

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
)

// TestLoadBalancersBesideTheHostsDaemons has a pod's sshd and dnsmasq answer at the ports of the hosts' own, behind ufw.
func TestLoadBalancersBesideTheHostsDaemons(t *testing.T) {
	const floating = "10.77.200.1"
	s := newSite(t)
	s.nodes = s.nodes[:2]
	n1, n2 := s.nodes[0], s.nodes[1]
	s.startDNS(n1, 53)
	s.startDNS(n1, 8022)
	s.must("start n1", func(ctx context.Context) error { return n1.Start(ctx, "") })
	token := s.run(n1, "token", "create")
	s.obey(n1, "new nodes cannot join at", "other nodes cannot connect to")
	s.must("join n2", func(ctx context.Context) error { return n2.Start(ctx, token) })
	s.obey(n2, "other nodes cannot connect to")
	banner := func(from *hosts.Host, address any, port int) func(context.Context) (string, error) {
		return shell(from, "echo | busybox nc -w 3 %s %d 2>&1", address, port)
	}
	lookup := func(address any) func(context.Context) (string, error) {
		return shell(s.visitor, "busybox nslookup -type=a who.lan. %s", address)
	}

	s.must("create a Service on the nodes", func(ctx context.Context) error {
		_, err := n1.Holon(ctx, `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "git"}, "spec": {"type": "LoadBalancer",
			"selector": {"app": "both"}, "ports": [{"port": 8022, "targetPort": 22}]}}`, "apply", "-f", "-")
		return err
	})
	s.until("n1 keeps the port for its own program", "8022/tcp, because dnsmasq uses that port", sentences(n1))
	s.until("the status leaves n1 out", fmt.Sprintf("<%s>", n2.Address()),
		holon(n1, "get", "service", "git", "-o", "jsonpath=<{.status.loadBalancer.ingress[*].ip}>"))
	s.obey(n2, "8022/tcp")
	if said, err := sentences(n1)(t.Context()); err != nil || strings.Contains(said, "allow 8022") {
		t.Errorf("n1 asks to open the port of its own program (%v):\n%s", err, said)
	}
	manifest, _ := filepath.Abs("testdata/ports.yaml")
	s.run(n1, "apply", "-f", manifest)
	s.until("the Service answers at n2", " pod", banner(s.visitor, n2.Address(), 8022))
	s.run(n1, "patch", "service", "git", "--type=merge", "-p", `{"spec": {"ports": [{"port": 2223}]}}`)
	s.until("n2 tells a pod's port from its host's", "2223/tcp, because a pod uses that port", sentences(n2))
	s.run(n1, "delete", "service", "git")

	s.run(n1, "address", "add", floating, "--timeout", patience.String())
	s.until("the pod answers at 22, which ufw allows", " pod", banner(s.visitor, floating, 22))
	if out, _ := shell(s.visitor, "timeout 2 busybox nslookup -type=a who.lan. %s", floating)(t.Context()); strings.Contains(out, "192.0.2.") {
		t.Errorf("port 53 answers before ufw allows it: %s", out)
	}
	s.startDNS(n2, 53)
	for _, h := range s.nodes {
		s.obey(h, "53/udp", "2222/tcp")
		s.startSSH(h)
	}
	s.until("the pod's dnsmasq answers", "192.0.2.80", lookup(floating))
	s.until("the Service wins over Podman's host port", " pod", banner(s.visitor, floating, 2222))
	s.until("a pod reaches the address", " pod", holon(n1, "exec", "both", "-c", "sshd", "--", "sh", "-c", "echo | busybox nc -w 3 "+floating+" 22"))
	for _, h := range s.nodes {
		s.until(h.Name+" reaches the address", " pod", banner(h, floating, 22))
		s.until("the sshd of "+h.Name+" answers", " host", banner(s.visitor, h.Address(), 22))
		s.until("the dnsmasq of "+h.Name+" answers", "192.0.2.1\n", lookup(h.Address()))
	}

	s.run(n1, "patch", "service", "both", "-p", `{"spec": {"externalTrafficPolicy": "Local"}}`)
	s.until("sshd logs the visitor's address", s.visitor.Address().String(), func(ctx context.Context) (string, error) {
		_, _ = banner(s.visitor, floating, 22)(ctx)
		return n1.Holon(ctx, "", "logs", "both", "-c", "sshd")
	})
	s.until("dnsmasq answers with that policy", "192.0.2.80", lookup(floating))
	for _, h := range s.nodes {
		s.until(h.Name+" reaches the address with that policy", " pod", banner(h, floating, 22))
	}

	s.run(n1, "delete", "pod", "both")
	s.until("without the pod, the host's sshd does not answer", "refused", banner(s.visitor, floating, 22))
}

// startDNS runs the host's own dnsmasq on all addresses. It fails if the port is taken on any.
func (s *site) startDNS(h *hosts.Host, port int) {
	s.t.Helper()
	s.script(h, "start dnsmasq", fmt.Sprintf(`chroot %[1]s /usr/sbin/dnsmasq --no-daemon --no-resolv --port=%[2]d --host-record=who.lan,192.0.2.1 </dev/null >/dev/null 2>&1 &
		until ss -Hltn src 0.0.0.0:%[2]d | grep -q .; do kill -0 $!; sleep 0.1; done`, filepath.Join(s.made, "root"), port))
}
