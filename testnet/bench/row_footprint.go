package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Memory counts as settled when the processes' own pages have changed by no more than
// settleSlack for settleTime.
const (
	settleTime  = 10 * time.Second
	settleSlack = 3.0 // MiB
	settleMax   = 90 * time.Second
)

// footprint fills holon and etcd with the same ConfigMaps of about 1 KB. It measures what nodes then hold in memory and on disk,
// and how long a killed one takes to serve them again.
func footprint(ctx context.Context, b *bench) error {
	keys := b.scaled(100_000, 5000)
	var ours, theirs filledCost
	err := b.withHolon(ctx, 3, 0, largeValue, func(t *testnet, a *httpAPI) error {
		began := time.Now()
		if err := a.createAll(ctx, 0, keys); err != nil {
			return err
		}
		ours.fill = time.Since(began)
		pids, err := t.allPIDs(ctx)
		if err != nil {
			return err
		}
		var dirs []string
		for _, n := range t.nodes {
			dirs = append(dirs, filepath.Join(t.dir, n, "state"))
		}
		if err := ours.look(ctx, pids, dirs); err != nil {
			return err
		}
		ours.restart, err = t.restart(ctx, a, keys)
		return err
	})
	if err != nil {
		return err
	}
	err = b.withEtcd(ctx, 0, largeValue, func(e *etcd) error {
		var ids numbers
		began := time.Now()
		if err := closedLoop(ctx, e, nil, &ids, keys, keys); err != nil {
			return err
		}
		theirs.fill = time.Since(began)
		var dirs []string
		for i := range e.nodes {
			dirs = append(dirs, e.memberDir(i))
		}
		if err := theirs.look(ctx, e.pids(), dirs); err != nil {
			return err
		}
		theirs.restart, err = e.restart(ctx, keys)
		return err
	})
	if err != nil {
		return err
	}
	what := func(text string) string { return fmt.Sprintf("%s, %d ConfigMaps of 1 KB, N=3", text, keys) }
	b.figure("footprint", what("RSS of a node"), "MiB", "etcd", atMost("<= 0.75x", 0.75)).add(ours.rss, theirs.rss)
	b.figure("footprint", what("- of which anonymous"), "MiB", "etcd", goal{}).add(ours.anon, theirs.anon)
	b.figure("footprint", what("disk of a node"), "MB", "etcd", goal{}).add(ours.disk, theirs.disk)
	b.figure("footprint", what("restart after SIGKILL, until all are served"), "s", "etcd", goal{}).add(ours.restart.Seconds(), theirs.restart.Seconds())
	b.figure("footprint", what("filled by 64 clients"), "s", "etcd", goal{}).add(ours.fill.Seconds(), theirs.fill.Seconds())
	return nil
}

type filledCost struct {
	rss, anon, disk float64 // of one node
	fill, restart   time.Duration
}

func (l *filledCost) look(ctx context.Context, pids []int, dirs []string) error {
	if err := awaitSettled(ctx, pids); err != nil {
		return err
	}
	l.rss, l.anon = mebibytes(pids, "VmRSS")/float64(len(dirs)), mebibytes(pids, "RssAnon")/float64(len(dirs))
	var disks series
	for _, dir := range dirs {
		bytes, err := diskBytes(dir)
		if err != nil {
			return err
		}
		disks = append(disks, bytes/1e6)
	}
	l.disk = disks.median()
	return nil
}

// restart cuts the power of the last node and returns how long `start` and the
// first full list take.
func (t *testnet) restart(ctx context.Context, a *httpAPI, keys int) (time.Duration, error) {
	last := len(t.nodes) - 1
	if _, err := t.run(ctx, "testnet", "kill", t.nodes[last], "--dir", t.dir); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := t.run(ctx, "testnet", "start", t.nodes[last], "--dir", t.dir); err != nil {
		return 0, err
	}
	err := a.awaitKeys(ctx, last, keys)
	return time.Since(began), err
}

func (e *etcd) restart(ctx context.Context, keys int) (time.Duration, error) {
	last := len(e.nodes) - 1
	e.nodes[last].kill()
	began := time.Now()
	if err := e.start(e.nodes[last].cmd.Path, last); err != nil {
		return 0, err
	}
	err := await(ctx, func() error {
		if err := e.nodes[last].ended(); err != nil {
			return err
		}
		try, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		have, err := e.clients[last].count(try, etcdPrefix)
		if err == nil && have < keys {
			err = fmt.Errorf("the member shows %d of %d keys", have, keys)
		}
		return err
	})
	return time.Since(began), err
}

func awaitSettled(ctx context.Context, pids []int) error {
	say("waiting until memory has settled")
	for began := time.Now(); time.Since(began) < settleMax; {
		before := mebibytes(pids, "RssAnon")
		if err := sleep(ctx, settleTime); err != nil || math.Abs(mebibytes(pids, "RssAnon")-before) <= settleSlack {
			return err
		}
	}
	return nil
}

// addMemory reads /proc/PID/status (proc(5)), in kB there.
func addMemory(pid int, to map[string]series) error {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(data)) {
		name, value, _ := strings.Cut(line, ":")
		if name == "VmRSS" || name == "VmHWM" || name == "RssAnon" {
			kib, err := strconv.Atoi(strings.Fields(value)[0])
			if err != nil {
				return err
			}
			to[name] = append(to[name], float64(kib)/1024)
		}
	}
	return nil
}
