package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"
)

const (
	leasesPath = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
	renewEvery = 2 * time.Second // as client-go's leader election does
	day        = 24 * time.Hour
)

// leaseWrites renews a Lease on four nodes, of which three vote, and on three control planes. Both run at the same time.
func leaseWrites(ctx context.Context, b *bench) error {
	return b.withKubernetes(ctx, smallValue, func(k *kubernetes) error {
		return b.withHolon(ctx, 4, smallValue, func(t *testnet, a *httpAPI) error {
			voters, err := t.awaitVoters(ctx)
			if err != nil {
				return err
			}
			pids, err := t.allPIDs(ctx)
			if err != nil {
				return err
			}
			of := func(node int) []int { return []int{pids[node], pids[len(t.nodes)+node]} }
			holder := slices.Index(t.nodes, voters[0]) // the voter that the client talks to writes the most
			other := slices.IndexFunc(t.nodes, func(node string) bool { return !slices.Contains(voters, node) })
			ours, theirs := &leader{api: a, member: holder}, &leader{api: k.api}
			renewFor := func(d time.Duration) error {
				return paced(ctx, 1, 1/renewEvery.Seconds(), d, func(ctx context.Context, _ int, _ time.Time) error {
					return errors.Join(ours.renew(ctx), theirs.renew(ctx))
				})
			}
			if err := renewFor(time.Duration(b.scaled(idleCalm, 10)) * time.Second); err != nil {
				return err
			}
			// A node that does not vote stores the Lease every ten minutes, so only all rounds together say how much it writes.
			window, atFirst, began := time.Duration(b.scaled(130, 20))*time.Second, writtenBy(of(other)), time.Now()
			for range b.rounds {
				voter, planes, since := writtenBy(of(holder)), writtenBy(k.pids()), time.Now()
				if err := renewFor(window); err != nil {
					return err
				}
				voter, planes = writtenBy(of(holder))-voter, writtenBy(k.pids())-planes
				b.figure("lease", "a voter's disk writes in a day, with a Lease renewed every 2 s", "MB", "a control plane", atMost("<= 0.3x", 0.3)).add(perDay(voter, since), perDay(planes/etcdMembers, since))
			}
			b.figure("lease", "- those of a node that does not vote", "MB", "", atMost("< 10 MB", 10)).add(perDay(writtenBy(of(other))-atFirst, began), 0)
			return nil
		})
	})
}

// writtenBy counts the bytes of the pages that processes have dirtied on disks, also through a mapping.
func writtenBy(pids []int) (sum float64) {
	for _, pid := range pids {
		sum += float64(procNumber(fmt.Sprintf("/proc/%d/io", pid), "write_bytes"))
	}
	return sum
}

// perDay is the megabytes of a day at the pace of some bytes since an instant.
func perDay(bytes float64, since time.Time) float64 {
	return bytes / 1e6 * float64(day) / float64(time.Since(since))
}

// leader holds a Lease as client-go does: it writes with the resourceVersion of its last answer.
type leader struct {
	api     *httpAPI
	member  int
	version string
}

func (l *leader) renew(ctx context.Context) error {
	method, path := http.MethodPut, leasesPath+"/leader"
	if l.version == "" {
		method, path = http.MethodPost, leasesPath
	}
	body, err := l.api.open(ctx, method, l.member, path, fmt.Appendf(nil,
		`{"metadata":{"name":"leader","resourceVersion":%q},"spec":{"holderIdentity":"bench","leaseDurationSeconds":15,"renewTime":%q}}`,
		l.version, time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")))
	if err != nil {
		return err
	}
	var answer struct {
		Metadata struct{ ResourceVersion string }
	}
	text, err := io.ReadAll(body)
	err = errors.Join(err, body.Close(), json.Unmarshal(text, &answer))
	l.version = answer.Metadata.ResourceVersion
	return err
}
