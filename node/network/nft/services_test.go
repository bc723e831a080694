package nft

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holon/node/network"
	"holon/node/network/networktest"
)

func TestSuite(t *testing.T) {
	networktest.Run(t, func(t *testing.T) network.Network { return newBothPaths(t) })
}

func TestWhatTheKernelGets(t *testing.T) {
	type service = network.Service
	for name, c := range map[string]struct {
		change func(*service)
		pods   int
	}{
		"pods in reach":           {func(*service) {}, 2},
		"one is far":              {func(s *service) { s.Endpoints[1].Far = true }, 0},
		"a far one is not ready":  {func(s *service) { s.Endpoints[1].Far, s.Endpoints[1].Ready = true, false }, 1},
		"a far one is second":     {func(s *service) { s.Endpoints[1].Far, s.Prefer = true, network.SameNode }, 1},
		"a far one is ruled out":  {func(s *service) { s.Endpoints[1].Far, s.InternalLocal = true, true }, 1},
		"one lacks the port":      {func(s *service) { s.Endpoints[1].Ports = []int32{0} }, 1},
		"one is not a pod":        {func(s *service) { s.Endpoints[1].Pod = "" }, 0},
		"one has IPv6":            {func(s *service) { s.Endpoints[1].Address = netip.MustParseAddr("fd00::1") }, 0},
		"only one is on loopback": {func(s *service) { s.Endpoints[1].Address = netip.MustParseAddr("127.0.0.2") }, 0},
		"too many":                {func(s *service) { s.Endpoints = podsAt(backendsMax + 1) }, 0},
		"affinity":                {func(s *service) { s.Affinity = 1 }, 0},
		"UDP":                     {func(s *service) { s.Ports[0].Protocol = "UDP" }, 0},
		"headless":                {func(s *service) { s.Address = netip.Addr{} }, 0},
	} {
		s := webService(podsAt(2)...)
		s.Endpoints[0].Near = network.SameNode
		c.change(&s)
		p := planFor(labPlace, network.Services{{}: &s}, everywhere, notFar)
		if pods := p[addrPortOf(netip.MustParseAddr(labService), 80)].pods; len(pods) != c.pods {
			t.Errorf("%s: %d pods, want %d", name, len(pods), c.pods)
		}
	}
	s := webService(podsAt(2)...)
	if p := planFor(labPlace, network.Services{{"a"}: &s, {"b"}: &s}, everywhere, notFar); p.translated() != 0 {
		t.Errorf("two Services with one address: %v", p)
	}
}

func podsAt(count int) (pods []network.Endpoint) {
	for i := range count {
		pods = append(pods, network.Endpoint{Pod: "p", Address: netip.AddrFrom4([4]byte{10, 88, 1, byte(i)}), Ready: true, Ports: []int32{80}})
	}
	return pods
}

func TestWhichPathAClientTakes(t *testing.T) {
	for filter, neighbour := range map[string]string{"0": labGateway, "1": "10.88.0.3"} {
		t.Run("bridge-nf-call-iptables="+filter, func(t *testing.T) {
			filterBridges(t, filter)
			l := newLab(t)
			server, client := l.pod(), l.pod()
			l.tell(webService(server.Endpoint))
			l.expect(onHost, "kernel", labGateway)
			l.expect(client.inside, "kernel", neighbour)
			l.expect(server.inside, "proxy", labGateway)

			l.tell(webService(l.process()))
			l.expect(onHost, "kernel", labService)
			l.expect(client.inside, "proxy", "127.0.0.1")
		})
	}
}

func TestAFailedTryGoesToTheProxy(t *testing.T) {
	for name, breaks := range map[string]func(*testing.T, labPod){
		"the pod refuses":   func(_ *testing.T, p labPod) { _ = p.listener.Close() },
		"the pod is silent": func(t *testing.T, p labPod) { shell(t, "ip link set "+p.Pod+" nomaster") },
		"the pod is unreachable": func(t *testing.T, p labPod) {
			p.inside(func() {
				shell(t, "nft 'add table t; add chain t c { type filter hook input priority 0; }; add rule t c reject'")
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t)
			first, second, client := l.pod(), l.pod(), l.pod()
			first.Near = network.SameNode
			s := webService(first.Endpoint, second.Endpoint)
			s.Prefer = network.SameNode
			l.tell(s)
			breaks(t, first)
			for _, from := range []func(func()){onHost, client.inside} {
				if c, _ := l.dial(from, labService+":80"); repeats(t, c) == 0 {
					t.Error("the kernel has not had the first try")
				}
				l.expect(from, "proxy", labGateway)
			}
		})
	}
}

// The proxy would accept the second try, and a script that waits for the port to open would go on too early.
func TestTheOnlyPodRefusesForItself(t *testing.T) {
	l := newLab(t)
	server, client := l.pod(), l.pod()
	l.tell(webService(server.Endpoint))
	_ = server.listener.Close()
	for _, from := range []func(func()){onHost, client.inside, onHost, client.inside} {
		from(func() {
			if c, err := net.DialTimeout("tcp", labService+":80", labPatience); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a client gets %v, %v", c, err)
			}
		})
	}
}

// A busy client uses a port again at once, and that is no second try.
func TestAnAnsweredTryIsForgotten(t *testing.T) {
	l := newLab(t)
	server, client := l.pod(), l.pod()
	l.tell(webService(server.Endpoint))
	l.dial(onHost, labService+":80")
	l.dial(client.inside, labService+":80")
	if tried, err := l.fast.table.conn.GetSetElements(l.fast.table.tried); err != nil || len(tried) > 0 {
		t.Error(tried, err)
	}
}

