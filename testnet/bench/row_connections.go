package main

import (
	"context"
	"io"
	"time"
)

// connectionsMax bounds how many connections are made in turn: each leaves a port waiting for a while.
const connectionsMax = 5000

const newConnection = "connect, one byte there and back, one after the other"

// newConnections counts a connection as new until the pod has answered with a byte.
func newConnections(ctx context.Context, n *serviceNode, length time.Duration) ([]beside, error) {
	service, err := n.toStream(ctx)
	if err != nil {
		return nil, err
	}
	return compareConnections(ctx, service, podStream, length)
}

func compareConnections(ctx context.Context, service, pod string, length time.Duration) ([]beside, error) {
	var took [2]series
	for i, address := range []string{service, pod} {
		for end := time.Now().Add(length); time.Now().Before(end) && len(took[i]) < connectionsMax; {
			began := time.Now()
			if err := greet(ctx, address); err != nil {
				return nil, err
			}
			took[i] = append(took[i], micros(time.Since(began)))
		}
	}
	return []beside{
		{newConnection + ", p50", "us", directly, took[0].quantile(0.5), took[1].quantile(0.5)},
		{newConnection + ", p99", "us", directly, took[0].quantile(0.99), took[1].quantile(0.99)},
	}, nil
}

// greet connects, and hears of the pod.
func greet(ctx context.Context, address string) error {
	c, err := openStream(ctx, address, wantsEcho+".")
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = io.ReadFull(c, make([]byte, 1))
	return err
}
