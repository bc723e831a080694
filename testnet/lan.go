package testnet

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	contract "holon/node/network"
	"holon/node/network/float"
)

// lanFeature: nodes hold floating addresses on a LAN, which fails apart from the mesh.
var lanFeature = feature{
	name: "lan",
	tune: func(h *history) {
		h.LAN = true
		h.slowTo(500 * time.Millisecond)
		h.calmFor(time.Minute)
	},
	rises: []string{"AddressesTaken", "Handovers"},
	join: func(w *World) role {
		return role{operate: w.lan.operate, often: 3, calm: w.lan.calm, judge: w.lan.judge}
	},
}

// lan is the switches between the hosts, and the part of each network process that holds floating addresses.
// It fails apart from the mesh: a partition may leave it whole, and one that is cut may leave the mesh whole.
// All links have the same subnet. Its methods do nothing in a world without one.
type lan struct {
	part
	hosts   map[*Node]*lanHost
	link    []int              // by the nodes' places
	follows bool               // partitions of the mesh cut it too
	devices map[netip.Addr]int // the addresses that other devices have, and their links
	moves   int
}

// lanHost is one machine since its power came on.
type lanHost struct {
	lan      *lan
	node     *Node
	machine  float.Machine
	on       map[netip.Addr]time.Duration // the addresses on its card, and when they lapse
	down     bool                         // its cable is out
	wakeAt   time.Duration
	attended time.Duration // when it was last seen to have a daemon
	report   state.Floating
	reported int // the boot of the daemon that has heard the report
}

// The pool of the LAN.
var (
	lanPool   = state.MakeKey(state.AddressPools, "", "lan")
	lanFloats = []string{"10.9.0.200", "10.9.0.201", "10.9.0.202"}
)

const (
	lanCard   = 1
	deviceMAC = contract.MAC("02:00:00:00:00:25") // between those of the nodes
)

func newLAN(p part) *lan {
	return &lan{part: p, hosts: map[*Node]*lanHost{}, link: make([]int, p.w.cfg.Nodes), devices: map[netip.Addr]int{}}
}

// host is that of a node whose daemon runs, and so has started a network process.
func (l *lan) host(n *Node) *lanHost {
	if l.hosts[n] == nil {
		h := &lanHost{lan: l, node: n, on: map[netip.Addr]time.Duration{}}
		h.machine.Stubborn, l.hosts[n] = l.w.cfg.Bug == KeepAddress, h
		h.plug(false)
	}
	return l.hosts[n]
}

// advise hands a network process its part of a Ready.
func (l *lan) advise(n *Node, u *contract.Update) {
	if l == nil {
		return
	}
	h := l.host(n)
	if u != nil && u.Floats != nil {
		h.machine.Advise(l.w.now, u.Floats.Addresses)
		h.step()
	}
	if h.reported != n.boot {
		h.tell()
	}
}

// powerOff ends a network process, and clears its card.
func (l *lan) powerOff(n *Node) {
	if l != nil {
		delete(l.hosts, n)
	}
}

// each lists the hosts that have power, in the order of the world.
func (l *lan) each() (hosts []*lanHost) {
	for _, n := range l.w.machines() {
		if h := l.hosts[n]; h != nil {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

func (h *lanHost) mac() contract.MAC {
	return contract.MAC(fmt.Sprintf("02:00:00:00:00:%02x", 16*(1+h.node.serial%15)))
}

func (h *lanHost) has(a netip.Addr) bool { return h.on[a] > h.lan.w.now }

func (h *lanHost) plug(down bool) {
	h.down = down
	card := float.Card{Index: lanCard, MAC: h.mac(), Down: down, Subnets: []netip.Prefix{
		netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 9, 0, byte(1 + h.node.index)}), 24),
	}}
	card.Floats = slices.DeleteFunc(slices.SortedFunc(maps.Keys(h.on), netip.Addr.Compare), func(a netip.Addr) bool { return !h.has(a) })
	h.machine.SetCards(h.lan.w.now, []float.Card{card})
	h.step()
}

// step is the shell of the machine.
func (h *lanHost) step() {
	w := h.lan.w
	actions, wake := h.machine.Step(w.now)
	for _, act := range actions {
		switch a := act.Address; act.Verb {
		case float.Put:
			if !h.has(a) {
				w.did("%s takes %s", h.node.name, a)
				h.lan.moves++
				w.Counts.AddressesTaken++
			}
			h.on[a] = w.now + float.Lifetime
		case float.Drop:
			w.did("%s drops %s", h.node.name, a)
			delete(h.on, a)
		case float.Count:
			if h.lan.rng.IntN(2) == 0 {
				h.machine.Quiet(w.now, a)
				w.Counts.Handovers++
				wake = w.now
			}
		default:
			h.broadcast(float.Packet{Card: lanCard, From: h.mac(), Address: a, Probe: act.Verb == float.Probe})
		}
	}
	if report := h.machine.Report(); !report.Equal(&h.report) {
		h.report = report
		h.tell()
	}
	if wake != float.Never && (h.wakeAt <= w.now || wake < h.wakeAt) {
		h.wakeAt = wake
		h.after(wake-w.now, func() {
			if h.wakeAt == wake {
				h.step()
			}
		})
	}
}

