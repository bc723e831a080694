package acme

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// Bounds of what a server may take. Whoever writes an Ingress chooses it.
const (
	answerTimeout = 30 * time.Second
	answerMax     = 1 << 20 // bytes
)

// bounded cuts answers short. It also empties error pages, which the library would copy into its errors, and so into Events.
type bounded struct{}

func (bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode >= http.StatusBadRequest && !strings.HasPrefix(answer.Header.Get("Content-Type"), "application/problem+json") {
		_ = answer.Body.Close()
		answer.Body = http.NoBody
	}
	answer.Body = http.MaxBytesReader(nil, answer.Body, answerMax)
	return answer, nil
}

func clientOf(server string) *acme.Client {
	return &acme.Client{Directory: server, UserAgent: "holon", HTTPClient: &http.Client{Transport: bounded{}, Timeout: answerTimeout}}
}

// standing is the solver of challenges whose pages are always there.
type standing struct{}

func (standing) Present(context.Context, acme.Challenge) error { return nil }
func (standing) CleanUp(context.Context, acme.Challenge) error { return nil }

// Obtain gets a certificate for some hosts, and its key, both as PEM. Whoever calls it accepts the server's terms.
func Obtain(ctx context.Context, server string, account []byte, hosts []string) (chain, key []byte, err error) {
	return Renew(ctx, server, account, hosts, nil)
}

// Renew is Obtain in place of a certificate of the same server, which may exempt the order from its rate limits (RFC 9773).
func Renew(ctx context.Context, server string, account []byte, hosts []string, old *x509.Certificate) (chain, key []byte, err error) {
	signer, err := parseKey(account)
	if err != nil {
		return nil, nil, err
	}
	c := acmez.Client{Client: clientOf(server), ChallengeSolvers: map[string]acmez.Solver{acme.ChallengeTypeHTTP01: standing{}}}
	directory, err := c.GetDirectory(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("ask %s: %w", server, err)
	}
	registered, err := c.NewAccount(ctx, acme.Account{PrivateKey: signer, TermsOfServiceAgreed: true})
	if err != nil {
		return nil, nil, fmt.Errorf("register with %s: %w", server, err)
	}
	key, order, err := newOrder(registered, hosts)
	if err != nil {
		return nil, nil, err
	}
	if old != nil && old.AuthorityKeyId != nil && directory.RenewalInfo != "" {
		order.Replaces = old
	}
	issued, err := c.ObtainCertificate(ctx, order)
	var problem acme.Problem
	if errors.As(err, &problem) && order.Replaces != nil && problem.Resource == nil { // the old one may be of a former account
		order.Replaces = nil
		issued, err = c.ObtainCertificate(ctx, order)
	}
	if errors.As(err, &problem) {
		if host, ok := problem.Resource.(acme.Authorization); ok {
			return nil, nil, fmt.Errorf("the server does not find its page for %s at port 80 of a node: %s", host.IdentifierValue(), problem.Detail)
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("order a certificate: %w", err)
	}
	if len(issued) == 0 || Leaf(issued[0].ChainPEM, key) == nil {
		return nil, nil, errors.New("the server has sent no certificate for the key")
	}
	return issued[0].ChainPEM, key, nil
}

func newOrder(account acme.Account, hosts []string) (key []byte, order acmez.OrderParameters, err error) {
	if key, err = NewKey(); err != nil {
		return nil, order, err
	}
	own, err := parseKey(key)
	if err != nil {
		return nil, order, err
	}
	request, err := acmez.NewCSR(own, hosts)
	if err != nil {
		return nil, order, err
	}
	order, err = acmez.OrderParametersFromCSR(account, request)
	return key, order, err
}

// Advice is when a server wants a certificate to be renewed. It moves that forward before it revokes one.
type Advice struct {
	From, Until time.Time     // zero: it does not say
	Again       time.Duration // after which it wants to be asked again; 0: it does not say
}

// Advise asks a server about one of its certificates (RFC 9773).
func Advise(ctx context.Context, server string, leaf *x509.Certificate) (Advice, error) {
	info, err := clientOf(server).GetRenewalInfo(ctx, leaf)
	if err != nil {
		return Advice{}, err
	}
	a := Advice{From: info.SuggestedWindow.Start, Until: info.SuggestedWindow.End}
	if info.RetryAfter != nil {
		a.Again = time.Until(*info.RetryAfter)
	}
	return a, nil
}
