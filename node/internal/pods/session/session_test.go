package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/p2p"
	"holon/p2p/p2ptest"
	"holon/runtime"
)

type quiet struct{}

func (quiet) Frame(p2p.PeerID, []byte) {}
func (quiet) Up(p2p.PeerID)            {}
func (quiet) Down(p2p.PeerID)          {}

// chatty is a runtime whose logs name their run.
type chatty struct{ runtime.Runtime }

func (chatty) Logs(_ context.Context, run runtime.RunID, _ string, _ runtime.LogOptions, w io.Writer) error {
	_, err := fmt.Fprint(w, "log of ", run)
	return err
}

// twoNodes connects n1 and n2. The pod default/web has the run r1 on n2.
func twoNodes(t *testing.T) (entry, owner *Broker) {
	objects := cache.New(1, 1, nil)
	pod := object.Pod{Decoded: map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "app"}}}}, Ref: &core.PodRef{Node: "n2", Run: "r1"}}
	if err := objects.Apply([]cache.Object{{Key: cache.Key{Resource: state.Pods, Namespace: "default", Name: "web"}, Source: pod}}, nil); err != nil {
		t.Fatal(err)
	}
	view := &core.View{Members: []core.MemberView{{Name: "n1", Peer: "n1", State: "alive"}, {Name: "n2", Peer: "n2", State: "alive"}}}
	net := p2ptest.NewNet(1)
	start := func(name string) *Broker {
		others := peers.New(peers.Config{Node: name, View: func() *core.View { return view }})
		b := New(Config{
			Node: name, Log: slog.New(slog.DiscardHandler), Cache: objects, Runtime: chatty{}, Peers: others,
			Access:   access.New(objects, func() (time.Time, bool) { return time.Time{}, false }),
			SendCopy: func(_, _ string, w io.Writer) error { _, err := fmt.Fprint(w, "copy of ", name); return err },
		})
		mesh := net.Join(p2p.PeerID(name), quiet{})
		t.Cleanup(func() { mesh.Close() })
		mesh.SetMembers([]p2p.Member{{ID: "n1"}, {ID: "n2"}})
		others.Connect(mesh)
		return b
	}
	entry, owner = start("n1"), start("n2")
	synctest.Wait()
	return entry, owner
}

func TestTheOwnerServesOnlyTheRunOfThePod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entry, _ := twoNodes(t)
		var log bytes.Buffer
		if err := entry.Logs(t.Context(), "default", "web", holonv1.LogOptions{Actor: access.Owner}, &log); err != nil || log.String() != "log of r1" {
			t.Errorf("the pod's own run: %q, %v", &log, err)
		}
		run := sessionRequest{Run: "another", Namespace: "default", Pod: "web", Container: "app", Actor: access.Owner, Logs: &runtime.LogOptions{}}
		if _, err := entry.session(t.Context(), "n2", run, holonv1.Stream{}); !errors.Is(err, holonv1.ErrDenied) {
			t.Errorf("a run that is not the pod's: %v", err)
		}
	})
}

func TestAFullOwnerNamesItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entry, owner := twoNodes(t)
		for i := range sessionsMax {
			if err := owner.sessions.begin(p2p.PeerID(fmt.Sprint("other", i))); err != nil {
				t.Fatal(err)
			}
		}
		err := entry.Logs(t.Context(), "default", "web", holonv1.LogOptions{Actor: access.Owner}, io.Discard)
		if !errors.Is(err, holonv1.ErrBusy) || !strings.Contains(err.Error(), "at most 1024") {
			t.Errorf("one too many: %v", err)
		}
	})
}

func TestANodeSendsItsOwnCopyIfItHasOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entry, _ := twoNodes(t)
		for want, nodes := range map[string][]string{"copy of n1": {"n2", "n1"}, "copy of n2": {"gone", "n2"}} {
			var got bytes.Buffer
			if err := entry.SnapshotData(t.Context(), holonv1.SnapshotQuery{Name: "s", UID: "1", Nodes: nodes, Actor: access.Owner}, &got); err != nil || got.String() != want {
				t.Errorf("kept by %q: %q, %v", nodes, &got, err)
			}
		}
	})
}
