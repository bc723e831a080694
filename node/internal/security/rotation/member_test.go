package rotation

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"testing"

	"holon/node/core"
	"holon/node/internal/shell/datadir"
	"holon/p2p"
	"holon/testnet/golden"
)

// alone is the only member of a cluster, whose core gives the same answer to everything.
func alone(t testing.TB, says *error) (r *Rotator, restarts *int) {
	key, _ := datadir.NewKey()
	id, err := datadir.Found("n1", key, true)
	if err != nil {
		t.Fatal(err)
	}
	restarts = new(int)
	return &Rotator{cfg: Config{
		Identity: id, DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler), View: func() *core.View { return &core.View{} },
		Ask: func(context.Context, core.Op) (core.Ack, error) { return core.Ack{}, *says }, Restart: func() { *restarts++ },
	}}, restarts
}

func TestAMemberTakesOneOffer(t *testing.T) {
	says := core.ErrBehind
	r, restarts := alone(t, &says)
	newOffer := func() *offer {
		turn, err := newTurn(r, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		o, err := turn.offerFor(r.cfg.Identity.Peer(), "n1", true)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	first, broken := newOffer(), newOffer()
	broken.CAKey = first.CAKey
	try := func(what string, o *offer, taken bool, stored int) {
		a, _ := r.answer(t.Context(), question{Offer: o})
		if (a.Refused == "") != taken || *restarts != stored || datadir.HasNextKeys(r.cfg.DataDir) != (stored > 0) {
			t.Errorf("%s: %+v after %d restarts", what, a, *restarts)
		}
	}
	try("before the vouchers", first, false, 0)
	says = nil
	try("a CA that cannot sign", broken, false, 0)
	try("a good one", first, true, 1)
	try("the same again", first, true, 1)
	try("that of another rotation", newOffer(), false, 1)
}

type exchange struct {
	Question question
	Answer   answer
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "rotation.v1", Text: true,
		Make: func(*testing.T) []byte {
			o := &offer{ClusterKey: []byte("public"), Chain: []byte("chain"), CACert: []byte("cert"), CAKey: []byte("key"), Keep: []p2p.PeerID{"peer"}}
			text, _ := json.Marshal(exchange{question{o}, answer{Key: "00ff", Introduces: true, Ready: true, Refused: "why"}})
			return text
		},
		Read: func(b []byte) (string, error) {
			var e exchange
			err := json.Unmarshal(b, &e)
			o, a := e.Question.Offer, e.Answer
			return fmt.Sprintln(string(o.ClusterKey), string(o.Chain), string(o.CACert), string(o.CAKey), o.Keep, a.Key, a.Introduces, a.Ready, a.Refused), err
		},
	})
}

// FuzzQuestion: nothing is stored that does not certify this node.
func FuzzQuestion(f *testing.F) {
	f.Add([]byte(`{"offer":{"clusterKey":"AA==","chain":"gA==","keep":[""]}}`))
	r, restarts := alone(f, new(error))
	f.Fuzz(func(t *testing.T, b []byte) {
		var q question
		if json.Unmarshal(b, &q) == nil {
			if _, err := r.answer(t.Context(), q); err != nil || *restarts > 0 {
				t.Fatalf("%v after %d restarts", err, *restarts)
			}
		}
	})
}
