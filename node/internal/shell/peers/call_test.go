package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/p2p"
	"holon/p2p/p2ptest"
)

type said struct {
	Text string `json:"text"`
	Refusal
}

func TestACallSaysWhyThereIsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := &core.View{Members: []core.MemberView{
			{Name: "self", Peer: "self", State: "alive"}, {Name: "good", Peer: "good", State: "alive"}, {Name: "away", Peer: "away", State: "unreachable"},
			{Name: "older", Peer: "older", State: "alive", Status: &state.NodeStatus{Level: 1}},
		}}
		var members []p2p.Member
		for _, m := range view.Members {
			members = append(members, p2p.Member{ID: m.Peer})
		}
		callOf := func(node string) Call[string, said] {
			return Call[string, said]{Protocol: "/holon/test/1", Level: 2, Subject: "tests are", Away: ", alas", Here: func(_ context.Context, q string) (said, error) {
				refusal, err := Refuse(map[string]error{"absent": core.ErrNotFound, "stays": fmt.Errorf("%w: in use", core.ErrStays), "fails": io.ErrClosedPipe}[q])
				return said{node, refusal}, err
			}}
		}
		net, all := p2ptest.NewNet(1), map[string]*Peers{}
		for _, m := range view.Members {
			all[m.Name] = New(Config{Node: m.Name, Now: func() core.Instant { return time.Minute }, View: func() *core.View { return view }})
			callOf(m.Name).Serve(all[m.Name])
			mesh := net.Join(m.Peer, quiet{})
			defer mesh.Close()
			mesh.SetMembers(members)
			all[m.Name].Connect(mesh)
		}
		synctest.Wait()
		for _, c := range []struct {
			node, question string
			anyway         bool
			want           error
			words          string
		}{
			{node: "self"}, {node: "good"}, {node: "away", anyway: true},
			{node: "self", question: "absent", want: holonv1.ErrNotFound},
			{node: "good", question: "absent", want: holonv1.ErrNotFound},
			{node: "good", question: "stays", want: holonv1.ErrStays, words: "where it is: in use"},
			{node: "self", question: "fails", want: io.ErrClosedPipe},
			{node: "good", question: "fails", want: holonv1.ErrUnreachable, words: "good: "},
			{node: "away", want: holonv1.ErrUnreachable, words: "for 1m0s, alas"},
			{node: "older", want: holonv1.ErrStays, words: "tests are not supported by the version of holon on older"},
		} {
			call := callOf("self")
			call.Anyway = c.anyway
			a, err := call.Ask(t.Context(), all["self"], c.node, c.question)
			if !errors.Is(err, c.want) || !strings.Contains(fmt.Sprint(err), c.words) || err == nil && a.Text != c.node {
				t.Errorf("%+v: %+v, %v", c, a, err)
			}
		}
	})
}

func TestACallTimesOutOnSilenceOnly(t *testing.T) {
	for pause, want := range map[time.Duration]string{AnswerTimeout / 2: "a long answer", 2 * AnswerTimeout: ""} {
		synctest.Test(t, func(t *testing.T) {
			call := Call[string, string]{Protocol: "/holon/test/1", Timeout: AnswerTimeout}
			net, asker := p2ptest.NewNet(1), New(Config{})
			for _, id := range []p2p.PeerID{"near", "far"} {
				mesh := net.Join(id, quiet{})
				defer mesh.Close()
				if mesh.SetMembers([]p2p.Member{{ID: "near"}, {ID: "far"}}); id == "near" {
					asker.Connect(mesh)
					continue
				}
				mesh.Handle(call.Protocol, func(_ context.Context, _ p2p.PeerID, s p2p.Stream) {
					defer s.Close()
					io.ReadAll(s)
					for _, b := range []byte(`"a long answer"`) {
						time.Sleep(pause)
						s.Write([]byte{b})
					}
				})
			}
			synctest.Wait()
			if got, err := call.AskPeer(t.Context(), asker, "far", "?"); got != want || (err == nil) != (want != "") {
				t.Errorf("with %v between its bytes: %q, %v", pause, got, err)
			}
		})
	}
}

func TestARefusalKeepsItsBytes(t *testing.T) {
	got, err := json.Marshal([]said{{Text: "a"}, {Refusal: Absent()}, {Refusal: Stays("why")}})
	if want := `[{"text":"a"},{"text":"","absent":true},{"text":"","stays":"why"}]`; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
