package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"testing"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// disk has volumes of 7 bytes.
type disk struct{ runtime.VolumeStore }

func (disk) Path(name string) string                     { return "volumes/" + name }
func (disk) Size(context.Context, string) (int64, error) { return 7, nil }

// serviceOf is that of n1, with n2 out of reach and a core that gives one answer to all.
func serviceOf(ack core.Ack, err error) *Service {
	view := &core.View{Members: []core.MemberView{{Name: "n1", State: "alive"}, {Name: "n2", State: "unreachable"}}}
	return New(Config{
		Node: "n1", Log: slog.New(slog.DiscardHandler), Store: disk{}, View: func() *core.View { return view },
		Peers: peers.New(peers.Config{Node: "n1", View: func() *core.View { return view }}),
		Ask:   func(context.Context, core.Op) (core.Ack, error) { return ack, err },
	})
}

func TestVolumesOfASilentNodeAreListedWithoutASize(t *testing.T) {
	claim := state.MakeKey(state.Claims, "default", "data")
	s := serviceOf(core.Ack{Volumes: []core.KeptVolume{{Node: "n2", Name: "b", Claim: claim}, {Node: "n1", Name: "a", Claim: claim}}}, nil)
	got, err := s.Volumes(t.Context())
	want := holonv1.VolumeList{Missing: []string{"n2"}, Items: []holonv1.VolumeInfo{
		{Node: "n1", Volume: "a", Namespace: "default", Claim: "data", Bytes: 7, Path: "volumes/a"},
		{Node: "n2", Volume: "b", Namespace: "default", Claim: "data", Bytes: -1},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestARefusalToRemoveKeepsItsReason(t *testing.T) {
	s := serviceOf(core.Ack{}, fmt.Errorf("%w: a pod uses it", core.ErrStays))
	if err := s.RemoveVolume(t.Context(), "n1", "a"); !errors.Is(err, holonv1.ErrStays) {
		t.Errorf("asked here: %v", err)
	}
	if a, err := s.answerVolumes(t.Context(), volumeQuestion{Remove: "a"}); err != nil || a.Stays != "a pod uses it" {
		t.Errorf("asked by another node: %+v, %v", a, err)
	}
	if err := s.RemoveVolume(t.Context(), "n9", "a"); !errors.Is(err, holonv1.ErrNotFound) {
		t.Errorf("of a node that is no member: %v", err)
	}
}
