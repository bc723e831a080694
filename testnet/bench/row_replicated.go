package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

const (
	mebibyte   = 1 << 20
	blockBytes = 4 << 10
)

// replicatedVolumes measures through the volumes of real pods, on three nodes, so that each flush waits for the copy.
func replicatedVolumes(ctx context.Context, b *bench) error {
	if os.Getuid() != 0 {
		return errors.New("replicated volumes need root")
	}
	err := b.withVolumes(ctx, func(v *volumes) error {
		plain, err := v.add(ctx, "plain", "local", "2Gi")
		if err != nil {
			return err
		}
		first, err := v.add(ctx, "first", "replicated", "2Gi")
		if err != nil {
			return err
		}
		if err := errors.Join(b.bulk(v, first, plain), b.pgbench(ctx, first, plain), b.diskCost(ctx, v, 1)); err != nil {
			return err
		}
		for _, name := range []string{"second", "third"} {
			more, err := v.add(ctx, name, "replicated", "128Mi")
			if err != nil {
				return err
			}
			if _, err := fill(more.file(), 64); err != nil { // so that all its buffers have been used
				return err
			}
		}
		return b.diskCost(ctx, v, 3)
	})
	if err != nil {
		return err
	}
	var sent series
	if err := b.inNamespace(ctx, fmt.Sprint("mend ", b.scaled(b.rounds, 1)), &sent); err != nil {
		return err
	}
	for _, mib := range sent {
		b.figure("replicated", "catch-up after a power cut of the copy: sent", "MiB", "changed", atMost("<= 2.0x", 2)).add(mib, changedMiB)
	}
	return nil
}

// inTurn adds a figure of both volumes for each round. They take turns to go first.
func (b *bench) inTurn(what, unit string, g goal, both [2]claim, measure func(claim) (float64, error)) (err error) {
	for round := range b.rounds {
		var got [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			if got[i], err = measure(both[i]); err != nil {
				return fmt.Errorf("%s: %w", what, err)
			}
		}
		b.figure("replicated", what, unit, "directory", g).add(got[0], got[1])
	}
	return nil
}

func (b *bench) bulk(v *volumes, ours, plain claim) error {
	mib, both := b.scaled(512, 256), [2]claim{ours, plain}
	return errors.Join(
		b.inTurn(fmt.Sprintf("writing and syncing %d MiB", mib), "MiB/s", atLeast(">= 0.5x", 0.5), both, func(c claim) (float64, error) {
			return fill(c.file(), mib)
		}),
		b.inTurn("reading them, uncached", "MiB/s", atLeast(">= 0.9x", 0.9), both, func(c claim) (float64, error) {
			if err := v.uncache(c.file()); err != nil {
				return 0, err
			}
			return eachMiB(c.file(), os.O_RDONLY, mib, (*os.File).Read)
		}),
	)
}

// fill writes a new file, and returns the MiB per second.
func fill(path string, mib int) (float64, error) {
	return eachMiB(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mib, (*os.File).Write)
}

func eachMiB(path string, flags, mib int, do func(*os.File, []byte) (int, error)) (perSecond float64, err error) {
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	buf := make([]byte, mebibyte)
	_, _ = rand.NewChaCha8([32]byte{}).Read(buf) // never fails
	began := time.Now()
	for range mib {
		if _, err := do(f, buf); err != nil {
			return 0, err
		}
	}
	if flags != os.O_RDONLY {
		err = f.Sync()
	}
	return float64(mib) / time.Since(began).Seconds(), err
}

