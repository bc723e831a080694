package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// idleUse is what one member of an idle cluster uses, with all its processes.
type idleUse struct {
	CPU            float64 // percent of a core
	RSS, Anonymous float64 // MiB
	Bytes          float64 // per second, headers included
}

// idleSpec is one job: a cluster is left alone for calm seconds, and then measured in windows of so many seconds.
type idleSpec struct {
	kind                           string
	members, calm, windows, window int
}

// A daemon takes up to 25 s to give back the memory that its start needed, and repeats its first status after 30 s.
// Kubernetes' controllers take as long to fill their caches.
const idleCalm = 40

func idleOfThree(ctx context.Context, b *bench) error {
	ours, err := b.idle(ctx, "holon", 3, idleCalm, 60)
	if err != nil {
		return err
	}
	for _, peer := range []struct {
		name         string
		calm, window int
		goal         goal
	}{{kubernetesName, idleCalm, 20, atMost("<= 0.1x", 0.1)}, {"etcd", 5, 5, goal{}}} {
		theirs, err := b.idle(ctx, peer.name, 3, peer.calm, peer.window)
		if err != nil {
			return err
		}
		for i := range ours {
			b.figure("idle", "share of a core", "%", peer.name, b.atFullSize(peer.goal)).add(ours[i].CPU, theirs[i].CPU)
			b.figure("idle", "RSS", "MiB", peer.name, b.atFullSize(peer.goal)).add(ours[i].RSS, theirs[i].RSS)
			b.figure("idle", "- of which anonymous", "MiB", peer.name, goal{}).add(ours[i].Anonymous, theirs[i].Anonymous)
			b.figure("idle", "traffic", "B/s", peer.name, goal{}).add(ours[i].Bytes, theirs[i].Bytes)
		}
	}
	return nil
}

// idleOfMany has windows that hold a whole number of heartbeats at both sizes.
func idleOfMany(ctx context.Context, b *bench) error {
	for _, members := range []int{b.scaled(10, 4), b.scaled(30, 5)} {
		ours, err := b.idle(ctx, "holon", members, idleCalm, 120)
		if err != nil {
			return err
		}
		theirs, err := b.idle(ctx, "memberlist", members, 5, 15)
		if err != nil {
			return err
		}
		line := func(what, unit, peer string) *figure {
			return b.figure("idle-many", fmt.Sprintf("%s, N=%d", what, members), unit, peer, goal{})
		}
		for i := range ours {
			line("share of a core", "%", "memberlist").add(ours[i].CPU, theirs[i].CPU)
			line("traffic", "B/s", "memberlist").add(ours[i].Bytes, theirs[i].Bytes)
			line("RSS", "MiB", "").add(ours[i].RSS, 0) // memberlist's would be that of the bench's own program
		}
	}
	return nil
}

// idle measures a cluster in a network namespace of its own, whose loopback carries nothing else. Each round is one window.
func (b *bench) idle(ctx context.Context, kind string, members, calm, window int) (uses []idleUse, err error) {
	calm, window = b.scaled(calm, 2), b.scaled(window, 3)
	say("%d members of %s idle for %d s", members, kind, calm+b.rounds*window)
	err = b.inNamespace(ctx, fmt.Sprintf("idle %s %d %d %d %d", kind, members, calm, b.rounds, window), &uses)
	return uses, err
}

func idleJob(ctx context.Context, b *bench, text string) (any, error) {
	var s idleSpec
	if _, err := fmt.Sscan(text, &s.kind, &s.members, &s.calm, &s.windows, &s.window); err != nil {
		return nil, err
	}
	uses := make([]idleUse, s.windows)
	measure := func(pids []int) error {
		if err := sleep(ctx, time.Duration(s.calm)*time.Second); err != nil {
			return err
		}
		for i := range uses {
			if err := uses[i].measure(ctx, s, pids); err != nil {
				return err
			}
		}
		return nil
	}
	switch s.kind {
	case "holon":
		return uses, b.withProcessRuntime(ctx, s.members, func(t *testnet, _ time.Duration) error {
			pids, err := t.allPIDs(ctx)
			if err != nil {
				return err
			}
			return measure(pids)
		})
	case kubernetesName:
		return uses, b.withKubernetes(ctx, smallValue, func(k *kubernetes) error { return measure(k.pids()) })
	case "etcd":
		return uses, b.withEtcd(ctx, 0, smallValue, func(e *etcd) error { return measure(e.pids()) })
	case "memberlist":
		o := newOpinions(s.members)
		return uses, withMemberProcesses(ctx, b, o, func(m mortals) error {
			if err := await(ctx, o.allAlive); err != nil {
				return err
			}
			return measure(pidsOf(m.(*memberProcesses).all))
		})
	}
	return nil, fmt.Errorf("there is no cluster %q", s.kind)
}

// measure asks only the kernel. It reads the memory at the end of the window.
func (u *idleUse) measure(ctx context.Context, s idleSpec, pids []int) error {
	before, err := loopbackBytes()
	if err != nil {
		return err
	}
	memberSeconds := float64(s.window * s.members)
	millisPerSecond, err := cpuOf(pids, memberSeconds, func() error { return sleep(ctx, time.Duration(s.window)*time.Second) })
	after, readErr := loopbackBytes()
	u.CPU, u.Bytes = millisPerSecond/10, (after-before)/memberSeconds
	u.RSS, u.Anonymous = mebibytes(pids, "VmRSS")/float64(s.members), mebibytes(pids, "RssAnon")/float64(s.members)
	return errors.Join(err, readErr)
}
