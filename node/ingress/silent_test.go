package ingress

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// Pods of other hosts are reached through TLS, where stray bytes wait in the socket below.
func TestStrayBytesBelowTLSAreNoticed(t *testing.T) {
	pod := httptest.NewUnstartedServer(http.NotFoundHandler())
	pod.TLS = &tls.Config{SessionTicketsDisabled: true}
	pod.StartTLS()
	defer pod.Close()
	c, err := tls.Dial("tcp", pod.Listener.Addr().String(), pod.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if !silent(c) {
		t.Fatal("a new connection is not silent")
	}
	io.WriteString(c, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	for end := time.Now().Add(time.Minute); silent(c); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("an answer that nobody has read goes unnoticed")
		}
	}
}
