package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/testnet/live/hosts"
)

var floatingAddress = netip.MustParseAddr("10.77.200.1")

const (
	floatingManifest = "../live/real/testdata/floating.yaml"
	// clientPatience is how long the client waits for an answer before it asks again.
	clientPatience = 200 * time.Millisecond
)

// floatingAddresses cuts the power of the host that holds an address, with holon and with keepalived. The two have a LAN each, and
// run at the same time.
func floatingAddresses(ctx context.Context, b *bench) error {
	for _, c := range []struct {
		what        string
		nodes, dead int
	}{{"three nodes", 3, 1}, {"two nodes", 2, 1}, {"two of three dead", 3, 2}} {
		var took [2]series
		var errs [2]error
		var both sync.WaitGroup
		for i, k := range []keeper{&holonKeeper{}, keepalived{b.real("root")}} {
			both.Go(func() { took[i], errs[i] = b.cutHolders(ctx, k, c.nodes, c.dead) })
		}
		if both.Wait(); errors.Join(errs[:]...) != nil {
			return errors.Join(errs[:]...)
		}
		for i := range took[0] {
			b.figure("address", "power cut until nginx and dnsmasq answer, "+c.what, "s", "keepalived", atMost("<= 1.0x", 1)).add(took[0][i], took[1][i])
		}
		b.figure("address", "- holon's longest, "+c.what, "s", "", goal{}).add(took[0].max(), 0)
	}
	return nil
}

// real is a path in what `make bin/_real` makes.
func (b *bench) real(name string) string { return filepath.Join(filepath.Dir(b.holon), "_real", name) }

// newLAN makes hosts that have the images of real programs. They may keep files in dir, which goes with them.
func (b *bench) newLAN(ctx context.Context, size int) (lan *hosts.Fabric, dir string, err error) {
	if dir, err = os.MkdirTemp("", "lan"); err != nil {
		return nil, "", err
	}
	lan, err = hosts.New(ctx, hosts.Config{Dir: dir, Holon: b.holon, Hosts: size, ImageStore: b.real("store")})
	return lan, dir, err
}

// keeper is a program that keeps the address on one of some hosts, with nginx and dnsmasq behind it.
type keeper interface {
	start(context.Context, *hosts.Host) error
	// settled fails until all hosts could take over.
	settled(context.Context, []*hosts.Host) error
}

// cutHolders returns how many seconds each power cut lasted for a client.
func (b *bench) cutHolders(ctx context.Context, k keeper, size, dead int) (took series, err error) {
	lan, _, err := b.newLAN(ctx, size+1)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lan.Close(context.WithoutCancel(ctx))) }()
	nodes, client := lan.Hosts[:size], lan.Hosts[size]
	for off := nodes; len(took) < 3*b.cuts; {
		for _, h := range off {
			if err := k.start(ctx, h); err != nil {
				return nil, err
			}
		}
		var holders []*hosts.Host
		err := await(ctx, func() (err error) {
			if err := k.settled(ctx, nodes); err != nil {
				return err
			}
			if holders, err = hosts.Holders(ctx, nodes, floatingAddress); len(holders) != 1 {
				return errors.Join(err, fmt.Errorf("%d hosts hold the address", len(holders)))
			}
			return visit(ctx, client)
		})
		if err != nil {
			return nil, err
		}
		// The cuts must not all fall at one point between two pings or advertisements.
		if err := sleep(ctx, time.Second+rand.N(time.Second)); err != nil {
			return nil, err
		}
		at := slices.Index(nodes, holders[0])
		off = slices.Concat(nodes[at:], nodes[:at])[:dead]
		lasted, err := cutAndVisit(ctx, off, client)
		if err != nil {
			return nil, err
		}
		took = append(took, lasted.Seconds())
		if err := hosts.Each(off, func(h *hosts.Host) error { return errors.Join(h.LinkUp(ctx), h.PowerOn(ctx)) }); err != nil {
			return nil, err
		}
	}
	return took, nil
}

// cutAndVisit pulls the cables first, or the kernel would close the connections of the dying processes, as no power cut does.
func cutAndVisit(ctx context.Context, off []*hosts.Host, client *hosts.Host) (lasted time.Duration, err error) {
	began := time.Now()
	if err := hosts.Each(off, func(h *hosts.Host) error { return h.LinkDown(ctx) }); err != nil {
		return 0, err
	}
	var cutting sync.WaitGroup
	var uncut error
	cutting.Go(func() { uncut = hosts.Each(off, func(h *hosts.Host) error { return h.PowerCut(ctx) }) })
	err = await(ctx, func() error { return visit(ctx, client) })
	lasted = time.Since(began)
	cutting.Wait()
	return lasted, errors.Join(err, uncut)
}

// visit succeeds if a name and then a page are answered.
func visit(ctx context.Context, client *hosts.Host) error {
	ctx, cancel := context.WithTimeout(ctx, clientPatience)
	defer cancel()
	if _, err := client.Lookup(ctx, floatingAddress, "blog.lan"); err != nil {
		return err
	}
	_, err := client.Fetch(ctx, "http://"+floatingAddress.String())
	return err
}

type holonKeeper struct {
	token    string
	deployed bool
}

func (k *holonKeeper) start(ctx context.Context, h *hosts.Host) (err error) {
	if err = h.Start(ctx, k.token); err == nil && k.token == "" {
		k.token, err = h.Token(ctx, 2)
	}
	return err
}

// settled deploys once all nodes are ready, so that the replicas are spread: as with keepalived, each host has both programs.
func (k *holonKeeper) settled(ctx context.Context, nodes []*hosts.Host) error {
	time.Sleep(clientPatience) // each look starts programs
	if !k.deployed {
		if err := k.deploy(ctx, nodes); err != nil {
			return err
		}
	}
	for _, h := range nodes {
		pods, err := h.Holon(ctx, "", "get", "pods", "-o",
			`jsonpath={range .items[*]}{.metadata.labels.app}@{.spec.nodeName}={.status.conditions[?(@.type=="Ready")].status} {end}`)
		lacks := func(n *hosts.Host) bool {
			return !strings.Contains(pods, "web@"+n.Name+"=True") || !strings.Contains(pods, "dns@"+n.Name+"=True")
		}
		if slices.ContainsFunc(nodes, lacks) || strings.Contains(pods, "False") {
			return errors.Join(err, fmt.Errorf("%s shows the pods %s", h.Name, pods))
		}
	}
	return nil
}

func (k *holonKeeper) deploy(ctx context.Context, nodes []*hosts.Host) error {
	manifest, err := filepath.Abs(floatingManifest)
	if err != nil {
		return err
	}
	for _, args := range [][]string{{"wait", "--for=condition=Ready", "nodes", "--all"}, {"address", "add", floatingAddress.String()}, {"apply", "-f", manifest}} {
		if _, err := nodes[len(nodes)-1].Holon(ctx, "", args...); err != nil {
			return err
		}
	}
	k.deployed = true
	return nil
}
