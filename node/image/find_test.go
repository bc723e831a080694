package image

import (
	"strings"
	"testing"

	"holon/node/image/internal/transfer"
	"holon/runtime"
)

func TestFindTellsWhatANameStandsForOnEachNode(t *testing.T) {
	bubble(t, 3, func(t *testing.T, w *world) {
		old, fresh := w.nodes[0].images.Add("app:1", noise(1, 9)), w.nodes[2].images.Add("app:1", noise(2, 9))
		w.nodes[2].images.Use(fresh, 2)
		found, silent, err := w.nodes[0].Find(t.Context(), "app:1")
		if err != nil || len(silent) > 0 || len(found) != 2 {
			t.Fatalf("found %v, without %v: %v", found, silent, err)
		}
		if a, b := found[0], found[1]; a.Node != "n1" || a.ID != old || b.Node != "n3" || b.ID != fresh || b.Used != 2 || b.Config == nil {
			t.Errorf("found %+v", found)
		}
		// Older nodes read no more than requestMax of an offer.
		if offers := w.nodes[0].ask(t.Context(), "app:1"); len(offers) != 1 || offers[0].Config != nil {
			t.Errorf("a plain question was answered with %+v", offers)
		}
	})
}

func TestPullOnAnotherNode(t *testing.T) {
	bubble(t, 2, func(t *testing.T, w *world) {
		far := w.nodes[1].images
		old := far.Add("app:1", noise(1, 9))
		far.SetRegistry(map[string][]byte{"app:1": noise(2, 9)})
		far.Password, far.Pull = "right", 2*transfer.StallTimeout
		pull := func(auths ...runtime.Auth) error {
			return w.nodes[0].Pull(t.Context(), "n2", "app:1", auths, func(string) {})
		}
		if err := pull(); err == nil || !strings.Contains(err.Error(), "unauthorized") {
			t.Errorf("without a password: %v", err)
		}
		if err := pull(runtime.Auth{User: "u", Password: "wrong"}, runtime.Auth{User: "u", Password: "right"}); err != nil {
			t.Fatal(err)
		}
		if now, err := far.FindImage(t.Context(), "app:1"); err != nil || now.ID == old {
			t.Errorf("the name still stands for %v: %v", now, err)
		}
	})
}
