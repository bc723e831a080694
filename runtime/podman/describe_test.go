//go:build remote

package podman

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path"
	"path/filepath"
	"sync/atomic"
	"testing"

	"holon/runtime"
)

// A Podman that takes longer to describe itself than anybody waits is asked once, and its answer counts.
func TestASlowDescription(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "podman.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int32
	arrived, answer := make(chan struct{}, 8), make(chan struct{})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Libpod-API-Version", "4.3.1")
		switch path.Base(r.URL.Path) {
		case "events":
			<-r.Context().Done()
		case "info":
			asked.Add(1)
			arrived <- struct{}{}
			<-answer
			_, _ = io.WriteString(w, `{"version": {"Version": "4.3.1"}}`)
		}
	})}
	go func() { _ = server.Serve(l) }()
	defer server.Close()
	r, err := New(t.Context(), Config{URL: "unix://" + socket, Cluster: "slow", Node: "n1", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	impatient, giveUp := context.WithCancel(t.Context())
	go func() {
		<-arrived
		giveUp()
	}()
	if _, err := r.Info(impatient); !errors.Is(err, runtime.ErrSlow) {
		t.Errorf("who gives up hears %v", err)
	}
	close(answer)
	for range 2 {
		if info, err := r.Info(t.Context()); err != nil || info.Version != "4.3.1" || asked.Load() != 1 {
			t.Errorf("after %d questions: %+v, %v", asked.Load(), info, err)
		}
	}
}