// after does something later, unless the power has gone by then.
func (h *lanHost) after(d time.Duration, do func()) {
	h.lan.w.after(d, func() {
		if h.lan.hosts[h.node] == h {
			do()
		}
	})
}

func (h *lanHost) tell() {
	n, boot := h.node, h.node.boot
	h.reported = boot
	h.after(time.Millisecond, func() { n.guarded(boot, func() { n.step(core.Floated{Report: h.report}) }) })
}

// broadcast sends a packet to the link. Kernels answer probes, whatever the processes above them do.
func (h *lanHost) broadcast(p float.Packet) {
	l := h.lan
	answer := float.Packet{Card: lanCard, From: deviceMAC, Address: p.Address}
	if link, there := l.devices[p.Address]; there && p.Probe && !h.down && link == l.link[h.node.index] {
		h.receive(answer, func() {})
	}
	for _, other := range l.each() {
		if other == h || !l.joins(h, other) {
			continue
		}
		other.receive(p, func() {
			if p.Probe && other.has(p.Address) && l.joins(other, h) {
				h.receive(float.Packet{Card: lanCard, From: other.mac(), Address: p.Address}, func() {})
			}
		})
	}
}

func (h *lanHost) receive(p float.Packet, kernel func()) {
	w := h.lan.w
	if h.lan.rng.Float64() < w.cfg.Loss {
		return
	}
	h.after(time.Duration(h.lan.rng.Int64N(int64(time.Millisecond))), func() {
		if n := h.node; n.up && !n.paused {
			h.attended = w.now
		}
		h.machine.Unattended = w.now > h.attended+float.UnattendedAfter
		if kernel(); h.machine.Hear(w.now, p) {
			h.step()
		}
	})
}

func (l *lan) joins(from, to *lanHost) bool {
	return !from.down && !to.down && l.link[from.node.index] == l.link[to.node.index] && (!l.follows || l.w.net.open(from.node, to.node))
}

// operate changes the pool or the cabling.
func (l *lan) operate(n *Node) {
	w := l.w
	switch k := l.rng.IntN(10); {
	case k < 2 || n.seen[lanPool].Live() == nil:
		l.fill(n, lanFloats[:1+l.rng.IntN(len(lanFloats))])
	case k < 4:
		l.follows = !l.follows
		w.did("partitions cut the LAN: %v", l.follows)
	case k < 6:
		links := 1 + l.rng.IntN(2)
		for i := range l.link {
			l.link[i] = l.rng.IntN(links)
		}
		w.did("the links are %v", l.link)
	case k < 9:
		h := l.host(n)
		w.did("the cable of %s is out: %v", n.name, !h.down)
		h.plug(!h.down)
	default:
		a := netip.MustParseAddr(lanFloats[len(lanFloats)-1])
		if _, there := l.devices[a]; there {
			delete(l.devices, a)
		} else {
			l.devices[a] = 0
		}
		w.did("other devices have %v", l.devices)
	}
}

func (l *lan) fill(n *Node, floats []string) {
	var entries []any
	for _, text := range floats {
		entries = append(entries, text)
	}
	n.put(lanPool, map[string]any{"spec": map[string]any{"addresses": entries}})
}

// calm plugs all cables in. The links stay as they are, and so do other devices.
func (l *lan) calm() {
	for _, h := range l.each() {
		h.plug(false)
	}
}

// judge checks, once all is calm, that each address has exactly one holder on each link, unless another device has it there,
// that all nodes show a holder, and that it stays put.
func (l *lan) judge() {
	w := l.w
	for _, a := range l.floats() {
		holders := map[int][]string{}
		for _, h := range l.each() {
			link := l.link[h.node.index]
			names := holders[link]
			if h.has(a) {
				names = append(names, h.node.name)
			}
			holders[link] = names // also if there are none
		}
		for _, link := range slices.Sorted(maps.Keys(holders)) {
			want := 1
			if at, there := l.devices[a]; there && at == link {
				want = 0
			}
			if len(holders[link]) != want {
				w.violate("eventually: the holders of %s on link %d are %v, want %d", a, link, holders[link], want)
			}
		}
		l.judgeShown(a, slices.Concat(slices.Collect(maps.Values(holders))...))
	}
	before := l.moves
	if w.Run(2 * float.Lifetime); l.moves != before {
		w.violate("eventually: floating addresses have moved %d times in a calm cluster", l.moves-before)
	}
}

// floats are the addresses of all pools.
func (l *lan) floats() (all []netip.Addr) {
	seen := l.w.nodes[0].seen
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		if key.Resource() != state.AddressPools {
			continue
		}
		if pool, _ := state.DecodePool(key, seen[key]); pool != nil {
			all = append(all, pool.Addresses...)
		}
	}
	return all
}

func (l *lan) judgeShown(a netip.Addr, holders []string) {
	for _, n := range l.w.nodes {
		var pool state.AddressPool
		_ = state.Convert(n.shown[lanPool], &pool)
		for _, shown := range pool.Status.Addresses {
			if shown.Address == a.String() && !slices.Contains(holders, shown.Node) && (shown.Node != "" || len(holders) > 0) {
				l.w.violate("eventually: %s shows %q as the holder of %s, which %v hold", n.name, shown.Node, a, holders)
			}
		}
	}
}
