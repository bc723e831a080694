package real

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"path/filepath"
)

func certManager(s *site, made string) {
	values, err := filepath.Abs("testdata/operators/cert-manager-values.yaml")
	s.check(err)
	s.load("cert-manager", "/bin/cert-manager", nobody)
	s.asAdmin("helm install", "helm install --wait --create-namespace -n cert-manager cert-manager "+made+"/modules/cert-manager/deploy/charts/cert-manager -f "+values)
	const pem = "LS0tLS1CRUdJTi" // its first line, in base64
	for _, kind := range []string{"mutating", "validating"} {
		s.shows(kind+"webhookconfiguration/cert-manager-webhook", ".webhooks[0].clientConfig.caBundle", pem) // from the cainjector
	}
	s.install("testdata/operators/certificate.yaml")
	s.refuses("denied the request", "patch", "certificate/shop", "--type", "merge", "-p", `{"spec": {"duration": "1m"}}`)

	var first *x509.Certificate
	s.until("a certificate is issued", "shop.lan", func(ctx context.Context) (_ string, err error) {
		if first, err = s.certificate(ctx); err != nil {
			return "", err
		}
		return fmt.Sprint(first.DNSNames), nil
	})
	s.shows("certificate/shop", `.status.conditions[?(@.type=="Ready")].status`, "True")
	s.until("it is renewed when that is due", "true", func(ctx context.Context) (string, error) {
		next, err := s.certificate(ctx)
		return fmt.Sprint(err == nil && next.NotAfter.After(first.NotAfter)), err
	})
	s.run(s.nodes[1], "delete", "certificate/shop")
	s.until("its requests go with it", "[authority-1]", holon(s.nodes[2], "get", "certificaterequests", "-o", `jsonpath={"["}{.items[*].metadata.name}{"]"}`))
}

// certificate is the shop's, if it fits its key and the authority has signed it.
func (s *site) certificate(ctx context.Context) (*x509.Certificate, error) {
	out, err := s.nodes[2].Holon(ctx, "", "get", "secret/shop-tls", "-o", `jsonpath={.data.tls\.crt} {.data.tls\.key} {.data.ca\.crt}`)
	if err != nil {
		return nil, err
	}
	var leaf, key, authority []byte
	if _, err := fmt.Sscan(out, &leaf, &key, &authority); err != nil {
		return nil, err
	}
	for _, part := range []*[]byte{&leaf, &key, &authority} {
		if *part, err = base64.StdEncoding.AppendDecode(nil, *part); err != nil {
			return nil, err
		}
	}
	pair, err := tls.X509KeyPair(leaf, key)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: "shop.lan"})
	return pair.Leaf, err
}
