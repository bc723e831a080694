package real

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const pagePause = 3 * time.Millisecond // short enough to meet the moment in which one network process takes over from another

// updatedUnderLoad has a release start a Compose project, and updates its nodes one by one.
func updatedUnderLoad(t *testing.T, commit string) *bank {
	testenv.Need(t, testenv.Release(commit))
	released := testenv.Bin("released", commit)
	b := newSQLiteBank(t, 3)
	b.namespace, b.claim = "books", "data"
	for _, h := range b.nodes {
		h.Program = released
	}
	b.found()
	file, err := filepath.Abs("testdata/replicated/updated.yaml")
	b.check(err)
	first := b.nodes[0]
	b.root(first, fmt.Sprintf("%s --socket %s/holon.sock compose -f %s up --wait", released, first.DataDir(), file))
	b.deploy("updated-pages.yaml", "", "")
	b.open(sqliteSetup...)
	c := b.whole()

	const containers = "jsonpath={.items[*].status.containerStatuses[*].containerID}"
	before := b.run(first, "get", "pods", "-n", b.namespace, "-o", containers)
	b.withoutAFailure(func() {
		for _, h := range []*hosts.Host{c.copy, c.primary, c.third} {
			b.must("stop "+h.Name, h.Stop)
			h.Program = ""
			b.start(h)
			b.whole()
		}
	})
	if after := b.run(first, "get", "pods", "-n", b.namespace, "-o", containers); before == "" || after != before {
		t.Errorf("the containers were %q, and are %q", before, after)
	}

	b.run(first, "defaults", "adopt")
	b.failOver(b.whole(), false)
	return b
}

// withoutAFailure asks every node for a page during some work. None of them may fail, and no commit that is sent meanwhile.
func (b *bank) withoutAFailure(work func()) {
	b.t.Helper()
	for _, h := range b.nodes {
		b.await(h.Name+" serves the page", func(ctx context.Context) error { return b.getPage(ctx, h) })
	}
	var (
		asking sync.WaitGroup
		pages  atomic.Int64
		done   atomic.Bool
	)
	for _, h := range b.nodes {
		asking.Go(func() {
			for ; !done.Load(); time.Sleep(pagePause) {
				if err := b.getPage(b.t.Context(), h); err != nil {
					b.t.Errorf("%s: %v", time.Now().Format(time.StampMilli), err)
					return
				}
				pages.Add(1)
			}
		})
	}
	defer asking.Wait()
	defer done.Store(true)
	commits, broken := len(b.acknowledged()), b.broken.Load()
	work()
	if broken = b.broken.Load() - broken; broken > 0 {
		b.t.Errorf("%d commits have failed", broken)
	}
	b.t.Logf("%d pages and %d commits meanwhile", pages.Load(), len(b.acknowledged())-commits)
}

// getPage has the visitor make a new connection to a node.
func (b *bank) getPage(ctx context.Context, h *hosts.Host) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:30080/", h.Address()), nil)
	if err != nil {
		return err
	}
	client := http.Client{Timeout: commitPatience, Transport: &http.Transport{DialContext: b.dial, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err == nil && string(page) != "hello\n" {
		return fmt.Errorf("%s answers %s: %q", h.Name, response.Status, page)
	}
	return err
}
