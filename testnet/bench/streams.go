package main

import (
	"context"
	"io"
	"time"
)

// connectionsMax bounds how many connections are made in turn: each leaves a port waiting for a while.
const connectionsMax = 5000

const newConnection = "connect, one byte there and back, one after the other"

// compareConnections counts a connection as new until the pod has answered with a byte.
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

const (
	carriedBytes = "bytes from a pod, one connection"
	directly     = "directly"
	tripBytes    = 64
)

// readingRate is how many bytes come in a second.
func readingRate(ctx context.Context, address string, length time.Duration) (float64, error) {
	c, err := openStream(ctx, address, wantsData)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	buffer, total := make([]byte, chunk), 0
	began := time.Now()
	for time.Since(began) < length && ctx.Err() == nil {
		n, err := c.Read(buffer)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return float64(total) / time.Since(began).Seconds(), ctx.Err()
}

// roundTrips are the times, in microseconds, until a few bytes have come back.
func roundTrips(ctx context.Context, address string, length time.Duration) (took series, err error) {
	c, err := openStream(ctx, address, wantsEcho)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	buffer := make([]byte, tripBytes)
	for end := time.Now().Add(length); time.Now().Before(end) && ctx.Err() == nil; {
		began := time.Now()
		if _, err := c.Write(buffer); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(c, buffer); err != nil {
			return nil, err
		}
		took = append(took, micros(time.Since(began)))
	}
	return took, ctx.Err()
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
