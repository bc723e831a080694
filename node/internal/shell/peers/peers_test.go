package peers

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/p2p"
	"holon/p2p/p2ptest"
)

type quiet struct{}

func (quiet) Frame(p2p.PeerID, []byte) {}
func (quiet) Up(p2p.PeerID)            {}
func (quiet) Down(p2p.PeerID)          {}

func TestGatherNamesWhoDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const protocol = "/holon/test/1"
		view, members := &core.View{}, []p2p.Member{}
		for name, state := range map[string]string{"self": "alive", "good": "alive", "failing": "alive", "older": "alive", "away": "unreachable", "gone": "left"} {
			view.Members = append(view.Members, core.MemberView{Name: name, Peer: p2p.PeerID(name), State: state})
			members = append(members, p2p.Member{ID: p2p.PeerID(name)})
		}
		net, all := p2ptest.NewNet(1), map[string]*Peers{}
		for _, m := range view.Members {
			p := New(Config{Node: m.Name, Now: func() core.Instant { return time.Minute }, View: func() *core.View { return view }})
			if m.Name != "older" {
				Answer(p, protocol, func(_ context.Context, q string) (string, error) {
					if m.Name == "failing" {
						return "", io.ErrClosedPipe
					}
					return q + " from " + m.Name, nil
				})
			}
			mesh := net.Join(m.Peer, quiet{})
			defer mesh.Close()
			mesh.SetMembers(members)
			p.Connect(mesh)
			all[m.Name] = p
		}
		synctest.Wait()
		self := all["self"]
		answers, missing := Gather(self, func(m core.MemberView) (string, error) {
			return Ask[string](t.Context(), self, m.Peer, protocol, "hello")
		})
		if !slices.Equal(answers, []string{"hello from good"}) || !slices.Equal(missing, []string{"away", "failing", "older"}) {
			t.Errorf("answers %q, missing %q", answers, missing)
		}
		for name, want := range map[string]string{"away": "unreachable for 1m0s", "nobody": "no longer a member"} {
			if _, err := self.Reach(name); !errors.Is(err, holonv1.ErrUnreachable) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", name, err, want)
			}
		}
	})
}

func TestOpenWaitsForTheMesh(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := New(Config{}).Open(ctx, "p", "/holon/test/1"); !errors.Is(err, context.Canceled) {
		t.Errorf("without a mesh: %v", err)
	}
}

func TestAProtocolHasOneHandler(t *testing.T) {
	p, h := New(Config{}), func(context.Context, p2p.PeerID, p2p.Stream) {}
	p.Handle("/holon/test/1", h)
	defer func() {
		if recover() == nil {
			t.Error("a second handler replaced the first")
		}
	}()
	p.Handle("/holon/test/1", h)
}
