package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"holon/testnet/live/hosts"
)

// outages takes away the machine that has all of a blog, and its floating address. The same containers on a fourth machine, which
// Podman alone ends and starts again, show how much of that time is the programs' own.
func outages(ctx context.Context, b *bench) (err error) {
	lan, dir, err := b.newLAN(ctx, 4)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lan.Close(context.WithoutCancel(ctx))) }()
	project := blogProject{dir: dir, root: b.real("root")}
	ours, alone := &clusterBlog{blogProject: project, holon: b.holon, nodes: lan.Hosts[:3], client: lan.Hosts[3]}, plainBlog{project, lan.Hosts[3]}
	if err := errors.Join(ours.install(ctx), alone.install(ctx)); err != nil {
		return err
	}
	for range b.rounds {
		for _, c := range []struct {
			what, peer string
			goal       goal
			lose, own  func(context.Context) (time.Duration, error)
		}{
			{"nginx, WordPress and MariaDB: from a power cut until a client has a page", "their own start", addsAtMost("<= 5 s more", 5), ours.cutPower, alone.recover},
			{"- without a page during a reboot", "their own stop and start", addsAtMost("<= 1 s more", 1), ours.reboot, alone.restart},
		} {
			took, err := c.lose(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", c.what, err)
			}
			own, err := c.own(ctx)
			if err != nil {
				return err
			}
			b.figure("outage", c.what, "s", c.peer, c.goal).add(took.Seconds(), own.Seconds())
		}
	}
	return nil
}

// clusterBlog is the blog as a Compose project on three nodes, with `up --replicated` and no other setting.
type clusterBlog struct {
	blogProject
	holon  string
	nodes  []*hosts.Host
	client *hosts.Host
}

func (c *clusterBlog) install(ctx context.Context) error {
	var k holonKeeper
	for _, h := range c.nodes {
		h.Service = true
		if err := errors.Join(c.mountHome(ctx, h), k.start(ctx, h)); err != nil {
			return err
		}
	}
	first := c.nodes[0]
	if err := c.unpack(ctx, first); err != nil {
		return err
	}
	if _, err := first.Enter(ctx, "", "sh", "-ec", `export HOLON_DATA_DIR=$1; cd "$2"
		"$0" wait --for=condition=Ready nodes --all; "$0" address add "$3"; "$0" compose up --replicated`,
		c.holon, first.DataDir(), c.project(), floatingAddress.String()); err != nil {
		return err
	}
	return setUpBlog(ctx, c.client, floatingAddress)
}

// cutPower pulls the cable first, or the kernel would close the connections of the dying processes, as no power cut does.
func (c *clusterBlog) cutPower(ctx context.Context) (time.Duration, error) {
	return c.lose(ctx, func(h *hosts.Host) error { return errors.Join(h.LinkDown(ctx), h.PowerCut(ctx)) })
}

func (c *clusterBlog) reboot(ctx context.Context) (time.Duration, error) {
	return c.lose(ctx, func(h *hosts.Host) error { return h.ShutDown(ctx) })
}

// lose returns the longest time without a page, and brings the machine back.
func (c *clusterBlog) lose(ctx context.Context, how func(*hosts.Host) error) (time.Duration, error) {
	victim := c.nodes[0]
	// The cuts must not all fall at one point between two pings.
	if err := errors.Join(c.gather(ctx), sleep(ctx, time.Second+rand.N(time.Second))); err != nil {
		return 0, err
	}
	took, err := longestOutage(ctx, c.client, floatingAddress, func() error { return how(victim) })
	if err != nil {
		return 0, err
	}
	if err := errors.Join(victim.LinkUp(ctx), victim.PowerOn(ctx), c.mountHome(ctx, victim)); err != nil {
		return 0, err
	}
	return took, victim.Start(ctx, "")
}

// gather moves the volume to the first node, which is the proxy's home, and waits until that has all three pods and could be lost.
func (c *clusterBlog) gather(ctx context.Context) error {
	home := c.nodes[0]
	ask := func(args ...string) (string, error) { return home.Holon(ctx, "", args...) }
	return awaitEvery(ctx, time.Second, patience, func() error {
		if volumes, err := ask("volume", "ls", "-o", "json"); !strings.Contains(volumes, `"Healthy"`) {
			return errors.Join(err, errors.New("the volume lacks its copy"))
		}
		nodes, err := ask("get", "pods", "-n", "journal", "-o", "jsonpath={.items[*].spec.nodeName}")
		if nodes = strings.TrimSpace(nodes); nodes != "n1 n1 n1" {
			_, moved := ask("volume", "move", "journal/journal-replicated", home.Name)
			return errors.Join(err, moved, errors.New("the pods are on "+nodes))
		}
		if fates, err := ask("what-if", "--lose", home.Name, "-o", "json"); !strings.Contains(fates, `"fails over"`) {
			return errors.Join(err, fmt.Errorf("the volume would not fail over: %s", fates))
		}
		if holders, err := hosts.Holders(ctx, c.nodes, floatingAddress); !slices.Equal(holders, c.nodes[:1]) {
			return errors.Join(err, errors.New(home.Name+" does not hold the address"))
		}
		return fetchBlog(ctx, c.client, floatingAddress)
	})
}
