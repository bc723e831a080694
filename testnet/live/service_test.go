package live

import (
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holon/testnet/testenv"
)

const (
	serviceManifest = "../../examples/web-service.yaml"
	nodePort        = "30080"
)

// serveWeb gives the replicas of web one name, and waits until all nodes answer at it.
func (n *network) serveWeb(nodes ...string) {
	n.t.Helper()
	text, err := os.ReadFile(serviceManifest)
	if err != nil {
		n.t.Fatal(err)
	}
	n.apply("n1", string(text))
	for _, name := range nodes {
		testenv.Eventually(n.t, name+" answers", func() error {
			_, err := webPage(n.ip(name))
			return err
		})
	}
}

// ip is the address of a node, which is its API's, too.
func (n *network) ip(name string) string {
	server, err := url.Parse(n.node(name).Server)
	if err != nil {
		n.t.Fatal(err)
	}
	return server.Hostname()
}

var onceEach = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// webPage is what a node answers at its node port.
func webPage(node string) (string, error) { return pageOf(net.JoinHostPort(node, nodePort), "") }

// pageOf is what a server answers for a host; empty: for itself.
func pageOf(server, host string) (string, error) {
	ask, err := http.NewRequest(http.MethodGet, "http://"+server+"/", nil)
	if err != nil {
		return "", err
	}
	ask.Host = host
	r, err := onceEach.Do(ask)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	var text [256]byte
	k, _ := r.Body.Read(text[:])
	if !strings.HasPrefix(string(text[:k]), "hello from ") {
		return "", fmt.Errorf("the page is %q", text[:k])
	}
	return string(text[:k]), nil
}

// A Service answers by its name in pods, by its address, at the node port of every node and by the name of
// an Ingress, also where no replica runs.
func TestServicesByName(t *testing.T) {
	for _, runtime := range []string{"process", "podman"} {
		t.Run(runtime, func(t *testing.T) {
			n := up(t, 3, runtime)
			n.deployWeb(2)
			n.serveWeb("n1", "n2", "n3")
			for _, name := range []string{"n1", "n2", "n3"} {
				if out := n.must("exec", name, "--", webProgram, "-get", "http://web/"); !strings.HasPrefix(out, "hello from") {
					t.Errorf("on %s the page is %q", name, out)
				}
			}
			ingress, err := os.ReadFile("../../examples/web-ingress.yaml")
			if err != nil {
				t.Fatal(err)
			}
			n.apply("n1", string(ingress))
			for _, name := range []string{"n1", "n2", "n3"} {
				testenv.Eventually(t, name+" answers for web.example", func() error {
					_, err := pageOf(n.ip(name), "web.example")
					return err
				})
			}
			testenv.Eventually(t, "the Ingress shows the addresses of all nodes", func() error {
				if out := n.on("n2", "get", "ingress"); !strings.Contains(out, n.ip("n1")+","+n.ip("n2")+","+n.ip("n3")) {
					return fmt.Errorf("it is shown as %s", out)
				}
				return nil
			})
			testenv.Eventually(t, "the kernel carries the Service", func() error {
				return says(n.ask("n1", "status"), "Path to Services: nftables for 1 of")
			})
			pods, err := n.pods("n1", "app=web")
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range pods {
				for _, at := range []string{"http://web/", "http://web.default.svc.cluster.local/"} {
					if out := n.on("n1", "exec", p.name(), "--", "web", "-get", at); !strings.HasPrefix(out, "hello from") {
						t.Errorf("in %s the page of %s is %q", p.name(), at, out)
					}
				}
			}
		})
	}
}

const (
	requests = 10000
	clients  = 8
)

// Connections to Services do not notice that the daemon of their node dies and comes back.
func TestServicesOutliveTheDaemon(t *testing.T) {
	n := up(t, 2, "process")
	n.deployWeb(4)
	n.serveWeb("n1", "n2")
	n.askDuring("a crash of the daemon", func() {
		n.must("kill", "n1", "--daemon-only")
		n.must("start", "n1")
	})
}

// Nobody who asks for a page notices that its pods are replaced or move away.
func TestServicesLoseNothing(t *testing.T) {
	n := up(t, 3, "process")
	n.deployWeb(4)
	n.serveWeb("n1", "n2", "n3")
	n.askDuring("a rollout", func() {
		n.on("n1", "rollout", "restart", "deployment/web")
		n.on("n1", "rollout", "status", "deployment/web", "--timeout", "60s")
	})
	n.askDuring("a drain", func() { n.on("n1", "drain", "n2") })
}

// askDuring asks n1 for pages while something happens, until that is over and there were enough. None may fail.
func (n *network) askDuring(what string, happens func()) {
	n.t.Helper()
	address, _, _ := strings.Cut(n.must("exec", "n1", "--", "getent", "ahostsv4", "web"), " ")
	ways := []string{net.JoinHostPort(n.ip("n1"), nodePort), address} // through the proxy, and through nftables
	var next, failed atomic.Int64
	var first atomic.Pointer[string]
	var over atomic.Bool
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			for next.Add(1) <= requests || !over.Load() {
				if _, err := pageOf(ways[client%len(ways)], ""); err != nil {
					text := err.Error()
					first.CompareAndSwap(nil, &text)
					failed.Add(1)
				}
			}
		})
	}
	for next.Load() < requests/10 {
		time.Sleep(lookEvery)
	}
	began := next.Load()
	happens()
	ended := next.Load()
	over.Store(true)
	all.Wait()
	if failed.Load() > 0 {
		n.t.Errorf("during %s %d of %d requests failed, the first: %s", what, failed.Load(), next.Load(), *first.Load())
	}
	if ended == began {
		n.t.Errorf("nobody asked during %s: that proves nothing", what)
	}
	n.t.Logf("%s took from request %d to %d of %d", what, began, ended, next.Load()-clients)
}
