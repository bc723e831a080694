package acme

import (
	"crypto/x509"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestAdvise(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/directory":
			fmt.Fprintf(w, `{"newNonce": "x", "newOrder": "x", "renewalInfo": "http://%s/info"}`, r.Host)
		case "/info/AQI.AIc": // a serial with its first bit set begins with a zero
			w.Header().Set("Retry-After", "86400")
			fmt.Fprint(w, `{"suggestedWindow": {"start": "2030-01-01T00:00:00Z", "end": "2030-01-02T00:00:00Z"}}`)
		default:
			http.Error(w, "something private", http.StatusNotFound)
		}
	}))
	defer server.Close()
	leaf := &x509.Certificate{AuthorityKeyId: []byte{1, 2}, SerialNumber: big.NewInt(0x87)}
	a, err := Advise(t.Context(), server.URL+"/directory", leaf)
	if err != nil || !a.From.Equal(epoch) || !a.Until.Equal(epoch.Add(day)) || a.Again.Round(time.Hour) != day {
		t.Errorf("%+v, %v", a, err)
	}
	if _, err := Advise(t.Context(), server.URL+"/other", leaf); err == nil || strings.Contains(err.Error(), "private") {
		t.Error(err)
	}
}
