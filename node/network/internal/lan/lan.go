// Package lan runs a float.Machine on this host's network cards: it sends and hears ARP and neighbour discovery, and
// adds and removes the addresses.
package lan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/network"
	"holon/node/network/float"
)

const (
	heardMax  = 1024                   // packets that wait for the machine; further ones are lost, as on any wire
	lookPause = 100 * time.Millisecond // between two looks at the cards
)

// wire is the host's way to its LANs.
type wire interface {
	// cards lists them as they are now.
	cards() ([]float.Card, error)
	// macs lists those of all interfaces, which may answer for the host.
	macs() ([]network.MAC, error)
	// watch calls changed when they may be different, until ctx ends.
	watch(ctx context.Context, changed func())
	// tune listens on those cards that could hold one of the addresses, and on no others.
	tune(cards []float.Card, floats []network.Float)
	do(float.Action) error
	close()
}

// Config is what a Holder needs.
type Config struct {
	// Shared is this node's loopback address if it shares its host with other nodes, as in a testnet.
	Shared netip.Addr
	// Pause has the host drop requests for new connections to these addresses, and to no others.
	Pause func([]netip.Addr) error
	// Changed is called with each new report. It must not wait.
	Changed func(state.Floating)
	// Unattended reports whether the daemon has fallen silent; nil: it never does.
	Unattended func() bool
}

// Holder holds floating addresses. Call Run once.
type Holder struct {
	cfg   Config
	wire  wire
	heard chan float.Packet
	news  chan struct{} // of advice
	stale chan struct{} // the cards have changed

	mu       sync.Mutex
	advice   *network.Floats
	failures map[netip.Addr]error // the zero address: of the cards, or of pausing

	// Run's own.
	machine float.Machine
	cards   []float.Card
	paused  []netip.Addr
	report  state.Floating
}

// New makes a Holder without addresses.
func New(cfg Config) *Holder {
	h := &Holder{
		cfg: cfg, failures: map[netip.Addr]error{},
		heard: make(chan float.Packet, heardMax), news: make(chan struct{}, 1), stale: make(chan struct{}, 1),
	}
	hear := func(p float.Packet) {
		select {
		case h.heard <- p:
		default:
		}
	}
	if h.wire = newEthernet(hear); cfg.Shared.IsValid() {
		h.wire = newLoopback(cfg.Shared, hear)
	}
	return h
}

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Advise replaces the addresses, and the advice about them.
func (h *Holder) Advise(floats *network.Floats) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advice = floats
	poke(h.news)
}

// Advice is what Advise was given last; nil: nothing yet.
func (h *Holder) Advice() *network.Floats {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.advice
}

func (h *Holder) floats() []network.Float {
	if advice := h.Advice(); advice != nil {
		return advice.Addresses
	}
	return nil
}

// Problems says what could not be done.
func (h *Holder) Problems() (texts []string) {
	floats := h.floats()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range slices.SortedFunc(maps.Keys(h.failures), netip.Addr.Compare) {
		if !a.IsValid() && len(floats) > 0 {
			texts = append(texts, h.failures[a].Error())
		} else if slices.ContainsFunc(floats, func(f network.Float) bool { return f.Address == a }) {
			texts = append(texts, fmt.Sprintf("it cannot hold %s, and leaves that to other nodes: %v", a, h.failures[a]))
		}
	}
	return texts
}

func (h *Holder) note(a netip.Addr, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failures[a] = err; err == nil {
		delete(h.failures, a)
	}
}

// Run holds addresses until ctx ends. It leaves them on the cards for the next process, unless Release follows.
func (h *Holder) Run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { h.wire.watch(ctx, func() { poke(h.stale) }) })
	defer h.wire.close()
	defer h.pause(nil)
	began := time.Now()
	now := func() time.Duration { return time.Hour + time.Since(began) }
	h.paused = []netip.Addr{{}} // whatever a former process has left
	h.look(now())
	timer, lookAt := time.NewTimer(0), float.Never
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case p := <-h.heard:
			h.machine.Unattended = h.cfg.Unattended != nil && h.cfg.Unattended()
			if !h.machine.Hear(now(), p) {
				continue
			}
		case <-h.news:
			floats := h.floats()
			h.wire.tune(h.cards, floats)
			h.machine.Advise(now(), floats)
		case <-h.stale:
			lookAt = min(lookAt, now()+lookPause)
		case <-timer.C:
		}
		if now() >= lookAt {
			lookAt = float.Never
			h.look(now())
		}
		timer.Reset(min(h.step(now()), lookAt) - now())
	}
}

func (h *Holder) look(now time.Duration) {
	cards, err := h.wire.cards()
	macs, unlisted := h.wire.macs()
	err = cmp.Or(err, unlisted)
	if h.note(netip.Addr{}, err); err != nil {
		poke(h.stale) // most likely they changed while they were listed
		return
	}
	h.cards = cards
	h.wire.tune(cards, h.floats())
	h.machine.SetOwn(macs)
	h.machine.SetCards(now, cards)
}

// step carries out what the machine wants, and returns when it wants more.
func (h *Holder) step(now time.Duration) time.Duration {
	actions, wake := h.machine.Step(now)
	busy, failed := sync.OnceValue(busyAddresses), map[netip.Addr]bool{}
	for _, act := range actions {
		if failed[act.Address] {
			continue // an address that is not on the card must not be announced
		}
		if act.Verb == float.Count {
			if !busy()[act.Address] {
				h.machine.Quiet(now, act.Address)
				wake = now
			}
			continue
		}
		if err := h.wire.do(act); act.Verb == float.Probe || act.Verb == float.Put {
			if h.note(act.Address, err); err != nil {
				h.machine.Failed(now, act.Address)
				wake, failed[act.Address] = now, true
			}
		}
	}
	h.pause(h.machine.Paused())
	if report := h.machine.Report(); !report.Equal(&h.report) {
		h.report = report
		h.cfg.Changed(report)
	}
	return wake
}

func (h *Holder) pause(moving []netip.Addr) {
	if !slices.Equal(moving, h.paused) {
		h.paused = moving
		h.note(netip.Addr{}, h.cfg.Pause(moving))
	}
}

// Release gives up all addresses, after Run has returned.
func (h *Holder) Release() {
	h.machine.Advise(0, nil)
	h.step(0)
}
