package agent

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/node/network"
	"holon/node/network/networktest"
	"holon/testnet/testenv"
)

func TestMain(m *testing.M) {
	testenv.Isolate()
	os.Exit(m.Run())
}

// begin gives a client whose agents run in this process.
func begin(t *testing.T, socket, version string) *Client {
	t.Helper()
	testenv.Need(t, testenv.Network)
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	t.Cleanup(func() { stop(); running.Wait() })
	c := &Client{Socket: socket, Version: version, Start: func() error {
		running.Go(func() {
			if err := Run(ctx, Config{Socket: socket, Version: version, HostConfig: "/etc/resolv.conf", Log: slog.New(slog.DiscardHandler)}); err != nil {
				t.Error(err)
			}
		})
		return nil
	}}
	t.Cleanup(c.Close)
	return c
}

func TestSuite(t *testing.T) {
	networktest.Run(t, func(t *testing.T) network.Network {
		return begin(t, filepath.Join(t.TempDir(), "net.sock"), "1")
	})
}

// echo is a pod that says again what it hears.
func echo(t *testing.T) network.Endpoint {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { defer c.Close(); _, _ = io.Copy(c, c) }()
		}
	}()
	at := l.Addr().(*net.TCPAddr).AddrPort()
	return network.Endpoint{Address: at.Addr(), Ready: true, Ports: []int32{int32(at.Port())}}
}

func says(t *testing.T, c net.Conn, words string) {
	t.Helper()
	heard := make([]byte, len(words))
	if _, err := io.WriteString(c, words); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, heard); err != nil || string(heard) != words {
		t.Fatalf("%q comes back as %q: %v", words, heard, err)
	}
}

// TestPages: the web's own ports answer while there is an Ingress, also through the agents that follow.
func TestPages(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "page of %s", r.Host) }))
	defer page.Close()
	at := page.Listener.Addr().(*net.TCPAddr).AddrPort()
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.234.0.0/16"), NodePorts: []netip.Addr{netip.MustParseAddr("127.0.232.1")}}
	web := network.Service{Namespace: "default", Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Name: "http", Protocol: "TCP", Port: 8080}},
		Endpoints: []network.Endpoint{{Address: at.Addr(), Ready: true, Ports: []int32{int32(at.Port())}}}}
	told := &network.HTTP{Ingresses: []network.Ingress{{Namespace: "default", Name: "web", Options: network.HTTPOptions{Protocol: "HTTP", Connect: time.Second, Send: time.Second, Read: time.Second},
		Rules: []network.HTTPRule{{Host: "web.example", Match: network.PathPrefix, Path: "/", Service: "web", PortName: "http"}}}}}
	get := func() (string, error) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.232.1/", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host, r.Close = "web.example", true
		answer, err := (&http.Client{Timeout: 10 * time.Second}).Do(r)
		if err != nil {
			return "", err
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		return string(text), err
	}
	update := network.Update{Place: place, Services: []network.Service{web}, HTTP: told}
	var last *Client
	for version := range 2 { // the second one learns all from the first
		last = begin(t, socket, fmt.Sprint(version))
		if problems, err := last.Apply(t.Context(), update); err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		update.Services, update.HTTP = nil, nil
		if text, err := get(); text != "page of web.example" {
			t.Fatalf("version %d says %q, %v", version, text, err)
		}
	}
	update.HTTP = &network.HTTP{}
	if problems, err := last.Apply(t.Context(), update); err != nil || len(problems) > 0 {
		t.Fatal(problems, err)
	}
	for range 100 { // the first one takes its leave within a moment
		if _, err := get(); err != nil {
			return
		}
		time.Sleep(lookEvery / 10)
	}
	t.Error("it answers without an Ingress")
}

