package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// catchUp cuts one member off while the others take many overwrites of 1,000 keys, and counts from the heal until it shows the
// last write of every key. etcd saves a snapshot of a store that took the same writes.
func catchUp(ctx context.Context, b *bench) error {
	missed := b.scaled(50_000, 5_000)
	ours, err := b.ownCatchUp(ctx, missed)
	if err != nil {
		return err
	}
	save, err := b.etcdSave(ctx, missed)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("catch-up after %d missed writes on 1,000 keys", missed)
	b.figure("catch-up", what, "s", "etcd snapshot save", atMost("<= 2x", 2)).add(ours.Seconds(), save.Seconds())
	return nil
}

// apartFrom is a cluster without its last member: nobody writes through that one.
type apartFrom struct{ cluster }

func (a apartFrom) members() int { return a.cluster.members() - 1 }

func (b *bench) ownCatchUp(ctx context.Context, missed int) (took time.Duration, err error) {
	err = b.withHolon(ctx, 3, fewKeys, smallValue, func(t *testnet, a *httpAPI) error {
		sides := strings.Join(t.nodes[:2], ",") + "|" + t.nodes[2]
		if _, err := t.run(ctx, "testnet", "partition", sides, "--dir", t.dir); err != nil {
			return err
		}
		took, err = caughtUp(ctx, a, missed, func() error {
			_, err := t.run(ctx, "testnet", "heal", "--dir", t.dir)
			return err
		})
		return err
	})
	return took, err
}

// caughtUp overwrites keys while the last member is away and returns how long it
// needs once it is back.
func caughtUp(ctx context.Context, c cluster, missed int, heal func() error) (took time.Duration, err error) {
	ids := numbers{last: 2 * fewKeys}
	err = watched(ctx, c, func(ctx context.Context, t *tracker) error {
		if err := closedLoop(ctx, apartFrom{c}, t, &ids, fewKeys, missed); err != nil {
			return err
		}
		began := time.Now()
		if err := heal(); err != nil {
			return err
		}
		err := t.wait(ctx, patience)
		took = time.Since(began)
		return err
	})
	return took, err
}

func (b *bench) etcdSave(ctx context.Context, writes int) (took time.Duration, err error) {
	err = b.withEtcd(ctx, fewKeys, smallValue, func(e *etcd) error {
		var ids numbers
		if err := closedLoop(ctx, e, nil, &ids, fewKeys, writes); err != nil {
			return err
		}
		began := time.Now()
		err := e.save(ctx, filepath.Join(e.dir, "snapshot.db"))
		took = time.Since(began)
		return err
	})
	return took, err
}
