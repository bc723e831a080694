package api

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net/http"
	"reflect"
	"sync"
	"testing"
	"time"

	"holon/node/api/access"
	"holon/node/api/holonv1"
)

// trio lets one server play each of the members n1, n2 and n3 in turn.
type trio struct {
	Backend
	f    *fixture
	mu   sync.Mutex
	node string
	left map[string]bool
}

func serveTrio(t *testing.T) *trio {
	c := &trio{node: "n1", left: map[string]bool{}}
	c.f = serve(t, func(config *Config) { c.Backend, config.Backend = config.Backend, c })
	c.f.backend.setTime(someday)
	return c
}

func (c *trio) Status(context.Context) (holonv1.ClusterStatus, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := holonv1.ClusterStatus{Node: c.node, Peer: "peer-" + c.node}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.Members = append(s.Members, holonv1.MemberInfo{Name: name, Peer: "peer-" + name, State: map[bool]string{false: "alive", true: "left"}[c.left[name]]})
	}
	return s, nil
}

func (c *trio) EvictMember(_ context.Context, member string, _ holonv1.MemberEviction) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.left[member] = true
	return nil
}

func (c *trio) play(node string) *fixture {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.node = node
	return c.f
}

// start is the start of a node's daemon, which finds the kubeconfig of former in its data directory.
func (c *trio) start(node string, former access.Credential) access.Credential {
	f := c.play(node)
	file, err := access.Kubeconfig(former, []access.Endpoint{{Name: node}}, node)
	check(f.t, err)
	owner, list, err := f.server.OwnerCredential("peer-"+node, file)
	check(f.t, err)
	check(f.t, list(f.ctx))
	return owner
}

// earlier is a certificate as the released versions issued them.
func (c *trio) earlier(user string, serial int64) access.Credential {
	t := c.f.t
	caCert, caKey, err := c.f.ca.PEM()
	check(t, err)
	ca, err := tls.X509KeyPair(caCert, caKey)
	check(t, err)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: new(big.Int).Lsh(big.NewInt(serial), 123), Subject: pkix.Name{CommonName: user, Organization: []string{access.AdminGroup}},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, ca.Leaf, ca.Leaf.PublicKey, ca.PrivateKey)
	check(t, err)
	return access.Credential{User: user, Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), Key: caKey}
}

func (c *trio) evict(client *http.Client, member string) holonv1.EvictedCredentials {
	c.f.t.Helper()
	var answer holonv1.MemberEvicted
	check(c.f.t, json.Unmarshal([]byte(c.play("n1").doWith(client, "POST", holonPath+"evict/"+member, "").want(c.f.t, 200, `"status":"Success"`).body), &answer))
	return *answer.Credentials
}

func (c *trio) want(code int, credentials ...access.Credential) {
	c.f.t.Helper()
	for i, credential := range credentials {
		if a := c.f.doWith(c.f.with(credential), "GET", "/api/v1/secrets", ""); a.code != code {
			c.f.t.Errorf("credential %d gets %d, want %d: %s", i, a.code, code, a.body)
		}
	}
}

var noKubeconfig access.Credential

func TestEvictionEndsTheNodesKubeconfigAndListsTheRest(t *testing.T) {
	c := serveTrio(t)
	n1, n2, first := c.start("n1", noKubeconfig), c.start("n2", noKubeconfig), c.start("n3", noKubeconfig)
	second := c.start("n3", first)
	issue := func(node, user string, ttl int64) access.Credential {
		return c.play(node).credential(access.CredentialRequest{User: user, Groups: []string{access.AdminGroup}, TTLSeconds: ttl})
	}
	eve, ann := issue("n3", "eve", 0), issue("n2", "ann", 0)
	issue("n3", "expired", 60)
	issue("n3", "revoked", 0)
	c.f.do("POST", holonPath+"revocations", `{"metadata":{"name":"r"},"spec":{"user":"revoked"}}`).want(t, 201)
	c.f.backend.setTime(someday.Add(time.Hour))

	got := c.evict(c.f.with(first), "n3")
	if len(got.Issued) != 1 || got.Issued[0].Name != eve.Serial || !got.Own || got.Unknown || got.Earlier || got.Unlisted {
		t.Errorf("%+v", got)
	}
	c.want(403, first, second, c.start("n3", second))
	c.want(200, n1, n2, eve, ann)
	if again := c.evict(c.f.http, "peer-n3"); again.Own || len(again.Issued) != 1 {
		t.Errorf("again, by its peer ID: %+v", again)
	}

	c.f.do("GET", holonPath+"issuedcredentials", "").want(t, 200, `"expired"`, eve.Serial)
	issue("n1", "bob", 0)
	c.f.do("GET", holonPath+"issuedcredentials", "").want(t, 200, eve.Serial).wantNot(t, `"expired"`)
}

func TestAKubeconfigThatNobodyHeardOfEndsToo(t *testing.T) {
	c := serveTrio(t)
	unheard, _, err := c.f.server.OwnerCredential("peer-n3", nil)
	check(t, err)
	c.evict(c.f.http, "n3")
	c.want(403, unheard)
}

func TestANodeReplacesItsRevokedKubeconfig(t *testing.T) {
	c := serveTrio(t)
	leaked := c.start("n3", noKubeconfig)
	c.f.do("POST", holonPath+"revocations", `{"metadata":{"name":"r"},"spec":{"serial":"`+leaked.Serial+`"}}`).want(t, 201)
	next := c.start("n3", leaked)
	c.want(403, leaked)
	c.want(200, next)
	c.evict(c.f.http, "n3")
	c.want(403, next)
}

func TestEvictionEndsTheKubeconfigFromBeforeAnUpdate(t *testing.T) {
	c := serveTrio(t)
	n1, n3, older := c.earlier(access.AdminUser, 1), c.earlier(access.AdminUser, 15), c.earlier(access.AdminUser, 3)
	c.start("n1", n1)
	c.start("n2", noKubeconfig)
	file, err := access.Kubeconfig(n3, []access.Endpoint{{Name: "n3"}}, "n3")
	check(t, err)
	crashed, _, err := c.f.server.OwnerCredential("peer-n3", file) // before it listed anything
	check(t, err)
	updated := c.start("n3", crashed)
	c.want(200, n1, n3, older, updated)
	if got := c.evict(c.f.http, "n3"); !reflect.DeepEqual(got, holonv1.EvictedCredentials{Earlier: true}) {
		t.Errorf("%+v", got)
	}
	c.want(403, n3, updated)
	c.want(200, n1, older)
}

func TestEvictionOfANodeThatWasNeverUpdated(t *testing.T) {
	c := serveTrio(t)
	n1, n2, n3, eve := c.earlier(access.AdminUser, 1), c.earlier(access.AdminUser, 2), c.earlier(access.AdminUser, 15), c.earlier("eve", 4)
	updated := c.start("n1", n1)
	if got := c.evict(c.f.http, "n3"); !reflect.DeepEqual(got, holonv1.EvictedCredentials{Unknown: true, Earlier: true, NotUpdated: []string{"n2"}}) {
		t.Errorf("%+v", got)
	}
	c.want(200, n2, n3) // nobody can tell these apart yet
	c.start("n2", n2)
	if got := c.evict(c.f.http, "n3"); !reflect.DeepEqual(got, holonv1.EvictedCredentials{Unknown: true, Earlier: true, Unlisted: true}) {
		t.Errorf("%+v", got)
	}
	c.want(403, n3)
	c.want(200, n1, n2, updated, eve, c.f.credential(access.CredentialRequest{User: access.AdminUser, Groups: []string{access.AdminGroup}}))
}
