package traffic

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
	"holon/node/network"
)

// TestTroublesOfTheDataPath name what they are about, and are only so many.
func TestTroublesOfTheDataPath(t *testing.T) {
	c := &Carrier{problems: []network.Problem{
		{Text: "no route"}, {Ingress: true, Text: "port taken"}, {Namespace: "shop", Name: "web", Text: "port taken"},
		{Namespace: "shop", Name: "web", Ingress: true, Text: "expired"},
	}}
	want := []string{
		"Services on this node: no route", "Ingresses on this node: port taken", "Service shop/web on this node: port taken",
		"Ingress shop/web on this node: expired",
	}
	if got := c.Troubles(); !slices.Equal(got, want) {
		t.Errorf("it says %q", got)
	}
	for i := range troublesMax {
		c.problems = append(c.problems, network.Problem{Text: fmt.Sprint(i)})
	}
	got := c.Troubles()
	if last := got[len(got)-1]; len(got) != troublesMax+1 || last != "4 more problems with Services: holon events -A --types Warning" {
		t.Errorf("of %d it says %d, the last: %s", len(c.problems), len(got), last)
	}
}

type refusing struct{ updates atomic.Int64 }

func (r *refusing) Apply(context.Context, network.Update) ([]network.Problem, error) {
	r.updates.Add(1)
	return []network.Problem{{Overlay: true, Unheard: "n2", Text: "no handshake"}}, nil
}

func TestAProblemIsRecordedOnceAndTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var path refusing
		var facts atomic.Int64
		monitor := host.NewMonitor(host.MonitorConfig{})
		c := New(Config{Node: "n1", Network: &path, Peers: peers.New(peers.Config{}), Host: monitor, Record: func(core.Fact) { facts.Add(1) },
			Cache: cache.New(1, 1, nil)})
		go c.carryServices(t.Context())
		time.Sleep(3 * carryEvery)
		synctest.Wait()
		if path.updates.Load() != 3 || facts.Load() != 1 || !slices.Equal(monitor.Current().Unheard, []string{"n2"}) {
			t.Errorf("%d updates, %d Events, no tunnel to %q", path.updates.Load(), facts.Load(), monitor.Current().Unheard)
		}
	})
}

func TestOthersHearWhyANodeHasNoDataPath(t *testing.T) {
	monitor := host.NewMonitor(host.MonitorConfig{})
	New(Config{Node: "n1", Peers: peers.New(peers.Config{}), Host: monitor, Problems: []network.Problem{{Text: "the range is taken"}}}).Run(t.Context())
	if got := monitor.Current().Troubles; len(got) != 1 || got[0].Reason != "ServiceNotCarried" || got[0].Text != "the range is taken" {
		t.Errorf("its status has %+v", got)
	}
}
