package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const hubNodes = 3

// hubUse is what the nodes of a hub use together in one window.
type hubUse struct {
	CPU, Written, Between float64 // percent of a core; bytes a second to disks, and to each other
	RSS, Anonymous        float64 // MiB
	Link                  float64 // bytes a second from and to all sites
}

// fleetUse is a hub with some number of sites.
type fleetUse struct {
	Sites   int
	Calm    []hubUse
	Release float64 // milliseconds of processor for each site
}

type sitesResult struct {
	None, Some, Many fleetUse
	Days             badDays
}

func manySites(ctx context.Context, b *bench) error {
	var r sitesResult
	say("a hub without sites, with some and with ten times as many, for about %d minutes", 10+3*b.rounds)
	if err := b.inNamespace(ctx, fmt.Sprintf("sites %d %d", b.scaled(300, 30), b.rounds), &r); err != nil {
		return err
	}
	line := func(what, unit, peer string, g goal) *figure { return b.figure("sites", what, unit, peer, g) }
	const day, alone = 24 * 60 * 60, "no sites"
	for i, none := range r.None.Calm {
		for _, f := range []fleetUse{r.Some, r.Many} {
			use, of, memory := f.Calm[i], fmt.Sprintf("%d sites: ", f.Sites), goal{}
			if f.Sites == r.Some.Sites {
				memory = b.atFullSize(atMost("<= 50 MiB", 50))
			}
			line(of+"traffic of one in a day", "MB", "", atMost("<= 5 MB", 5)).add(use.Link*day/float64(f.Sites)/1e6, 0)
			line(of+"more written to the hub's disks", "B/s", "", atMost("0 B/s", 0)).add(use.Written-none.Written, 0)
			line(of+"more RSS on a node", "MiB", "", memory).add((use.RSS-none.RSS)/hubNodes, 0)
			line(of+"more anonymous memory on a node", "MiB", "", goal{}).add((use.Anonymous-none.Anonymous)/hubNodes, 0)
			line(of+"RSS, all three nodes", "MiB", alone, goal{}).add(use.RSS, none.RSS)
			line(of+"share of a core, all three nodes", "%", alone, goal{}).add(use.CPU, none.CPU)
			line(of+"traffic between the nodes", "B/s", alone, goal{}).add(use.Between, none.Between)
		}
		some, many := r.Some.Calm[i], r.Many.Calm[i]
		of, fewer, linear := fmt.Sprintf("what %d sites add: ", r.Many.Sites), fmt.Sprintf("%d sites", r.Some.Sites), b.atFullSize(atMost("<= 10x", 10))
		// No ratio: what the smaller fleet adds is less than an idle hub varies from one minute to the next.
		line(of+"share of a core", "%", "", goal{}).add(many.CPU-none.CPU, 0)
		line(of+"RSS", "MiB", fewer, linear).add(many.RSS-none.RSS, some.RSS-none.RSS)
	}
	line(fmt.Sprintf("%d sites: processor time of a release, for each", r.Many.Sites), "ms", fmt.Sprintf("%d sites", r.Some.Sites), goal{}).add(r.Many.Release, r.Some.Release)
	d := r.Days
	line("calls every 5 s: until all have soaked a commit", "s", "", goal{}).add(d.Good, 0)
	line("- while a tenth are dark, until the others have", "s", "", goal{}).add(d.Dark, 0)
	line("- while one floods the hub", "s", "", goal{}).add(d.Flooded, 0)
	line("- a call of another meanwhile, p99", "ms", "no flood", goal{}).add(d.FloodedCallP99, d.CallP99)
	line("- reports of the flood that were stored", "", "sent", goal{}).add(d.FloodStored, d.FloodCalls)
	line("until a commit that fails is halted at the canaries", "s", "", goal{}).add(d.Failing, 0)
	line("until one that cuts their uplinks is", "s", "", goal{}).add(d.Cutting, 0)
	return nil
}

// sitesJob measures one hub as it grows.
func sitesJob(ctx context.Context, b *bench, job string) (any, error) {
	var r sitesResult
	var rounds int
	if _, err := fmt.Sscan(job, &r.Some.Sites, &rounds); err != nil {
		return nil, err
	}
	r.Many.Sites = 10 * r.Some.Sites
	if err := countLink(ctx); err != nil {
		return nil, err
	}
	err := b.withTestnet(ctx, hubNodes, func(t *testnet) error {
		pids, errPIDs := t.allPIDs(ctx)
		api, err := newAPI(t, 0)
		_, errVoters := t.awaitVoters(ctx)
		if err := errors.Join(errPIDs, err, errVoters); err != nil {
			return err
		}
		defer api.close()
		f := &simulatedFleet{hub: t, api: api}
		if err := f.calm(ctx, pids, rounds, &r.None); err != nil {
			return err
		}
		token, err := t.run(ctx, "--kubeconfig", t.dir+"/kubeconfig", "site", "add", "rogue")
		if err == nil {
			f.token, err = holonv1.ParseSiteToken(token)
		}
		if err == nil {
			err = f.measure(ctx, pids, rounds, &r.Some)
		}
		if err == nil {
			r.Days, err = f.badDays(ctx)
		}
		if err != nil {
			return err
		}
		say("%+v", r.Days)
		return errors.Join(api.send(ctx, http.MethodDelete, 0, sitesPath+"/rogue", nil), f.measure(ctx, pids, rounds, &r.Many))
	})
	return &r, err
}