// The fast path is chosen by itself, and its table ends with the agent.
func TestFastPath(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.235.0.0/16")}
	web := network.Service{Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 80}}}
	web.Endpoints = []network.Endpoint{{Pod: "web-0", Address: netip.MustParseAddr("127.0.0.1"), Ready: true, Ports: []int32{8080}}}
	c := begin(t, socket, "1")
	for _, want := range []string{"nftables for 1 of 1", "proxy", "nftables for 1 of 1"} {
		place.ProxyOnly = want == "proxy"
		_, err := c.Apply(t.Context(), network.Update{Place: place, Services: []network.Service{web}})
		if !strings.HasPrefix(c.Path(), want) {
			t.Errorf("the path is %q, want %s: %v", c.Path(), want, err)
		}
	}
	if err := End(t.Context(), socket); err != nil {
		t.Fatal(err)
	}
	if tables, err := exec.Command("nft", "list", "tables").Output(); err != nil || strings.Contains(string(tables), "127.235") {
		t.Errorf("left behind: %s %v", tables, err)
	}
}

// An agent of another version takes over: nobody is refused meanwhile, and who is connected stays so.
func TestANewerAgentTakesOver(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.231.0.0/16")}
	web := network.Service{Namespace: "default", Name: "web", Address: netip.MustParseAddr("10.96.1.1"), Ports: []network.Port{{Protocol: "TCP", Port: 8080}}, Endpoints: []network.Endpoint{echo(t)}}
	dial := func() net.Conn {
		c, err := net.Dial("tcp", "127.231.1.1:8080")
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	var old net.Conn
	known := []network.Service{web} // later ones learn of it from the agent before
	for version := range 3 {
		problems, err := begin(t, socket, fmt.Sprint(version)).Apply(t.Context(), network.Update{Place: place, Services: known})
		known = nil
		if err != nil || len(problems) > 0 {
			t.Fatal(problems, err)
		}
		for range 20 {
			c := dial()
			says(t, c, "hello")
			_ = c.Close()
		}
		if old == nil {
			old = dial()
			defer old.Close()
		}
		says(t, old, "still here")
	}
	if err := End(t.Context(), socket); err != nil {
		t.Fatal(err)
	}
	if c, err := net.Dial("tcp", "127.231.1.1:8080"); err == nil {
		_ = c.Close()
		t.Error("somebody still listens after the end")
	}
}

// A client whose agent has died starts another one, and tells it all.
func TestAnAgentThatDiedIsReplaced(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.232.0.0/16")}
	service := func(name string, host byte) network.Service {
		return network.Service{Namespace: "default", Name: name, Address: netip.AddrFrom4([4]byte{10, 96, 1, host}),
			Ports: []network.Port{{Protocol: "TCP", Port: 8080}}, Endpoints: []network.Endpoint{echo(t)}}
	}
	c := begin(t, socket, "1")
	for i, name := range []string{"a", "b"} {
		if _, err := c.Apply(t.Context(), network.Update{Place: place, Services: []network.Service{service(name, byte(i+1))}}); err != nil {
			t.Fatal(err)
		}
		if err := End(t.Context(), socket); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Apply(t.Context(), network.Update{Place: place}); err != nil {
		t.Fatal(err)
	}
	for _, at := range []string{"127.232.1.1:8080", "127.232.1.2:8080"} {
		conn, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		says(t, conn, "hello")
		_ = conn.Close()
	}
}

// Two nodes of one host that listen on the same addresses would get each other's connections.
func TestARangeIsOneNodes(t *testing.T) {
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.233.0.0/16")}
	if _, err := begin(t, filepath.Join(t.TempDir(), "net.sock"), "1").Apply(t.Context(), network.Update{Place: place}); err != nil {
		t.Fatal(err)
	}
	_, err := begin(t, filepath.Join(t.TempDir(), "net.sock"), "1").Apply(t.Context(), network.Update{Place: place})
	if err == nil || !strings.Contains(err.Error(), "another node of this host") {
		t.Errorf("a second node gets the range: %v", err)
	}
}
