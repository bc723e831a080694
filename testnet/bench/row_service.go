package main

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"time"

	"holon/node/network"
)

const (
	carriedBytes = "bytes from a pod, one connection"
	directly     = "directly"
	tripBytes    = 64
)

// toStream makes a Service that leads to podStream.
func (n *serviceNode) toStream(ctx context.Context) (string, error) {
	s := serviceOf(1, 1, netip.MustParseAddrPort(podStream))
	return entrance(&s), n.tell(ctx, network.Update{Services: []network.Service{s}})
}

// carriedData is the row service: what a connection through a Service carries beside one to the pod itself.
func carriedData(ctx context.Context, n *serviceNode, length time.Duration) ([]beside, error) {
	service, err := n.toStream(ctx)
	if err != nil {
		return nil, err
	}
	var cost float64
	before, err := cpuSeconds([]int{n.pid()})
	if err != nil {
		return nil, err
	}
	found, err := compareData(ctx, service, podStream, length, func(rate float64) (err error) {
		after, err := cpuSeconds([]int{n.pid()})
		cost = (after - before) * 1e9 / (rate * length.Seconds())
		return err
	})
	return append(found, beside{"- processor time of the network process for 1 GB", "s", "", cost, 0}), err
}

// compareData takes a way to a pod and the direct one in turn. carried is called between the two, with the bytes that
// came in a second.
func compareData(ctx context.Context, service, pod string, length time.Duration, carried func(rate float64) error) ([]beside, error) {
	rate, err := readingRate(ctx, service, length)
	if err != nil {
		return nil, err
	}
	if err := carried(rate); err != nil {
		return nil, err
	}
	direct, err := readingRate(ctx, pod, length)
	if err != nil {
		return nil, err
	}
	trips, err := roundTrips(ctx, service, length)
	if err != nil {
		return nil, err
	}
	directTrips, err := roundTrips(ctx, pod, length)
	if err != nil {
		return nil, err
	}
	what := fmt.Sprintf("round trip of %d bytes", tripBytes)
	return []beside{
		{carriedBytes, "MB/s", directly, rate / 1e6, direct / 1e6},
		{what + ", p50", "us", directly, trips.quantile(0.5), directTrips.quantile(0.5)},
		{what + ", p99", "us", directly, trips.quantile(0.99), directTrips.quantile(0.99)},
	}, nil
}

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