// measure grows the fleet, brings a commit to all of it, and leaves it alone.
func (f *simulatedFleet) measure(ctx context.Context, pids []int, rounds int, use *fleetUse) error {
	written := writtenBy(pids)
	if err := f.grow(ctx, use.Sites); err != nil {
		return err
	}
	if writtenBy(pids) == written {
		return errors.New("the kernel does not count the daemons' writes; set TMPDIR to a directory on a disk")
	}
	// To save time, they call as often as makes 200 calls a second.
	var commit string
	period := max(shortInterval, time.Duration(use.Sites)*5*time.Millisecond)
	if err := f.calling(ctx, period, state.DefaultUplinkInterval, func() error {
		err := awaitEvery(ctx, time.Second, 5*patience, func() error {
			if n := count(f.sites, func(s *simulatedSite) bool {
				return s.order.Serial == 0 || s.report.Sources[0].State == state.SiteUpdating
			}); n > 0 {
				return fmt.Errorf("%d sites have not got their values", n)
			}
			return nil
		})
		if err != nil {
			return err
		}
		use.Release, err = cpuOf(pids, float64(use.Sites), func() (err error) {
			if commit, err = f.release(ctx, goodCommit); err != nil {
				return err
			}
			return f.awaitAll(ctx, commit)
		})
		return err
	}); err != nil {
		return err
	}
	if _, err := f.calls(); err != nil { // the first may come before the port is open, and the pace is no real one
		say("while %d sites joined in a hurry, %v", use.Sites, err)
	}
	if err := f.calm(ctx, pids, rounds, use); err != nil {
		return err
	}
	r, err := f.awaitRelease(ctx, state.SiteCurrent, commit)
	if err == nil && r.Waves[0].Current+r.Waves[1].Current != use.Sites {
		return fmt.Errorf("not all sites were calm: %+v", r)
	}
	return err
}

// calm measures windows of one interval each. Before those, the hub hears each site once more, and so stores the last soak times.
func (f *simulatedFleet) calm(ctx context.Context, pids []int, rounds int, use *fleetUse) error {
	const window = state.DefaultUplinkInterval
	return f.calling(ctx, window, window, func() error {
		if err := sleep(ctx, window+2*siteSoak); err != nil {
			return err
		}
		use.Calm = make([]hubUse, rounds)
		for i := range use.Calm {
			if err := use.Calm[i].measure(ctx, pids, window); err != nil {
				return err
			}
		}
		say("%+v", *use)
		_, err := f.calls()
		return err
	})
}

// measure asks only the kernel. It reads the memory at the end of the window.
func (u *hubUse) measure(ctx context.Context, pids []int, window time.Duration) error {
	counts := func() (hubUse, error) {
		all, errAll := loopbackBytes()
		packets, bytes, err := linkCounts(ctx)
		const ethernetHeader = 14 // which a card counts, and loopback does not
		return hubUse{Written: writtenBy(pids), Between: all - bytes, Link: bytes + ethernetHeader*packets}, errors.Join(errAll, err)
	}
	before, errBefore := counts()
	seconds := window.Seconds()
	millisPerSecond, err := cpuOf(pids, seconds, func() error { return sleep(ctx, window) })
	after, errAfter := counts()
	*u = hubUse{
		CPU: millisPerSecond / 10, RSS: mebibytes(pids, "VmRSS"), Anonymous: mebibytes(pids, "RssAnon"),
		Written: (after.Written - before.Written) / seconds, Between: (after.Between - before.Between) / seconds, Link: (after.Link - before.Link) / seconds,
	}
	return errors.Join(errBefore, err, errAfter)
}

// countLink has the kernel count the packets to and from the port for sites, in the job's own network namespace.
func countLink(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(`table ip bench {
		counter link { }
		chain input { type filter hook input priority 0; tcp dport %[1]d counter name link; tcp sport %[1]d counter name link; }
	}
	`, state.DefaultHubPort))
	_, err := output(cmd)
	return err
}

func linkCounts(ctx context.Context) (packets, bytes float64, err error) {
	text, err := output(exec.CommandContext(ctx, "nft", "list", "counter", "ip", "bench", "link"))
	if err != nil {
		return 0, 0, err
	}
	_, counts, _ := strings.Cut(text, "packets")
	_, err = fmt.Sscanf(counts, " %f bytes %f", &packets, &bytes)
	return packets, bytes, err
}
