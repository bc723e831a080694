package proxy

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"holon/node/network"
)

// race connects to the first of some pods that answers. One that hesitates is not given up: the next is
// asked beside it. So a host that has just died costs a client tryTimeout and no more.
func (p *Proxy) race(ctx context.Context, pods []network.Target) (net.Conn, network.Target, error) {
	type answer struct {
		conn net.Conn
		from network.Target
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer, len(pods))
	var asked sync.WaitGroup
	defer func() {
		cancel()
		asked.Wait()
		close(answers)
		for late := range answers {
			if late.conn != nil {
				_ = late.conn.Close()
			}
		}
	}()
	next, open, last := 0, 0, network.ErrNoPod
	hesitates := time.NewTimer(tryTimeout)
	defer hesitates.Stop()
	ask := func() {
		if next == len(pods) {
			return
		}
		at := pods[next]
		next, open = next+1, open+1
		hesitates.Reset(tryTimeout)
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, answerTimeout)
			defer cancel()
			conn, err := p.dial(ctx, at)
			answers <- answer{conn, at, err}
		})
	}
	for ask(); open > 0; {
		select {
		case a := <-answers:
			if open--; a.err == nil {
				return a.conn, a.from, nil
			}
			last = fmt.Errorf("%s: %w", a.from, a.err)
			ask()
		case <-hesitates.C:
			ask()
		}
	}
	return nil, network.Target{}, last
}
