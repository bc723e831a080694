package float

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"holon/node/network"
)

var address = netip.MustParseAddr("192.0.2.240")

const lower, own, higher network.MAC = "02:00:00:00:00:01", "02:00:00:00:00:05", "02:00:00:00:00:09"

// bench is one machine with a clock, and the list of what it has done.
type bench struct {
	*testing.T
	Machine
	now, wake time.Duration
	did       []Verb
	answers   network.MAC // to each probe
}

func card(floats ...netip.Addr) Card {
	return Card{Index: 2, MAC: own, Subnets: []netip.Prefix{netip.MustParsePrefix("192.0.2.5/24")}, Floats: floats}
}

func newBench(t *testing.T, cards ...Card) *bench {
	b := &bench{T: t, now: time.Hour}
	b.SetCards(b.now, cards)
	return b
}

func holder(t *testing.T) *bench {
	b := newBench(t, card())
	b.advise(network.Float{})
	b.run(time.Minute + time.Second) // just after a renewal
	b.holds(true)
	return b
}

func (b *bench) advise(f network.Float) {
	f.Address = address
	b.Advise(b.now, []network.Float{f})
}

func (b *bench) hear(from network.MAC) { b.Hear(b.now, Packet{Card: 2, From: from, Address: address}) }

// run lets time pass, and returns what was done meanwhile.
func (b *bench) run(d time.Duration) []Verb {
	b.did = nil
	for end := b.now + d; ; b.now = b.wake {
		var actions []Action
		actions, b.wake = b.Step(b.now)
		for _, act := range actions {
			if b.did = append(b.did, act.Verb); act.Verb == Probe && b.answers != "" {
				b.hear(b.answers)
				b.wake = b.now
			}
		}
		if b.wake > end {
			b.now = end
			return b.did
		}
	}
}

func (b *bench) does(d time.Duration, want ...Verb) {
	b.Helper()
	if did := b.run(d); !slices.Equal(did, want) {
		b.Fatalf("in %v it did %v, want %v", d, did, want)
	}
}

func (b *bench) holds(want bool) {
	b.Helper()
	if have := len(b.Report().Held) > 0; have != want {
		b.Fatalf("it holds the address: %v, want %v", have, want)
	}
}

func TestAnAddressIsProbedBeforeItIsTaken(t *testing.T) {
	b := newBench(t, card())
	b.advise(network.Float{Turn: 1})
	b.does(turnDelay - 1)
	b.does(1+probes*probeEvery, Probe, Probe, Probe, Put, Announce)
}

func TestADeviceThatAnswersKeepsItsAddress(t *testing.T) {
	b := newBench(t, card())
	b.answers = higher
	b.advise(network.Float{})
	if did := b.run(time.Minute); slices.ContainsFunc(did, func(v Verb) bool { return v != Probe }) {
		t.Fatalf("it did more than ask: %v", did)
	}
	if seen := b.Report().Seen; len(seen) != 1 || seen[0].MAC != string(higher) {
		t.Fatalf("it reports %v", seen)
	}
	b.answers = ""
	b.run(time.Second)
	b.holds(true)
}

func TestAHolderDefendsOnceAndThenGivesWay(t *testing.T) {
	b := holder(t)
	b.answers = higher
	b.hear(higher)
	b.hear(higher)
	b.does(0, Announce)
	if did := b.run(time.Minute); slices.Contains(did, Announce) || !slices.Contains(did, Drop) {
		t.Fatalf("against a device that stays it did %v", did)
	}
	b.holds(false)
}

func TestOfTwoHoldersTheLowerCardStays(t *testing.T) {
	b := holder(t)
	b.hear(higher)
	b.run(time.Minute)
	b.holds(true)
	b.hear(lower)
	b.does(0, Drop)
}

func TestTheHostsOtherCardIsNoRival(t *testing.T) {
	b := holder(t)
	b.SetCards(b.now, []Card{card(address), {Index: 3, MAC: lower, Subnets: []netip.Prefix{netip.MustParsePrefix("192.0.2.6/24")}}})
	b.hear(lower)
	b.does(0)
	b.holds(true)
}

// It may be a second card, a bridge, a macvlan or the port of a bond.
func TestAnInterfaceWithoutAnAddressIsNoRival(t *testing.T) {
	for _, second := range []network.MAC{lower, higher} {
		b := holder(t)
		b.SetOwn([]network.MAC{own, second})
		b.answers = second
		if did := b.run(time.Minute); slices.Contains(did, Drop) || slices.Contains(did, Announce) {
			t.Fatalf("against %s it did %v", second, did)
		}
		if r := b.Report(); len(r.Links) != 2 || r.Links[1].MAC != string(second) || len(r.Seen) > 0 {
			t.Fatalf("other nodes are not told whose card that is: %+v", r)
		}
		b.SetOwn([]network.MAC{own}) // it has gone to a container
		b.run(time.Minute)
		if b.holds(false); len(b.Report().Links) != 1 {
			t.Fatalf("it still reports %+v", b.Report().Links)
		}
	}
}

func TestAnAddressOnTheCardIsAdopted(t *testing.T) {
	b := newBench(t, card(address))
	b.advise(network.Float{Turn: 2, Vouched: true})
	b.does(0, Put, Announce)
}

func TestAClearedCardGetsItsAddressBack(t *testing.T) {
	b := holder(t)
	b.SetCards(b.now, []Card{card()})
	b.does(0, Put, Probe)
}

func TestNoAddressIsHeldWithoutALinkOrAsTheHostsOwn(t *testing.T) {
	unplugged, leased := card(address), card(address)
	unplugged.Down, leased.Subnets = true, []netip.Prefix{netip.PrefixFrom(address, 24)}
	for _, c := range []Card{unplugged, leased} {
		b := holder(t)
		b.SetCards(b.now, []Card{c})
		b.does(time.Minute, Drop)
	}
}

func TestAHandoverWaitsForAnswersAndThenForTheSuccessor(t *testing.T) {
	b := holder(t)
	b.advise(network.Float{Leave: true})
	b.does(2*countEvery, Count, Count)
	if len(b.Paused()) != 1 || len(b.Report().Leaving) != 0 {
		t.Fatalf("while clients wait for answers: paused %v, report %+v", b.Paused(), b.Report())
	}
	b.Quiet(b.now, address)
	if b.does(time.Second); len(b.Report().Leaving) != 1 {
		t.Fatalf("it does not offer the address: %+v", b.Report())
	}
	b.hear(higher)
	if b.does(lingerFor, Drop); len(b.Paused()) != 0 {
		t.Fatal("it still drops connections")
	}
}

// A daemon that dies leaves its last advice behind.
func TestStaleAdviceDoesLittleHarm(t *testing.T) {
	b := holder(t)
	b.advise(network.Float{Leave: true})
	paused := 0
	for range time.Hour / time.Second {
		b.run(time.Second)
		b.holds(true)
		paused += len(b.Paused())
	}
	if paused > 60 {
		t.Errorf("without a successor, new connections waited for %d s of an hour", paused)
	}

	b = newBench(t, card())
	b.answers = lower
	b.advise(network.Float{From: []network.MAC{lower}})
	b.does(0, Put, Announce)
	b.run(time.Minute) // the other one has not left after all
	b.holds(false)
}
