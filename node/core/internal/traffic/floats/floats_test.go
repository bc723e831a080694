package floats

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/show"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/traffic/services"
	"holon/node/network"
)

var (
	pool    = state.MakeKey(state.AddressPools, "", "lan")
	address = netip.MustParseAddr("192.0.2.240")
)

// cluster is n0's view of three nodes on one LAN, with one floating address.
type cluster struct {
	*parttest.Node
	t  *testing.T
	ad *Adviser
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{Node: parttest.New(t, 3), t: t}
	collector, st := gc.New(c.Env, c.Roster, c.Catalog), storage.New(c.Env, c.Roster, c.Catalog, nil)
	pl := plan.New(c.Cluster, collector, st, plan.Config{LostAfter: time.Hour})
	pr := show.New(c.Cluster, collector, st, pl)
	sv := services.New(c.Cluster, pl, pr, services.Config{ServiceRange: state.ServiceRange})
	c.ad = New(c.Cluster, pl, sv, pr.Board())
	c.Readers[state.AddressPools], c.Parts = sv.ReadPool, []parttest.Part{st, pl, pr, sv, c.ad}
	c.Apply(pool, "spec: {addresses: ["+address.String()+"]}")
	for _, name := range []string{"n0", "n1", "n2"} {
		c.reports(name, state.Floating{})
	}
	c.Settle(time.Minute)
	return c
}

func macOf(name string) string { return "02:00:00:00:00:0" + name[1:] }

func (c *cluster) reports(name string, f state.Floating) {
	f.Links = []state.Link{{Subnet: netip.MustParsePrefix("192.0.2.1" + name[1:] + "/24"), MAC: macOf(name)}}
	c.Say(name, state.NodeStatus{Floating: f})
}

func (c *cluster) holds(name string) { c.reports(name, state.Floating{Held: []netip.Addr{address}}) }

func (c *cluster) cordon(name string) {
	c.Apply(state.MakeKey(state.Nodes, "", name), "spec: {unschedulable: true}")
}

func (c *cluster) advice() network.Float {
	c.Settle(0)
	return c.ad.told.Addresses[0]
}

func (c *cluster) says(words string) {
	c.t.Helper()
	c.Settle(0)
	if _, why := c.ad.explain(c.ad.survey()[address]); !strings.Contains(why, words) {
		c.t.Errorf("it says %q, want %q", why, words)
	}
}

func TestASuspicionIsEnoughToAskTheLAN(t *testing.T) {
	c := newCluster(t)
	if c.holds("n1"); !c.advice().Vouched {
		t.Fatal("a holder in reach is not vouched for")
	}
	if c.Suspects("n1"); c.advice().Vouched {
		t.Fatal("a suspect is vouched for")
	}
	c.Loses("n1")
	c.reports("n0", state.Floating{Seen: []state.Sighting{{Address: address, MAC: macOf("n1")}}})
	c.says("n1 is out of reach, but still answers")
}

func TestAHolderLeavesOnlyForABetterNode(t *testing.T) {
	c := newCluster(t)
	if c.holds("n0"); c.advice().Leave {
		t.Fatal("it leaves without a reason")
	}
	if c.cordon("n0"); !c.advice().Leave {
		t.Fatal("it stays though it is cordoned")
	}
	c.cordon("n1")
	if c.Loses("n2"); c.advice().Leave {
		t.Fatal("it leaves though the only other node is cordoned, too")
	}
}

func TestTheSuccessorIgnoresTheCardsOfWhoLeaves(t *testing.T) {
	c := newCluster(t)
	c.cordon("n2")
	c.reports("n1", state.Floating{Held: []netip.Addr{address}, Leaving: []netip.Addr{address}})
	if f := c.advice(); f.Turn != 0 || f.Vouched || !slices.Equal(f.From, []network.MAC{network.MAC(macOf("n1"))}) {
		t.Errorf("the advice is %+v", f)
	}
}

func TestTheLinePrefersPodsAndFollowsLocalOnes(t *testing.T) {
	var nodes []*node
	for i := range 3 {
		link := state.Link{Subnet: netip.MustParsePrefix(fmt.Sprintf("192.0.2.%d/24", i+1))}
		nodes = append(nodes, &node{name: fmt.Sprint("n", i), says: &state.Floating{Links: []state.Link{link}}})
	}
	nodes[0].says.Held = []netip.Addr{address}
	for _, podOn := range []string{"n1", "n2"} {
		for _, local := range []bool{false, true} {
			s := standing{address: address, services: []*network.Service{{ExternalLocal: local, Endpoints: []network.Endpoint{{Node: podOn, Ready: true}}}}}
			if s.lineUp(nodes); s.adviceFor(podOn).Turn != 0 || s.adviceFor("n0").Leave != local {
				t.Errorf("a pod on %s, Local %v: its node gets %+v, and the holder %+v", podOn, local, s.adviceFor(podOn), s.adviceFor("n0"))
			}
		}
	}
}

func TestAnotherDeviceIsNamedOnce(t *testing.T) {
	c := newCluster(t)
	c.cordon("n1")
	c.cordon("n2")
	for range 2 {
		c.reports("n0", state.Floating{Seen: []state.Sighting{{Address: address, MAC: "aa:bb:cc:00:00:01"}}})
		c.reports("n1", state.Floating{})
		c.says("another device (aa:bb:cc:00:00:01) has it")
	}
	if n := c.Facts("AddressInUse"); n != 1 {
		t.Errorf("%d warnings", n)
	}
}

func TestAddressesThatNoNodeCanHoldAreRefused(t *testing.T) {
	c := newCluster(t)
	other := state.MakeKey(state.AddressPools, "", "other")
	for entry, want := range map[string]string{
		"192.0.2.241":    "",
		"198.51.100.1":   "is in no node's subnet; choose a free address in 192.0.2.0/24",
		"192.0.2.11":     "is the own address of n1",
		"192.0.2.252/30": "192.0.2.255 stands for the whole network",
		"192.0.2.240":    "is in the pool lan already",
	} {
		registers, _ := state.Builtin().Of(other).Flatten(map[string]any{"spec": map[string]any{"addresses": []any{entry}}})
		if err := c.ad.Check(other, registers); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", entry, err, want)
		}
	}
}

func TestAuditFindsStaleAdvice(t *testing.T) {
	c := newCluster(t)
	parttest.Plant(t, c.ad.Audit, "the advice on floating addresses", func() { c.Unnoted(func() { c.holds("n1") }) })
}

func TestAHolderWithAFullDiskKeepsTheAddressOfItsOwnPods(t *testing.T) {
	c := newCluster(t)
	says := c.Roster.Statuses.Of("n1").Floating
	says.Held = []netip.Addr{address}
	c.Say("n1", state.NodeStatus{Floating: says, Conditions: []state.Condition{{Type: "Ready", Reason: state.DiskFailure}}})
	for podOn, taken := range map[string]bool{"n0": true, "n1": false} {
		s := standing{address: address, services: []*network.Service{{ExternalLocal: true, Endpoints: []network.Endpoint{{Node: podOn, Ready: true}}}}}
		s.lineUp(c.ad.nodes())
		var advice network.Float
		c.ad.failures.addTo(&advice, &s, "n0")
		if slices.Contains(advice.Failed, network.MAC(macOf("n1"))) != taken || s.adviceFor("n1").Leave != taken {
			t.Errorf("with the pod on %s, the advice is %+v", podOn, advice)
		}
	}
}
