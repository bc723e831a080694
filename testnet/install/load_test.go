//go:build install

package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	goruntime "runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	requestsMin   = 10_000
	clients       = 4
	requestEvery  = 15 * time.Millisecond // of one client
	failuresShown = 10
)

// target is a page, and where its client is.
type target struct {
	url   string
	from  string // for messages
	netns string // the file of the client's network namespace; empty: that of the test
}

// dial brings its thread back instead of letting it end: the machines that a thread has started shut down with it.
func (t target) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	if t.netns == "" {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	goruntime.LockOSThread()
	defer goruntime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, err
	}
	defer home.Close()
	away, err := os.Open(t.netns)
	if err != nil {
		return nil, err
	}
	defer away.Close()
	if err := unix.Setns(int(away.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	conn, err = new(net.Dialer).DialContext(ctx, network, address)
	return conn, errors.Join(err, unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

// fetch uses a connection of its own, so no request is ever retried.
func (t target) fetch() error {
	browser := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, DialContext: t.dial}}
	response, err := browser.Get(t.url)
	if err != nil {
		return fmt.Errorf("from %s: %w", t.from, err)
	}
	defer response.Body.Close()
	if page, err := io.ReadAll(response.Body); err != nil || string(page) != "hello\n" {
		return fmt.Errorf("from %s: %s: %s %q: %v", t.from, t.url, response.Status, page, err)
	}
	return nil
}

// underLoad requests the targets in turn for as long as work takes, and at least requestsMin times. No request may fail.
func underLoad(t *testing.T, targets []target, work func()) {
	t.Helper()
	for _, target := range targets {
		await(t, "", func() (string, error) { return "", target.fetch() })
	}
	var (
		sent, failed atomic.Int64
		done         atomic.Bool
		running      sync.WaitGroup
	)
	for range clients {
		running.Go(func() {
			for pace := time.Tick(requestEvery); !done.Load() || sent.Load() < requestsMin && !t.Failed(); <-pace {
				if err := targets[int(sent.Add(1))%len(targets)].fetch(); err != nil && failed.Add(1) <= failuresShown {
					t.Errorf("%s %v", time.Now().Format(time.StampMilli), err)
				}
			}
		})
	}
	began := time.Now()
	defer func() {
		took, during := time.Since(began), sent.Load()
		done.Store(true)
		running.Wait()
		t.Logf("%d requests, %d of them in the %.0f s of the update: %d failed", sent.Load(), during, took.Seconds(), failed.Load())
	}()
	work()
}
