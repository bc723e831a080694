package live

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/testnet/testenv"
)

const (
	listers         = 128
	compilersByCore = 2
)

// load is how much a living node must bear; the longer one is played by make test-long.
func load() (maps int, lists, compilers time.Duration) {
	if testenv.Long() {
		return 18_000, time.Minute, 10 * time.Minute
	}
	return 3_000, 6 * time.Second, 6 * time.Second
}

// TestBusyIsNotDead: whoever wants the processor, no node is taken for dead that is alive,
// and nothing stands in for what runs.
func TestBusyIsNotDead(t *testing.T) {
	net := up(t, 3, "process")
	net.deployWeb(6)
	maps, lists, compilers := load()
	api := net.client("n1")
	api.fill(maps)
	t.Run("lists", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), lists)
		defer cancel()
		whole, refused := api.list(ctx, t, maps)
		t.Logf("%d lists of %d ConfigMaps for %d clients in %v, %d refused", whole, maps, listers, lists, refused)
		net.nobodyIsLost(t)
	})
	t.Run("compilers", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), compilers)
		defer cancel()
		t.Logf("%d programs compiled in %v", compile(ctx, t), compilers)
		net.nobodyIsLost(t)
	})
	net.awaitServing("n2", 6)
}

// nobodyIsLost reads in what all daemons have said since they began.
func (n *network) nobodyIsLost(t *testing.T) {
	t.Helper()
	for _, node := range n.names() {
		log, err := os.ReadFile(n.at("net", node, "daemon.log"))
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(log)) {
			if strings.Contains(line, "reason=NodeUnreachable") || strings.Contains(line, "reason=StandIn") {
				t.Errorf("%s: %s", node, line)
			}
		}
	}
}

// webClient asks one node as clients over the network do.
type webClient struct {
	t      testing.TB
	server string
	cert   tls.Certificate
}

func (n *network) client(node string) *webClient {
	n.t.Helper()
	return &webClient{t: n.t, server: n.node(node).Server, cert: n.adminCertificate()}
}

// connect makes a client with a connection of its own.
func (c *webClient) connect() *http.Client {
	transport := &http.Transport{
		ForceAttemptHTTP2: true, DisableCompression: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{c.cert}},
	}
	c.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// fill creates ConfigMaps of 1 KB.
func (c *webClient) fill(maps int) {
	c.t.Helper()
	const writers = 64
	client, text := c.connect(), strings.Repeat("x", 1000)
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			for i := w; i < maps; i += writers {
				body := fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"load-%d"},"data":{"text":%q}}`, i, text)
				answer, err := client.Post(c.server+"/api/v1/namespaces/default/configmaps", "application/json", strings.NewReader(body))
				if err != nil {
					c.t.Error(err)
					return
				}
				answer.Body.Close()
				if answer.StatusCode != http.StatusCreated {
					c.t.Errorf("ConfigMap %d: %s", i, answer.Status)
				}
			}
		})
	}
	all.Wait()
}

// list has clients list all ConfigMaps again and again until ctx ends. Each answer is a whole
// list, or says when to come again.
func (c *webClient) list(ctx context.Context, t *testing.T, maps int) (whole, refused int) {
	var all sync.WaitGroup
	var mu sync.Mutex
	for range listers {
		all.Go(func() {
			client := c.connect()
			for ctx.Err() == nil {
				code, again, count, err := listOnce(client, c.server)
				mu.Lock()
				switch {
				case err == nil && code == http.StatusOK && count >= maps:
					whole++
				case err == nil && code == http.StatusTooManyRequests && again != "":
					refused++
				default:
					t.Errorf("a list is answered by %d with %d ConfigMaps, error %v", code, count, err)
				}
				mu.Unlock()
				if code != http.StatusOK {
					select {
					case <-ctx.Done():
					case <-time.After(time.Second): // as Retry-After says
					}
				}
			}
		})
	}
	all.Wait()
	if whole == 0 {
		t.Error("no client got a list")
	}
	return whole, refused
}

func listOnce(client *http.Client, server string) (code int, again string, count int, err error) {
	answer, err := client.Get(server + "/api/v1/configmaps")
	if err != nil {
		return 0, "", 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return answer.StatusCode, answer.Header.Get("Retry-After"), bytes.Count(body, []byte(`"kind":"ConfigMap"`)), err
}

// compile keeps all cores busy with compilers until ctx ends, and counts what they made.
func compile(ctx context.Context, t *testing.T) (made int) {
	t.Helper()
	var program strings.Builder
	for i := range 200 {
		fmt.Fprintf(&program, "int f%d(int *a, int n) { int s = %d; for (int i = 0; i < n; i++) s += a[i] * s %% (i + %d); return s; }\n", i, i, i+1)
	}
	source := filepath.Join(t.TempDir(), "program.c")
	if err := os.WriteFile(source, []byte(program.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	var mu sync.Mutex
	for range compilersByCore * goruntime.NumCPU() {
		all.Go(func() {
			for ctx.Err() == nil {
				out, err := exec.Command("gcc", "-O2", "-c", "-o", os.DevNull, source).CombinedOutput()
				switch {
				case err == nil:
					mu.Lock()
					made++
					mu.Unlock()
				case errors.Is(err, exec.ErrNotFound):
					t.Errorf("%v; 'make deps' installs it", err)
					return
				default:
					t.Errorf("gcc: %v\n%s", err, out)
					return
				}
			}
		})
	}
	all.Wait()
	return made
}