// uncache drops a file and all images from the page cache.
func (v *volumes) uncache(path string) error {
	paths, err := v.images()
	for _, path := range append(paths, path) {
		f, openErr := os.Open(path)
		if openErr != nil {
			return openErr
		}
		err = errors.Join(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	}
	return err
}

var transactionRate = regexp.MustCompile(`tps = ([0-9.]+)`)

func (b *bench) pgbench(ctx context.Context, ours, plain claim) error {
	const start, stop = `pg_ctl -s -l /tmp/log -o '-h "" -k /tmp -c max_wal_size=256MB' start; `, "; pg_ctl -s stop"
	both := [2]claim{ours, plain}
	for _, c := range both {
		if _, err := b.asPostgres(ctx, c, "initdb --no-sync; "+start+"pgbench -iq -s 10"+stop); err != nil {
			return err
		}
	}
	with := func(clients int) func(claim) (float64, error) {
		return func(c claim) (float64, error) {
			out, err := b.asPostgres(ctx, c, fmt.Sprintf("%spgbench -c %d -T %d%s", start, clients, b.scaled(10, 3), stop))
			if rate := transactionRate.FindStringSubmatch(out); rate != nil {
				return strconv.ParseFloat(rate[1], 64)
			}
			return 0, errors.Join(err, fmt.Errorf("no rate in %q", out))
		}
	}
	return errors.Join(
		b.inTurn("pgbench, 8 clients", "tps", atLeast(">= 0.7x", 0.7), both, with(8)),
		b.inTurn("pgbench, 1 client", "tps", atLeast(">= 0.5x", 0.5), both, with(1)),
	)
}

// asPostgres runs a script in the Debian of the live tests, with its database in a volume. All its processes end with it.
func (b *bench) asPostgres(ctx context.Context, c claim, script string) (string, error) {
	const enter = `install -d -o "$(chroot "$1" id -u postgres)" -m 700 "$0/db"
		mount --bind "$0/db" "$1/mnt"; mount --rbind /dev "$1/dev"; mount -t tmpfs none "$1/tmp"
		exec chroot --userspec=postgres:postgres "$1" env -i PGDATA=/mnt PGHOST=/tmp PGUSER=postgres sh -ec "export PATH=\$(echo /usr/lib/postgresql/*/bin):/bin; $2"`
	return output(exec.CommandContext(ctx, "nsenter", "--target", fmt.Sprint(c.pid), "--mount", "--wd", "unshare", "--mount", "--pid", "--kill-child",
		"sh", "-ec", enter, mountPath, filepath.Join(filepath.Dir(b.holon), "_real", "root"), script))
}

// diskCost is what the disk process and its holder use on the node that is the primary of some volumes, once those are idle.
func (b *bench) diskCost(ctx context.Context, v *volumes, count int) error {
	// ext4 writes out what the load has left within 35 s.
	if err := sleep(ctx, time.Duration(b.scaled(40, 10))*time.Second); err != nil {
		return err
	}
	pids, err := v.diskPIDs(primaryNode)
	if err != nil {
		return err
	}
	mib := func(field string) (sum float64) {
		for _, pid := range pids {
			sum += float64(procNumber(fmt.Sprintf("/proc/%d/smaps_rollup", pid), field)) / 1024
		}
		return sum
	}
	line := func(what, unit string, g goal) *figure {
		return b.figure("replicated", fmt.Sprintf("%s, volumes: %d", what, count), unit, "", g)
	}
	most, window := 16+8*count, time.Duration(b.scaled(30, 10))*time.Second
	for range b.rounds {
		millisPerSecond, err := cpuOf(pids, window.Seconds(), func() error { return sleep(ctx, window) })
		if err != nil {
			return err
		}
		line("PSS of the disk process and its holder", "MiB", atMost(fmt.Sprintf("<= %d MiB", most), float64(most))).add(mib("Pss"), 0)
		line("- of which anonymous", "MiB", goal{}).add(mib("Pss_Anon"), 0)
		line("- of which shared buffers", "MiB", goal{}).add(mib("Pss_Shmem"), 0)
		line("their share of a core when idle", "%", atMost("<= 0.1 %", 0.1)).add(millisPerSecond/10, 0)
	}
	return nil
}

// What a copy misses: single blocks, scattered over a file.
const (
	mendedMiB  = 256
	changedMiB = 16
)

// mendJob returns the MiB that loopback carries from the start of a copy's node until it is in step: in both directions, with
// headers and all that the daemons say.
func mendJob(ctx context.Context, b *bench, text string) (any, error) {
	rounds, err := strconv.Atoi(text)
	if err != nil {
		return nil, err
	}
	var sent series
	err = b.withVolumes(ctx, func(v *volumes) error {
		c, err := v.add(ctx, "first", "replicated", "512Mi")
		if err != nil {
			return err
		}
		if _, err := fill(c.file(), mendedMiB); err != nil {
			return err
		}
		for range rounds {
			mib, err := v.missAndMend(ctx, c)
			if err != nil {
				return err
			}
			sent = append(sent, mib)
		}
		return nil
	})
	return sent, err
}

func (v *volumes) missAndMend(ctx context.Context, c claim) (mib float64, err error) {
	node, err := v.awaitCopy(ctx, c.name)
	if err != nil {
		return 0, err
	}
	if _, err := v.run(ctx, "testnet", "kill", node, "--dir", v.dir); err != nil {
		return 0, err
	}
	if err := scatter(c.file()); err != nil {
		return 0, err
	}
	before, err := loopbackBytes()
	if err != nil {
		return 0, err
	}
	if _, err := v.run(ctx, "testnet", "start", node, "--dir", v.dir); err != nil {
		return 0, err
	}
	if _, err := v.awaitCopy(ctx, c.name); err != nil {
		return 0, err
	}
	after, err := loopbackBytes()
	if mib = (after - before) / mebibyte; err == nil && mib < changedMiB {
		err = fmt.Errorf("the copy on %s counts as current after %.1f MiB, though %d have changed", node, mib, changedMiB)
	}
	return mib, err
}

func scatter(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for _, block := range rand.Perm(mendedMiB * mebibyte / blockBytes)[:changedMiB*mebibyte/blockBytes] {
		if _, err := f.WriteAt(fmt.Appendf(nil, "%*d", blockBytes, rand.Uint64()), int64(block)*blockBytes); err != nil {
			return err
		}
	}
	return f.Sync()
}
