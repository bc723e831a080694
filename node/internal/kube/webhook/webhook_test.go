package webhook

import (
	"context"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

func serve(t *testing.T, handle http.HandlerFunc) Target {
	s := httptest.NewTLSServer(handle)
	t.Cleanup(s.Close)
	return Target{URL: s.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})}
}

func TestAWebhookThatHangsHoldsOnlyItsOwnCalls(t *testing.T) {
	var c Caller
	var calls, arrived sync.WaitGroup
	hanging := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		arrived.Done()
		<-r.Context().Done()
	})
	ctx, cancel := context.WithCancel(t.Context())
	arrived.Add(callsMax)
	for range callsMax {
		calls.Go(func() { _ = c.Call(ctx, hanging, time.Hour, "review", new(any)) })
	}
	arrived.Wait()
	if err := c.Call(ctx, hanging, time.Hour, "review", new(any)); !errors.Is(err, ErrBusy) {
		t.Errorf("one call more: %v", err)
	}
	if err := c.Call(ctx, serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }), time.Hour, "review", new(any)); err != nil {
		t.Errorf("another webhook: %v", err)
	}
	cancel()
	if calls.Wait(); len(c.waiting) > 0 {
		t.Errorf("still counted: %v", c.waiting)
	}
}

func TestBadAnswersAreNamed(t *testing.T) {
	for says, handle := range map[string]http.HandlerFunc{
		"more than 16 MiB": func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, AnswerBytesMax+1)) },
		"no review":        func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") },
		"307": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/again", http.StatusTemporaryRedirect)
		},
	} {
		if err := new(Caller).Call(t.Context(), serve(t, handle), time.Hour, "review", new(any)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
}
