//go:build install

package install

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	requestsMin   = 10_000
	clients       = 4
	requestEvery  = 15 * time.Millisecond // of one client
	failuresShown = 10
)

// Each request has a connection of its own, so none is ever retried.
var browser = http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func fetch(url string) error {
	response, err := browser.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if page, err := io.ReadAll(response.Body); err != nil || string(page) != "hello\n" {
		return fmt.Errorf("%s: %s %q: %v", url, response.Status, page, err)
	}
	return nil
}

// underLoad requests the URLs in turn for as long as work takes, and at least requestsMin times. No request may fail.
func underLoad(t *testing.T, urls []string, work func()) {
	t.Helper()
	for _, url := range urls {
		await(t, "", func() (string, error) { return "", fetch(url) })
	}
	var (
		sent, failed atomic.Int64
		done         atomic.Bool
		running      sync.WaitGroup
	)
	for range clients {
		running.Go(func() {
			for pace := time.Tick(requestEvery); !done.Load() || sent.Load() < requestsMin && !t.Failed(); <-pace {
				if err := fetch(urls[int(sent.Add(1))%len(urls)]); err != nil && failed.Add(1) <= failuresShown {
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
