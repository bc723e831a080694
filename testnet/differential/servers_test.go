package differential

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"holon/testnet/testenv"
)

const (
	patience = 2 * time.Minute
)

func TestMain(m *testing.M) {
	testenv.Isolate(testenv.AsMachine)
	os.Exit(m.Run())
}

// server is an API on loopback, and its administrator's credentials.
type server struct {
	name, url, token string
	tls              *tls.Config
}

type request struct {
	method, path, body string
	header             http.Header
}

type reply struct {
	code     int
	warnings []string
	body     []byte
}

func (r *reply) has(text string) bool {
	return strings.Contains(fmt.Sprintf("code %d %s %s", r.code, r.warnings, r.body), text)
}

func (s *server) send(ctx context.Context, q request) (reply, error) {
	r, err := http.NewRequestWithContext(ctx, q.method, s.url+q.path, strings.NewReader(q.body))
	if err != nil {
		return reply{}, err
	}
	if q.header != nil {
		r.Header = q.header
	}
	if s.token != "" {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	answer, err := (&http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return reply{}, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	return reply{answer.StatusCode, answer.Header.Values("Warning"), body}, err
}

// startHolon starts a testnet of one node.
func startHolon(t *testing.T) *server {
	t.Helper()
	dir, err := os.MkdirTemp("", "differential") // t.TempDir is too long for a socket
	must(t, err)
	testnet := func(ctx context.Context, args ...string) error {
		if out, err := exec.CommandContext(ctx, testenv.Bin("holon"), append([]string{"testnet", "--dir", dir}, args...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("testnet %s, with the holon of 'make build': %w\n%s", args[0], err, out)
		}
		return nil
	}
	t.Cleanup(func() { must(t, errors.Join(testnet(context.Background(), "down"), os.RemoveAll(dir))) })
	must(t, testnet(t.Context(), "up", "--nodes", "1", "--runtime", "process"))
	var config struct {
		Clusters []struct {
			Cluster struct {
				Server string `json:"server"`
				Roots  []byte `json:"certificate-authority-data"`
			} `json:"cluster"`
		} `json:"clusters"`
		Users []struct {
			User struct {
				Cert []byte `json:"client-certificate-data"`
				Key  []byte `json:"client-key-data"`
			} `json:"user"`
		} `json:"users"`
	}
	text, err := os.ReadFile(filepath.Join(dir, "kubeconfig"))
	must(t, errors.Join(err, yaml.Unmarshal(text, &config)))
	cert, err := tls.X509KeyPair(config.Users[0].User.Cert, config.Users[0].User.Key)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(config.Clusters[0].Cluster.Roots)
	return &server{name: "holon", url: config.Clusters[0].Cluster.Server, tls: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{cert}}}
}

// startKubernetes starts kube-apiserver on etcd. No controller runs.
func startKubernetes(t *testing.T, bin string) *server {
	t.Helper()
	dir, store, peers, api := t.TempDir(), "http://"+freeAddress(t), "http://"+freeAddress(t), freeAddress(t)
	s := &server{name: "kube-apiserver", url: "https://" + api, token: rand.Text(), tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "accounts.key"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "tokens"), []byte(s.token+",admin,1,system:masters\n"), 0o600))
	start(t, dir, filepath.Join(bin, "etcd"), "--listen-client-urls", store, "--advertise-client-urls", store,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)
	_, port, _ := strings.Cut(api, ":")
	start(t, dir, filepath.Join(bin, "kube-apiserver"), "--etcd-servers", store, "--bind-address", "127.0.0.1", "--secure-port", port,
		"--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--cert-dir", ".", "--token-auth-file", "tokens",
		"--authorization-mode", "RBAC", "--service-cluster-ip-range", "10.0.0.0/24", "--disable-admission-plugins", "ServiceAccount",
		"--service-account-key-file", "accounts.key", "--service-account-signing-key-file", "accounts.key", "--service-account-issuer", "test")
	must(t, testenv.Poll(context.Background(), patience, func() error {
		cert, err := os.ReadFile(filepath.Join(dir, "apiserver.crt"))
		s.tls.RootCAs.AppendCertsFromPEM(cert)
		r, failed := s.send(t.Context(), request{method: http.MethodGet, path: "/readyz"})
		if r.code != http.StatusOK {
			return errors.Join(err, failed, fmt.Errorf("kube-apiserver is not ready: %s", r.body))
		}
		return nil
	}))
	return s
}

// start runs a program until the test ends.
func start(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, &log
	must(t, cmd.Start())
	t.Cleanup(func() {
		if _ = cmd.Wait(); cmd.ProcessState.Exited() { // it is killed if all is well
			t.Errorf("%s has ended by itself:\n%s", program, &log)
		}
	})
}

func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return l.Addr().String()
}
