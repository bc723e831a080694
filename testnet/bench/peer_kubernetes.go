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
	"time"
)

const (
	kubernetesName = "Kubernetes"
	planeLookEvery = 250 * time.Millisecond
)

// kubernetes is three control planes as kubeadm stacks them: each has etcd, kube-apiserver, a controller manager and a scheduler,
// all from conda-forge. There are no kubelets, proxies or DNS servers.
type kubernetes struct {
	bin, dir, token string
	programs        []*child
	roots           *x509.CertPool
	api             *httpAPI
}

func (k *kubernetes) pids() []int { return pidsOf(k.programs) }

func (b *bench) withKubernetes(ctx context.Context, size int, body func(*kubernetes) error) error {
	k := &kubernetes{bin: filepath.Join(filepath.Dir(b.holon), "_kubernetes", "bin"), token: rand.Text(), roots: x509.NewCertPool()}
	if _, err := os.Stat(k.bin); err != nil {
		return fmt.Errorf("%w; 'make bin/_kubernetes' gets Kubernetes with micromamba", err)
	}
	client := httpsClient(k.roots)
	defer client.CloseIdleConnections()
	k.api = &httpAPI{size: size, client: &http.Client{Transport: bearer{k.token, client.Transport}}}
	return withDir(func(dir string) error {
		k.dir = dir
		defer k.close()
		etcd, err := k.startEtcd()
		if err != nil {
			return err
		}
		ports, err := freePorts(etcdMembers)
		if err := errors.Join(err, writeKubernetesSecrets(dir, k.token)); err != nil {
			return err
		}
		for member, port := range ports {
			if err := k.startPlane(ctx, member, port, etcd[member]); err != nil {
				return err
			}
		}
		if err := k.awaitLeaders(ctx); err != nil {
			return err
		}
		return errors.Join(body(k), k.ended())
	})
}

const kubeconfigOfPlane = `{apiVersion: v1, kind: Config, current-context: k, contexts: [{name: k, context: {cluster: k, user: k}}],
  clusters: [{name: k, cluster: {server: %q, certificate-authority: %q}}], users: [{name: k, user: {token: %q}}]}`

func (k *kubernetes) startPlane(ctx context.Context, member, port int, etcd string) error {
	certs, server := filepath.Join(k.dir, fmt.Sprint("certs", member)), fmt.Sprint("https://127.0.0.1:", port)
	k.api.servers = append(k.api.servers, server)
	if err := k.start("kube-apiserver",
		"--etcd-servers", etcd, "--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(port),
		"--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--cert-dir", certs,
		"--token-auth-file", "tokens", "--authorization-mode", "RBAC", "--service-cluster-ip-range", "10.0.0.0/24",
		"--service-account-key-file", "accounts.key", "--service-account-signing-key-file", "accounts.key", "--service-account-issuer", "bench",
	); err != nil {
		return err
	}
	certFile, config := filepath.Join(certs, "apiserver.crt"), filepath.Join(certs, "kubeconfig")
	if err := awaitEvery(ctx, planeLookEvery, patience, func() error {
		cert, err := os.ReadFile(certFile)
		if err := errors.Join(k.ended(), err); err != nil {
			return err
		}
		k.roots.AppendCertsFromPEM(cert)
		return k.api.send(ctx, http.MethodGet, member, "/readyz", nil)
	}); err != nil {
		return err
	}
	if err := os.WriteFile(config, fmt.Appendf(nil, kubeconfigOfPlane, server, certFile, k.token), 0o600); err != nil {
		return err
	}
	return errors.Join(
		k.start("kube-controller-manager", "--kubeconfig", config, "--secure-port", "0", "--flex-volume-plugin-dir", k.dir+"/plugins"),
		k.start("kube-scheduler", "--kubeconfig", config, "--secure-port", "0"))
}

func (k *kubernetes) start(program string, args ...string) error {
	c, err := startChild(k.dir, filepath.Join(k.bin, program), args)
	if err == nil {
		k.programs = append(k.programs, c)
	}
	return err
}

// awaitLeaders waits until a scheduler has been elected and the controllers have done their first work.
func (k *kubernetes) awaitLeaders(ctx context.Context) error {
	return awaitEvery(ctx, planeLookEvery, patience, func() error {
		return errors.Join(k.ended(),
			k.api.send(ctx, http.MethodGet, 0, "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler", nil),
			k.api.send(ctx, http.MethodGet, 0, "/api/v1/namespaces/default/serviceaccounts/default", nil))
	})
}

// ended fails if one of the programs is gone, which would flatter the figures of the rest.
func (k *kubernetes) ended() (err error) {
	for _, c := range k.programs {
		err = errors.Join(err, c.ended())
	}
	return err
}

func (k *kubernetes) close() {
	for _, c := range k.programs {
		c.kill()
	}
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