func TestAnOpenConnectionHearsOfItsReset(t *testing.T) {
	l := newLab(t)
	l.tell(webService(l.pod().Endpoint))
	c := l.expect(onHost, "kernel", labGateway)
	_ = c.(*net.TCPConn).CloseWrite()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Error(err)
	}
	l.expect(onHost, "kernel", labGateway)
}

func TestOthersChangeTheRuleset(t *testing.T) {
	l := newLab(t)
	server, client := l.pod(), l.pod()
	l.tell(webService(server.Endpoint))
	shell(t, "nft flush ruleset")
	open := l.expect(onHost, "proxy", labGateway)
	l.tell()
	l.echoes(open) // translated in midstream, it would be refused and cause a detour
	l.expect(onHost, "kernel", labGateway)

	shell(t, "nft flush ruleset")
	l.tell(webService(server.Endpoint, server.Endpoint))
	l.expect(onHost, "kernel", labGateway)

	shell(t, "nft 'add table inet wall; add chain inet wall pass { type filter hook forward priority 0; policy drop; }'")
	l.tell()
	l.expect(client.inside, "proxy", labGateway)
	if path := l.fast.Path(); !strings.Contains(path, "chain pass of table wall") {
		t.Error(path)
	}
	shell(t, "nft add chain inet wall NETAVARK_FORWARD")
	l.tell()
	l.expect(onHost, "kernel", labGateway)
}

// Operators save their firewall with nft. If it could not read this table again, it would load nothing at all.
func TestASavedRulesetLoads(t *testing.T) {
	l := newLab(t)
	l.tell(webService(podsAt(20)...))
	saved := shell(t, "nft list ruleset")
	l.tell(webService(l.process()))
	shell(t, "nft flush ruleset; nft -f - <<'END'\n"+saved+"END")
	l.tell()
	l.expect(onHost, "kernel", labService)
}

func TestTakeOver(t *testing.T) {
	l := newLab(t)
	s := webService(l.pod().Endpoint)
	l.tell(s)
	open := l.expect(onHost, "kernel", labGateway)

	old := l.fast
	l.fast = Services{Reaches: notFar}
	l.tell(s)
	old.HandOver()
	l.expect(onHost, "kernel", labGateway)
	l.echoes(open)

	l.fast.HandOver() // to a version that does not know the table
	l.expect(onHost, "proxy", labGateway)
	l.echoes(open)

	next, place := Services{Reaches: notFar}, labPlace
	place.ProxyOnly = true
	next.Apply(&network.Update{Place: place, Services: []network.Service{s}})
	if left := shell(t, "nft list tables"); left != "" || !strings.Contains(next.Path(), "--service-path") {
		t.Errorf("%s: %s", next.Path(), left)
	}
}

func manyServices(count, pods int) *network.Update {
	u := &network.Update{Place: labPlace, Whole: true}
	for i := range count {
		s := webService(podsAt(pods)...)
		s.Name, s.Address = fmt.Sprint("web-", i), netip.AddrFrom4([4]byte{10, 96, byte(1 + i>>8), byte(i)})
		u.Services = append(u.Services, s)
	}
	return u
}

func TestLargeChangesFit(t *testing.T) {
	fast := &newBothPaths(t).fast
	fast.Apply(manyServices(0, 0))
	table := fast.table
	for _, size := range [][2]int{{1000, 10}, {20, backendsMax}, {20, backendsMax - 1}, {0, 0}} {
		if fast.Apply(manyServices(size[0], size[1])); fast.table != table {
			t.Fatal(size, table.broken)
		}
		if got := table.plan.translated(); got != size[0] {
			t.Errorf("%v: %d ports", size, got)
		}
	}
	if left := shell(t, "nft list ruleset"); strings.Contains(left, "elements") {
		t.Error(left)
	}
}

// Services move, collide and go. Change by change, the kernel has what a look at all of them would give it.
func TestChangesAddUp(t *testing.T) {
	fast, dice := &newBothPaths(t).fast, rand.New(rand.NewPCG(1, 1))
	fast.Apply(manyServices(0, 0))
	table := fast.table
	for step := range 200 {
		s := webService(podsAt(dice.IntN(4))...)
		s.Name, s.Address, s.Gone = fmt.Sprint(dice.IntN(4)), netip.AddrFrom4([4]byte{10, 96, 1, byte(dice.IntN(4))}), dice.IntN(5) == 0
		fast.Apply(&network.Update{Place: labPlace, Services: []network.Service{s}})
		want := planFor(labPlace, fast.known, everywhere, notFar)
		ports, err := table.conn.GetSetElements(table.services)
		if err != nil || len(ports) != want.translated() || !maps.EqualFunc(table.plan, want, choice.equal) {
			t.Fatalf("step %d: %d ports by %v, want %v: %v", step, len(ports), table.plan, want, errors.Join(err, table.broken))
		}
	}
}

// BenchmarkChange is the change of one Service among 1,000.
func BenchmarkChange(b *testing.B) {
	fast := &newBothPaths(b).fast
	fast.Apply(manyServices(1000, 10))
	u := manyServices(1, 10)
	u.Whole = false
	for b.Loop() {
		slices.Reverse(u.Services[0].Endpoints)
		if fast.Apply(u); fast.failure != nil {
			b.Fatal(fast.failure)
		}
	}
}
