package api

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/internal/kube/route"
)

// hostList is where this node may be called, with the certificate that says so.
type hostList struct {
	names []string // lower case; addresses in canonical form
	cert  *tls.Certificate
}

// loopback are the names that every node answers to.
var loopback = []string{"localhost", "127.0.0.1", "::1"}

// SetHosts replaces the names and addresses under which this node may be called
// and issues a certificate for them, used from the next connection on.
func (s *Server) SetHosts(hosts []string) error {
	list := &hostList{}
	for _, h := range hosts {
		h = strings.ToLower(h)
		if ip := net.ParseIP(h); ip != nil {
			h = ip.String()
		}
		if h != "" && !slices.Contains(list.names, h) {
			list.names = append(list.names, h)
		}
	}
	if old := s.hosts.Load(); old != nil && slices.Equal(old.names, list.names) {
		return nil
	}
	if s.config.CA != nil {
		cert, err := s.config.CA.ServingCert(slices.Concat(list.names, loopback))
		if err != nil {
			return err
		}
		list.cert = cert
	}
	s.hosts.Store(list)
	return nil
}

// checkHost refuses requests that were sent to some other name: a web page whose
// name resolves to this node's address must not reach it (DNS rebinding).
func (s *Server) checkHost(r *http.Request) error {
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.ToLower(strings.Trim(host, "[]"))
	if ip := net.ParseIP(host); ip != nil {
		host = ip.String()
		if ip.IsLoopback() {
			return nil
		}
	}
	if host == "localhost" || slices.Contains(s.hosts.Load().names, host) {
		return nil
	}
	return route.Error(http.StatusForbidden, metav1.StatusReasonForbidden,
		"the Host header names %q, which is not this node: use one of %s", r.Host,
		strings.Join(append([]string{"localhost"}, s.hosts.Load().names...), ", "))
}
