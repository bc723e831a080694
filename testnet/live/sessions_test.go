package live

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
)

// The in-memory mesh has no limits of its own, but libp2p and QUIC do.
func TestTwoHundredLogsThroughAnotherNode(t *testing.T) {
	const sessions = 200
	f := upFleet(t, holonProgram, 2)
	want := sleepers{replicas: 1}
	f.on("n1", "cordon", "n1")
	f.awaitOutput("n2", "true", "get", "node", "n1", "-o", "jsonpath={.spec.unschedulable}")
	f.deploy("n1", want)
	f.settle("the pod", side{f.nodes, want})
	path := podsPath + "/" + f.on("n1", "get", "pods", "-o", "jsonpath={.items[0].metadata.name}") + "/log"

	ctx, hangUp := context.WithCancel(f.ctx)
	var followers sync.WaitGroup
	defer followers.Wait()
	defer hangUp()
	opened := make(chan error, sessions)
	for range sessions {
		followers.Go(func() {
			err := f.call(ctx, "n1", http.MethodGet, path+"?follow=true", func(body io.Reader) error {
				if line, err := bufio.NewReader(body).ReadString('\n'); line != "asleep\n" {
					return fmt.Errorf("the log begins with %q: %v", line, err)
				}
				opened <- nil
				<-ctx.Done()
				return nil
			})
			if err != nil {
				opened <- err
			}
		})
	}
	for i := range sessions {
		if err := <-opened; err != nil {
			t.Fatalf("after %d sessions: %v", i, err)
		}
	}
	oneMore := func() error { return f.call(f.ctx, "n1", http.MethodGet, path, discard) }
	if err := oneMore(); err == nil || !strings.Contains(err.Error(), "429 Too Many Requests") {
		t.Errorf("one more session: %v", err)
	}
	hangUp()
	f.await("room for another session", oneMore)
}
