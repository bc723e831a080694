package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"
)

const mebibyte = 1 << 20

// withBoth runs body on a replicated volume and a local one of the same node. There are three nodes, so that each flush waits for the copy.
func (b *bench) withBoth(ctx context.Context, body func(both [2]claim) error) error {
	return b.withVolumes(ctx, func(v *volumes) error {
		replicated, err := v.add(ctx, "replicated", "replicated", "2Gi", anywhere)
		if err != nil {
			return err
		}
		primary, err := v.awaitCopy(ctx, v.nodes[0], replicated.name)
		if err != nil {
			return err
		}
		local, err := v.add(ctx, "local", "local", "2Gi", "kubernetes.io/hostname: "+primary)
		if err != nil {
			return err
		}
		return body([2]claim{replicated, local})
	})
}

// inTurn adds a figure of both volumes for each round. They take turns to go first.
func (b *bench) inTurn(row, what, unit string, g goal, both [2]claim, measure func(claim) (float64, error)) (err error) {
	for round := range b.rounds {
		var got [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			if got[i], err = measure(both[i]); err != nil {
				return fmt.Errorf("%s: %w", what, err)
			}
		}
		b.figure(row, what, unit, "a directory", g).add(got[0], got[1])
	}
	return nil
}

func bulk(ctx context.Context, b *bench) error {
	mib := b.scaled(512, 256)
	return b.withBoth(ctx, func(both [2]claim) error {
		what := fmt.Sprintf("writing and syncing %d MiB on a replicated volume", mib)
		return b.inTurn("bulk", what, "MiB/s", atLeast(">= 0.5x", 0.5), both, func(c claim) (float64, error) { return fill(c.file(), mib) })
	})
}

// fill writes a new file, and returns the MiB per second.
func fill(path string, mib int) (perSecond float64, err error) {
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	buf := make([]byte, mebibyte)
	_, _ = rand.Read(buf) // never fails
	began := time.Now()
	for range mib {
		if _, err := f.Write(buf); err != nil {
			return 0, err
		}
	}
	err = f.Sync()
	return float64(mib) / time.Since(began).Seconds(), err
}

var transactionRate = regexp.MustCompile(`tps = ([0-9.]+)`)

func pgbench(ctx context.Context, b *bench) error {
	const start, stop = `pg_ctl -s -l /tmp/log -o '-h "" -k /tmp -c max_wal_size=256MB' start; `, "; pg_ctl -s stop"
	return b.withBoth(ctx, func(both [2]claim) error {
		for _, c := range both {
			if _, err := b.asPostgres(ctx, c, "initdb --no-sync; "+start+"pgbench -iq -s 10"+stop); err != nil {
				return err
			}
		}
		return b.inTurn("pgbench", "PostgreSQL with 8 clients on a replicated volume", "tps", atLeast(">= 0.8x", 0.8), both, func(c claim) (float64, error) {
			out, err := b.asPostgres(ctx, c, fmt.Sprintf("%spgbench -c 8 -T %d%s", start, b.scaled(10, 3), stop))
			if rate := transactionRate.FindStringSubmatch(out); rate != nil {
				return strconv.ParseFloat(rate[1], 64)
			}
			return 0, errors.Join(err, fmt.Errorf("no rate in %q", out))
		})
	})
}

// asPostgres runs a script in the Debian of the live tests, with its database in a volume. All its processes end with it.
func (b *bench) asPostgres(ctx context.Context, c claim, script string) (string, error) {
	const enter = `install -d -o "$(chroot "$1" id -u postgres)" -m 700 "$0/db"
		mount --bind "$0/db" "$1/mnt"; mount --rbind /dev "$1/dev"; mount -t tmpfs none "$1/tmp"
		exec chroot --userspec=postgres:postgres "$1" env -i PGDATA=/mnt PGHOST=/tmp PGUSER=postgres sh -ec "export PATH=\$(echo /usr/lib/postgresql/*/bin):/bin; $2"`
	return output(exec.CommandContext(ctx, "nsenter", "--target", fmt.Sprint(c.pid), "--mount", "--wd", "unshare", "--mount", "--pid", "--kill-child",
		"sh", "-ec", enter, mountPath, filepath.Join(filepath.Dir(b.holon), "_real", "root"), script))
}
