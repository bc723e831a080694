package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// idleUse is what one member of an idle cluster uses.
type idleUse struct {
	Daemon, Network processUse // a peer has no network process
	Bytes           float64    // per second, headers included
}

// processUse is in percent of a core and in MiB, as a mean over the members.
type processUse struct{ CPU, RSS, Anonymous float64 }

func (u idleUse) cpu() float64 { return u.Daemon.CPU + u.Network.CPU }

// idleSpec is one job: a cluster is left alone for calm seconds, and then measured for window seconds.
type idleSpec struct {
	kind                  string
	members, calm, window int
}

// idleCost measures each cluster once, in a network namespace of its own, whose loopback carries nothing else.
func idleCost(ctx context.Context, b *bench) error {
	for _, c := range []struct {
		members         int
		peer            string
		cpu, rss, bytes goal
	}{
		{members: 3, peer: "etcd", cpu: atMost("<= 0.3 %", 0.3)},
		{members: b.scaled(10, 4), peer: "memberlist", rss: atMost("<= 45 MiB", 45), bytes: atMost("<= 1 kB/s", 1000)},
		{members: b.scaled(30, 5), cpu: atMost("<= 0.5 %", 0.5)},
	} {
		// A daemon takes up to 25 s to give back the memory that its start needed, and repeats its first status after 30 s.
		// The window then holds a whole number of heartbeats at each of these sizes.
		ours, err := b.idle(ctx, idleSpec{"holon", c.members, b.scaled(40, 2), b.scaled(120, 3)})
		if err != nil {
			return err
		}
		line := func(what, unit, peer string, g goal) *figure {
			return b.figure("idle", fmt.Sprintf("%s, N=%d", what, c.members), unit, peer, b.atFullSize(g))
		}
		line("share of a core, daemon and network process", "%", "", c.cpu).add(ours.cpu(), 0)
		line("- of which the network process", "%", "", goal{}).add(ours.Network.CPU, 0)
		line("RSS of the daemon", "MiB", "", c.rss).add(ours.Daemon.RSS, 0)
		line("- of which anonymous", "MiB", "", goal{}).add(ours.Daemon.Anonymous, 0)
		line("anonymous memory of the network process", "MiB", "", goal{}).add(ours.Network.Anonymous, 0)
		line("traffic per node", "B/s", "", c.bytes).add(ours.Bytes, 0)
		if c.peer == "" {
			continue
		}
		theirs, err := b.idle(ctx, idleSpec{c.peer, c.members, b.scaled(5, 1), b.scaled(15, 3)})
		if err != nil {
			return err
		}
		line("traffic per node", "B/s", c.peer, goal{}).add(ours.Bytes, theirs.Bytes)
		line("share of a core", "%", c.peer, goal{}).add(ours.cpu(), theirs.cpu())
		if c.peer == "etcd" { // memberlist's would be that of the bench's own program
			line("RSS of the daemon", "MiB", c.peer, goal{}).add(ours.Daemon.RSS, theirs.Daemon.RSS)
		}
	}
	return nil
}

func (b *bench) idle(ctx context.Context, s idleSpec) (use idleUse, err error) {
	say("%d members of %s idle for %d s", s.members, s.kind, s.calm+s.window)
	err = b.inNamespace(ctx, fmt.Sprintf("idle %s %d %d %d", s.kind, s.members, s.calm, s.window), nil, &use)
	return use, err
}

func idleJob(ctx context.Context, b *bench, text string) (any, error) {
	var s idleSpec
	if _, err := fmt.Sscan(text, &s.kind, &s.members, &s.calm, &s.window); err != nil {
		return nil, err
	}
	use := new(idleUse)
	switch s.kind {
	case "holon":
		return use, b.withProcessRuntime(ctx, s.members, func(t *testnet, _ time.Duration) error {
			daemons, err := t.pids(ctx)
			if err != nil {
				return err
			}
			return use.measure(ctx, s, daemons, t.networkPIDs)
		})
	case "etcd":
		return use, b.withEtcd(ctx, 0, smallValue, func(e *etcd) error { return use.measure(ctx, s, e.pids(), noPIDs) })
	case "memberlist":
		o := newOpinions(s.members)
		return use, withMemberProcesses(ctx, b, o, func(m mortals) error {
			if err := await(ctx, o.allAlive); err != nil {
				return err
			}
			var pids []int
			for _, c := range m.(*memberProcesses).all {
				pids = append(pids, c.pid())
			}
			return use.measure(ctx, s, pids, noPIDs)
		})
	}
	return nil, fmt.Errorf("there is no cluster %q", s.kind)
}

func noPIDs() ([]int, error) { return nil, nil }

// measure asks only the kernel. It looks for network processes after the calm, when all have started.
func (u *idleUse) measure(ctx context.Context, s idleSpec, daemons []int, networkPIDs func() ([]int, error)) error {
	if err := sleep(ctx, time.Duration(s.calm)*time.Second); err != nil {
		return err
	}
	networks, err := networkPIDs()
	if err != nil {
		return err
	}
	before, err := loopbackBytes()
	if err != nil {
		return err
	}
	err = u.Daemon.during(s, daemons, func() error {
		return u.Network.during(s, networks, func() error { return sleep(ctx, time.Duration(s.window)*time.Second) })
	})
	after, readErr := loopbackBytes()
	u.Bytes = (after - before) / float64(s.window*s.members)
	return errors.Join(err, readErr)
}

// during takes the processor time while window runs, and the memory at its end.
func (p *processUse) during(s idleSpec, pids []int, window func() error) error {
	millisPerSecond, err := cpuOf(pids, float64(s.window*s.members), window)
	p.CPU = millisPerSecond / 10
	for _, pid := range pids {
		status := fmt.Sprintf("/proc/%d/status", pid)
		p.RSS += float64(procNumber(status, "VmRSS")) / 1024 / float64(s.members)
		p.Anonymous += float64(procNumber(status, "RssAnon")) / 1024 / float64(s.members)
	}
	return err
}
