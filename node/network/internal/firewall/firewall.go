// Package firewall keeps pods working beside the firewall of their host, which belongs to its owner.
//
// It adds the rules that pods need where iptables would refuse them by default, and keeps a copy of Podman's address
// translation that survives a reload. Whether that was enough it finds out by sending probes through the real
// firewall. For what is still blocked it words the commands that the owner can run.
//
// Probes work with any firewall and on a single node. Recognizing rule sets would miss every one that was not
// foreseen.
package firewall

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"holon/node/network"
	"holon/node/network/nft"
	"holon/node/network/route"
)

const (
	tickEvery = 500 * time.Millisecond // for whether nftables has changed, which is one system call
	lookPause = 2 * time.Second        // between looks, however often it does
	listEvery = 30 * time.Second       // legacy iptables and the host's addresses change without a sign
	// probeEvery is for what no list shows. It is long because firewalls log the probes that they drop.
	probeEvery = 5 * time.Minute
)

// Keeper does all that for one node.
type Keeper struct {
	place    network.Place
	told     func() *network.Overlay
	findings atomic.Pointer[[]string]
	expected atomic.Pointer[[]network.OpenPort]

	// These belong to Run.
	published []network.OpenPort
	passes    passes
	listing   string // of iptables, with these passes in it
	injector  *route.Injector
	probed    struct {
		paths      []path
		listing    string
		generation uint32
		at         time.Time
		advice     []string
	}
}

// New makes a keeper that follows what told returns.
func New(place network.Place, told func() *network.Overlay) *Keeper {
	k := &Keeper{place: place, told: told}
	k.findings.Store(new([]string))
	k.expected.Store(new([]network.OpenPort))
	return k
}

// Findings are sentences about what the firewall blocks, and about what could not be done.
func (k *Keeper) Findings() []string { return *k.findings.Load() }

// Expect adds the entries at which Services answer the outside to the ports that are probed. The daemon cannot name those: it
// does not know which of them a program of the host keeps, and nobody should be told to open that one's port.
func (k *Keeper) Expect(entries []network.Entry) {
	var ports []network.OpenPort
	for _, at := range entries {
		port := network.OpenPort{Use: network.Listening, Protocol: "TCP", Port: at.Port()}
		if at.UDP {
			port.Protocol = "UDP"
		}
		if !at.Addr().IsUnspecified() {
			port.HostIP = at.Addr()
		}
		ports = append(ports, port)
	}
	if !slices.Equal(ports, *k.expected.Load()) {
		k.expected.Store(&ports)
	}
}

// Run works until ctx ends. The rules stay, for the next keeper or for Remove.
func (k *Keeper) Run(ctx context.Context) {
	defer k.closeInjector()
	ticks := time.NewTicker(tickEvery)
	defer ticks.Stop()
	var (
		last       *network.Overlay
		expected   *[]network.OpenPort
		looked     time.Time
		generation uint32
	)
	for {
		o, since := k.told(), time.Since(looked)
		now, _ := nft.Generation() // if it fails, so does the look, which says why
		newPorts := last == nil || expected != k.expected.Load() || !slices.Equal(o.Exposure.Ports, last.Exposure.Ports)
		flushed := now != generation && !nft.IsPublished()
		if newPorts || flushed || since >= lookPause && (o != last || now != generation) || since >= listEvery {
			expected = k.expected.Load()
			findings := k.look(o)
			k.findings.Store(&findings)
			last, looked = o, time.Now()
			generation, _ = nft.Generation()
		}
		select {
		case <-ctx.Done():
			return
		case <-ticks.C:
		}
	}
}

func (k *Keeper) look(o *network.Overlay) (findings []string) {
	walls := nft.Walls()
	if err := errors.Join(k.publish(o), k.keepPasses(o, walls)); err != nil {
		findings = append(findings, "the rules for pods could not be written: "+err.Error())
	}
	adviser := adviser{k.place.Local, parseRuleset(k.listing), walls}
	if err := k.probe(o, &adviser); err != nil && adviser.mayBlock() {
		return append(findings, "it may block pods, which could not be tested: "+err.Error())
	}
	return append(findings, k.probed.advice...)
}

func (k *Keeper) publish(o *network.Overlay) error {
	if slices.Equal(o.Exposure.Ports, k.published) && k.published != nil && nft.IsPublished() {
		return nil
	}
	if err := nft.Publish(k.place, o.Subnet, o.Exposure.Ports); err != nil {
		return err
	}
	k.published = append([]network.OpenPort{}, o.Exposure.Ports...)
	return nil
}

func (k *Keeper) keepPasses(o *network.Overlay, walls []nft.Wall) error {
	listing, err := listRules()
	if err != nil {
		return err
	}
	rules, ports := parseRuleset(listing), o.Exposure.Ports
	if slices.ContainsFunc(walls, func(w nft.Wall) bool { return w.Hook == nft.Input }) {
		ports = nil // iptables alone does not tell which ports the owner has opened
	}
	want := rules.passesFor(k.place.Local, ports)
	if listing == k.listing && reflect.DeepEqual(want, k.passes) {
		return nil
	}
	if script := rules.script(want); script != "" {
		if err := restoreRules(script); err != nil {
			return err
		}
		if listing, err = listRules(); err != nil {
			return err
		}
	}
	k.listing, k.passes = listing, want
	return nil
}

// probe does nothing while neither the paths nor the firewall have changed.
func (k *Keeper) probe(o *network.Overlay, adviser *adviser) (err error) {
	probed := *o
	probed.Exposure.Ports = slices.Concat(*k.expected.Load(), o.Exposure.Ports)
	all, was := paths(k.place, &probed, lookAround(o)), &k.probed
	if generation, _ := nft.Generation(); generation == was.generation && k.listing == was.listing &&
		reflect.DeepEqual(all, was.paths) && time.Since(was.at) < probeEvery {
		return nil
	}
	was.advice, was.at = nil, time.Time{}
	var found []blocked
	if len(all) > 0 {
		if k.injector == nil {
			if k.injector, err = route.NewInjector(); err != nil {
				return err
			}
		}
		if found, err = probe(k.injector, all); err != nil {
			k.closeInjector()
			return err
		}
	}
	was.paths, was.listing, was.at, was.advice = all, k.listing, time.Now(), adviser.advise(found)
	was.generation, _ = nft.Generation() // the probe has changed it
	return nil
}

func (k *Keeper) closeInjector() {
	if k.injector != nil {
		k.injector.Close()
		k.injector = nil
	}
}

// Remove takes away all that a keeper has left in the kernel, and the rules of earlier versions.
func Remove() error {
	listing, err := listRules()
	if err == nil {
		err = restoreRules(parseRuleset(listing).script(nil))
	}
	if err := errors.Join(err, nft.Unpublish(), nft.RemoveWitness()); err != nil {
		return fmt.Errorf("remove the firewall rules for pods: %w", err)
	}
	return nil
}
