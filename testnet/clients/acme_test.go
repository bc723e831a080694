package clients

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"holon/testnet/testenv"
)

// authority is what pebble, an ACME server for tests, proves itself with. The nodes have to trust it.
type authority struct{ cert, key string }

func newAuthority(dir string) (a authority, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return a, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "pebble"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return a, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return a, err
	}
	a = authority{filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca.key")}
	for file, block := range map[string]*pem.Block{a.cert: {Type: "CERTIFICATE", Bytes: cert}, a.key: {Type: "EC PRIVATE KEY", Bytes: der}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			return a, err
		}
	}
	return a, nil
}

// leadTo answers each question for an address with this one.
func leadTo(t *testing.T, ip net.IP) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0") // pebble asks by TCP
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{Listener: l, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		if q.Question[0].Qtype == dns.TypeA {
			m.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: ip}}
		}
		_ = w.WriteMsg(m)
	})}
	done := make(chan error, 1)
	go func() { done <- server.ActivateAndServe() }()
	t.Cleanup(func() { _ = server.Shutdown(); <-done })
	return l.Addr().String()
}

// startPebble gives the address of its directory.
func startPebble(t *testing.T, resolver string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := l.Addr().String()
	_ = l.Close()
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": at, "certificate": pebbleTrust.cert, "privateKey": pebbleTrust.key, "httpPort": 80, "tlsPort": 443, "keyAlgorithm": "ecdsa",
		"profiles": map[string]any{"default": map[string]any{"description": "d", "validityPeriod": 7776000}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "pebble.json")
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var said bytes.Buffer
	c := exec.CommandContext(ctx, testenv.Bin("pebble"), "-config", file, "-dnsserver", resolver)
	c.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1")
	c.Stdout, c.Stderr = &said, &said
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stop()
		_ = c.Wait()
		if t.Failed() {
			t.Logf("pebble says:\n%s", said.String())
		}
	})
	return "https://" + at + "/dir"
}

// advising stands before an ACME server, and wants a certificate renewed whenever it is told so.
type advising struct {
	url      string
	renewNow atomic.Bool  // for those who ask from now on, until one has been replaced
	replaced atomic.Int64 // orders that name the certificate they replace
}

func startAdvising(t *testing.T, directory string) *advising {
	t.Helper()
	a := &advising{}
	behind, err := url.Parse(directory)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(pebbleTrust.cert, pebbleTrust.key)
	if err != nil {
		t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: behind.Scheme, Host: behind.Host})
	forward.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // it is this test's own
	// Only an order that is accepted counts: Pebble rejects some nonces at random, and the request is then repeated.
	forward.ModifyResponse = func(answer *http.Response) error {
		if answer.StatusCode == http.StatusCreated && answer.Request.Context().Value(a) != nil {
			a.replaced.Add(1)
		}
		return nil
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "renewalInfo") && a.renewNow.Load() && a.replaced.Load() == 0 {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}`)
			return
		}
		body, _ := io.ReadAll(r.Body)
		var signed struct{ Payload string }
		_ = json.Unmarshal(body, &signed)
		if payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload); bytes.Contains(payload, []byte(`"replaces"`)) {
			r = r.WithContext(context.WithValue(r.Context(), a, true))
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	a.url = server.URL + behind.Path
	return a
}

// shown is the certificate that a node shows for a host; nil: it does not answer.
func shown(address, host string) *x509.Certificate {
	config := &tls.Config{ServerName: host, InsecureSkipVerify: true} //nolint:gosec // it is looked at
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", net.JoinHostPort(address, "443"), config)
	if err != nil {
		return nil
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0]
}

// TestCertificatesByACME: an Ingress that asks for one gets a certificate, and every node has it. It gets another
// one for a new host, and when the server advises that.
func TestCertificatesByACME(t *testing.T) {
	testenv.Need(t, realNodes, testenv.Built("pebble"))
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		t.Fatal(err)
	}
	kube := kubernetes.NewForConfigOrDie(config)
	nodes, err := kube.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	last := nodes.Items[len(nodes.Items)-1].Status.Addresses[0].Address // not the one that orders
	server := startAdvising(t, startPebble(t, leadTo(t, net.ParseIP(last))))
	await := func(what string, so func() bool) {
		t.Helper()
		if err := testenv.Poll(t.Context(), patience, func() error { return testenv.Unless(so()) }); err != nil {
			events, _ := kube.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=shop"})
			for _, e := range events.Items {
				t.Log(e.Message)
			}
			t.Fatalf("%s: %v", what, err)
		}
	}
	allShow := func(host string) func() bool {
		return func() bool {
			return !slices.ContainsFunc(nodes.Items, func(n corev1.Node) bool {
				leaf := shown(n.Status.Addresses[0].Address, host)
				return leaf == nil || !strings.Contains(leaf.Issuer.String(), "Pebble") || leaf.VerifyHostname(host) != nil
			})
		}
	}
	ingresses, secrets := kube.NetworkingV1().Ingresses("default"), kube.CoreV1().Secrets("default")
	_, err = ingresses.Create(t.Context(), &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Name: "shop", Annotations: map[string]string{"kubernetes.io/tls-acme": "true", "holon.dev/acme-server": server.url}},
		Spec: networkingv1.IngressSpec{
			TLS:            []networkingv1.IngressTLS{{Hosts: []string{"shop.example"}, SecretName: "shop-tls"}},
			DefaultBackend: &networkingv1.IngressBackend{Service: &networkingv1.IngressServiceBackend{Name: "shop", Port: networkingv1.ServiceBackendPort{Number: 80}}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := ingresses.Delete(context.Background(), "shop", metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	await("all nodes show a certificate", allShow("shop.example"))

	_, labelled := secrets.Patch(t.Context(), "shop-tls", types.MergePatchType, []byte(`{"metadata": {"labels": {"mine": "yes"}}}`), metav1.PatchOptions{})
	_, added := ingresses.Patch(t.Context(), "shop", types.JSONPatchType, []byte(`[{"op": "add", "path": "/spec/tls/0/hosts/-", "value": "www.shop.example"}]`), metav1.PatchOptions{})
	if err := errors.Join(labelled, added); err != nil {
		t.Fatal(err)
	}
	await("all nodes show one for the new host", allShow("www.shop.example"))
	if s, err := secrets.Get(t.Context(), "shop-tls", metav1.GetOptions{}); err != nil || s.Labels["mine"] != "yes" {
		t.Errorf("the Secret has lost its label: %v", err)
	}

	server.renewNow.Store(true) // nodes ask about each new certificate
	if err := secrets.Delete(t.Context(), "shop-tls", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	await("a certificate is renewed on advice", func() bool {
		events, err := kube.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=shop"})
		return err == nil && slices.ContainsFunc(events.Items, func(e corev1.Event) bool { return strings.Contains(e.Message, "advises it") })
	})
	if n := server.replaced.Load(); n != 1 {
		t.Errorf("%d orders name the certificate that they replace", n)
	}
}
