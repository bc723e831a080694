package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
)

// withKubernetes runs body on three kube-apiservers, each with its own member of one etcd, as kubeadm stacks them. Both programs
// are conda-forge's. No controller runs, so they have nothing else to do.
func (b *bench) withKubernetes(ctx context.Context, body func(a *httpAPI) error) error {
	bin := filepath.Join(filepath.Dir(b.holon), "_kubernetes", "bin")
	if _, err := os.Stat(bin); err != nil {
		return fmt.Errorf("%w; 'make bin/_kubernetes' gets kube-apiserver with micromamba", err)
	}
	return withDir(func(dir string) error {
		e, err := startEtcdFrom(ctx, filepath.Join(bin, "etcd"), dir, smallValue, false)
		if err != nil {
			return err
		}
		defer e.close()
		token := rand.Text()
		ports, err := freePorts(etcdMembers)
		if err := errors.Join(err, writeKubernetesSecrets(dir, token)); err != nil {
			return err
		}
		a, roots := &httpAPI{size: smallValue}, x509.NewCertPool()
		a.client = httpsClient(roots)
		defer a.client.CloseIdleConnections()
		a.client = &http.Client{Transport: bearer{token, a.client.Transport}}
		for i, port := range ports {
			certs := filepath.Join(dir, fmt.Sprint("certs", i))
			server, err := startChild(dir, filepath.Join(bin, "kube-apiserver"), []string{
				"--etcd-servers", "http://" + e.endpoints[i], "--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(port),
				"--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--cert-dir", certs,
				"--token-auth-file", "tokens", "--authorization-mode", "RBAC", "--service-cluster-ip-range", "10.0.0.0/24",
				"--service-account-key-file", "accounts.key", "--service-account-signing-key-file", "accounts.key", "--service-account-issuer", "bench",
			})
			if err != nil {
				return err
			}
			defer server.kill()
			a.servers = append(a.servers, fmt.Sprintf("https://127.0.0.1:%d", port))
			if err := awaitEvery(ctx, sleepersLookEvery, patience, func() error {
				cert, err := os.ReadFile(filepath.Join(certs, "apiserver.crt"))
				if err := errors.Join(server.ended(), err); err != nil {
					return err
				}
				roots.AppendCertsFromPEM(cert)
				return errors.Join(a.send(ctx, http.MethodGet, i, "/readyz", nil), a.send(ctx, http.MethodGet, i, "/api/v1/namespaces/default", nil))
			}); err != nil {
				return err
			}
		}
		return body(a)
	})
}

func writeKubernetesSecrets(dir, token string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "accounts.key"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600),
		os.WriteFile(filepath.Join(dir, "tokens"), []byte(token+",admin,1,system:masters\n"), 0o600))
}

// bearer adds a token to each request.
type bearer struct {
	token string
	next  http.RoundTripper
}

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+b.token)
	return b.next.RoundTrip(r)
}
