package ingress

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt/state/defaults"
	"holon/node/network"
)

func someServices(namespace, name string) *corev1.Service {
	external := map[string]string{
		"alias": "web.other.svc.cluster.local.", "short": "web.other", "chain": "alias.shop.svc", "outside": "Api.Example", "circle": "circle.shop",
		"lost": "none.other.svc.cluster.local", "local": "localhost", "loop": "127.0.0.1",
	}[name]
	s := &corev1.Service{}
	s.Namespace, s.Name = namespace, name
	switch {
	case name == "web":
		s.Spec.Ports = []corev1.ServicePort{
			{Name: "http", Port: 80, TargetPort: intstr.FromInt(8080)}, {Port: 81, TargetPort: intstr.FromString("admin")}, {Port: 53, Protocol: "UDP"},
		}
	case name == "composed":
		s.Labels, s.Spec.ClusterIP = map[string]string{defaults.ProjectLabel: "shop"}, corev1.ClusterIPNone
	case external != "" && namespace == "shop":
		s.Spec.Type, s.Spec.ExternalName = corev1.ServiceTypeExternalName, external
		s.Spec.Ports = []corev1.ServicePort{{Name: "tls", Port: 443, TargetPort: intstr.FromInt(8443)}}
	default:
		return nil
	}
	return s
}

func TestBackends(t *testing.T) {
	for backend, want := range map[string]string{
		"web:80": "80", "web:http": "80", "web:8080": "80", "web:admin": "81", "composed:3000": "3000",
		"alias:80": "other web 80", "short:8080": "other web 80", "chain:80": "other web 80",
		"outside:80": "api.example 80", "outside:tls": "api.example 8443",
		"none:80":      "there is no Service none",
		"web:53":       "the Service web has no TCP port 53; it has 80 (http), 81",
		"outside:grpc": "the Service outside has no TCP port grpc; it has 443 (tls)",
		"alias:9":      "the Service alias stands for web.other.svc.cluster.local, but the Service web has no TCP port 9; it has 80 (http), 81",
		"lost:80":      "the Service lost stands for none.other.svc.cluster.local, which is not the name of a Service",
		"circle:80":    "the Service circle is an ExternalName that leads in a circle",
		"local:80":     "the Service local stands for localhost, and an Ingress never leads to a node's loopback or link-local addresses",
		"loop:80":      "the Service loop stands for 127.0.0.1, and an Ingress never leads to a node's loopback or link-local addresses",
	} {
		all, problems := compiledIn(t, Cluster{Services: someServices}, object("x", 0, nil, "a.example Prefix / "+backend, "b.example Prefix / "+backend))
		r := all[0].Rules[0]
		got := strings.Join(strings.Fields(fmt.Sprint(r.Alias[0], " ", r.Alias[1], " ", r.External, " ", r.Port)), " ")
		if r.Trouble != "" || problems != nil {
			got, want = said(problems), "shop/x IngressNoBackend: "+want
		}
		if got != want {
			t.Errorf("%s: %s\nwant %s", backend, got, want)
		}
	}
}

func TestAnAliasIsServed(t *testing.T) {
	w := worldIn(t, Cluster{Services: someServices}, object("x", 0, nil, "shop.example Prefix / alias:80"))
	w.pods.Store("other/web:80", w.pod("unused:80", echo).Listener.Addr().String())
	for _, method := range []string{"GET", "POST"} {
		if status, text, _ := w.ask(method+" http://shop.example/", nil); status != 200 {
			t.Error(status, text)
		}
	}
}

// Any name may resolve to the node itself, so the address counts.
func TestAnExternalNameDoesNotLeadToTheNode(t *testing.T) {
	w := newWorld(t)
	at := netip.MustParseAddrPort(w.pod("unused:80", echo).Listener.Addr().String())
	w.Apply([]network.Ingress{{
		Rules:   []network.HTTPRule{{Match: network.PathDefault, Service: "outside", External: at.Addr().String(), Port: int32(at.Port())}},
		Options: read(object("x", 0, nil), true).HTTPOptions,
	}})
	if status, text, _ := w.ask("GET http://shop.example/", nil); status != 503 || !strings.Contains(text, "closed to Ingresses") {
		t.Error(status, text)
	}
}

func TestEachFailureHasItsOwnWords(t *testing.T) {
	for err, want := range map[error]string{
		network.ErrNoService: "503 There is no Service web", network.ErrNoPod: "503 The Service web has no pod that is ready",
		network.ErrDenied: "503 A NetworkPolicy", &net.DNSError{}: "503 The ExternalName of the Service web cannot be resolved",
		syscall.ECONNREFUSED: "502 The Service web refuses", context.DeadlineExceeded: "504 The Service web does not accept",
	} {
		status, text := whyUnreachable(&network.HTTPRule{Service: "web"}, unreachable{fmt.Errorf("10.244.0.2: %w", err)})
		if got := fmt.Sprint(status, " ", text); !strings.HasPrefix(got, want) || strings.Contains(got, "10.244") {
			t.Errorf("%v: %s", err, got)
		}
	}
	w := worldIn(t, Cluster{Services: someServices}, object("x", 0, nil, "shop.example Prefix / web:80", "none.example Prefix / none:80"),
		object("y", 0, with("backend-protocol: HTTPS"), "tls.example Prefix / web:80"))
	w.rawPod("web:80", func(c *net.TCPConn, in *bufio.Reader) {
		_, _ = in.ReadByte()
		say(c, "-ERR unknown command\r\n")
		ending(in)
	})
	for host, want := range map[string]string{"shop": "makes no sense", "tls": "does not speak TLS", "none": "There is no Service none."} {
		if _, text, _ := w.ask("GET http://"+host+".example/", nil); !strings.Contains(text, want) {
			t.Errorf("%s: %s", host, text)
		}
	}
}

// TestADeadHost: the data path breaks off the connections to a host that it has given up. What is safe to repeat goes to another pod.
func TestADeadHost(t *testing.T) {
	for method, want := range map[string]int{"GET": 200, "DELETE": 200, "POST": 502} {
		w := newWorld(t, object("x", 0, nil, "shop.example Prefix / web:80"))
		standIn := w.pod("web:80", echo).Listener.Addr().String()
		w.rawPod("web:80", func(c *net.TCPConn, in *bufio.Reader) {
			readHead(in)
			w.pods.Store("shop/web:80", standIn)
			reset(c)
		})
		if status, text, _ := w.ask(method+" http://shop.example/", nil); status != want {
			t.Errorf("%s: %d %s", method, status, text)
		}
	}
}
