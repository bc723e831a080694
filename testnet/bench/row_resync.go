package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/disk/mirror"
)

// changedMiB is what is written before a power cut, and again before the former primary returns.
const changedMiB = 16

// resyncs fails a large and a small volume over in turn. Both are half full, and have the same changes.
func resyncs(ctx context.Context, b *bench) error {
	names, mib := []string{"large", "small"}, []int{b.scaled(8192, 2048), 256}
	return b.withVolumes(ctx, func(v *volumes) error {
		for i, name := range names {
			c, err := v.add(ctx, name, "replicated", fmt.Sprint(mib[i], "Mi"), anywhere)
			if err == nil {
				_, err = fill(c.file()+"-old", mib[i]/2)
			}
			if err != nil {
				return err
			}
		}
		if err := sleep(ctx, 2*mirror.CheckpointEvery+10*time.Second); err != nil { // until that no longer counts as a change
			return err
		}
		for range b.rounds {
			var took [2]time.Duration
			for i, name := range names {
				var err error
				if took[i], err = v.failOver(ctx, name); err != nil {
					return err
				}
				if _, err := v.awaitCopy(ctx, v.nodes[0], names[1-i]); err != nil { // the same node may have had an image of it
					return err
				}
			}
			what := fmt.Sprintf("a volume of %d GiB after a failover: from the start of the former primary until it could take over again", mib[0]>>10)
			b.figure("resync", what, "s", fmt.Sprintf("one of %d MiB", mib[1]), atMost("<= 1.5x", 1.5)).add(took[0].Seconds(), took[1].Seconds())
		}
		return nil
	})
}

// failOver kills the primary of a volume, and returns how long it takes from its start until it is a current copy.
func (v *volumes) failOver(ctx context.Context, name string) (time.Duration, error) {
	primary, err := v.awaitCopy(ctx, v.nodes[0], name)
	if err := errors.Join(err, v.change(ctx, name), os.Remove(v.pidFile(name))); err != nil {
		return 0, err
	}
	if _, err := v.run(ctx, "testnet", "kill", primary, "--dir", v.dir); err != nil {
		return 0, err
	}
	if err := errors.Join(v.change(ctx, name), v.uncache()); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := v.run(ctx, "testnet", "start", primary, "--dir", v.dir); err != nil {
		return 0, err
	}
	_, err = v.awaitCopy(ctx, v.nodes[(slices.Index(v.nodes, primary)+1)%len(v.nodes)], name)
	return time.Since(began), err
}

func (v *volumes) change(ctx context.Context, name string) error {
	c, err := v.awaitPod(ctx, name)
	if err == nil {
		_, err = fill(c.file(), changedMiB)
	}
	return err
}

// uncache drops all images from the page cache, as a power cut would.
func (v *volumes) uncache() error {
	paths, err := filepath.Glob(filepath.Join(v.dir, "*", "disks", "*", "image"))
	for _, path := range paths {
		f, openErr := os.Open(path)
		if openErr != nil {
			return openErr
		}
		err = errors.Join(err, unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
	}
	return err
}
