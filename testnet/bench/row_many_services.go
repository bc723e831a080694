package main

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"holon/node/network"
)

const (
	servicesMany   = 1000
	servicesFew    = 10
	endpointsEach  = 10
	changedService = "a change of one of 1,000 Services is in effect"
	changesEvery   = 20 * time.Millisecond
)

// manyServices is the row many-services: what 1,000 Services take in the network process, and how long the change of one takes there:
// the endpoints of a Service whose pods are elsewhere become podStream, which has to answer then.
func manyServices(ctx context.Context, n *serviceNode, length time.Duration) ([]beside, error) {
	var memory [2]float64
	var took [2]series
	for i, count := range []int{servicesFew, servicesMany} {
		u := network.Update{Whole: true}
		for k := range count {
			u.Services = append(u.Services, serviceOf(k, endpointsEach, nobodyThere))
		}
		if err := n.tell(ctx, u); err != nil {
			return nil, err
		}
		if err := awaitSettled(ctx, []int{n.pid()}); err != nil {
			return nil, err
		}
		memory[i] = mebibytes([]int{n.pid()}, "VmRSS")
		var err error
		if took[i], err = n.changes(ctx, count, int(length/changesEvery)); err != nil {
			return nil, err
		}
	}
	few := fmt.Sprintf("%d Services", servicesFew)
	return []beside{
		{"RSS of the network process", "MiB", few, memory[1], memory[0]},
		{changedService + ", p50", "ms", few, took[1].quantile(0.5), took[0].quantile(0.5)},
		{changedService + ", p99", "ms", "", took[1].quantile(0.99), 0},
	}, nil
}

// nobodyThere is an address of loopback without a listener.
var nobodyThere = netip.MustParseAddrPort("127.9.0.1:7001")

// changes are the times, in ms, that the network process takes for one Service after the other.
func (n *serviceNode) changes(ctx context.Context, services, count int) (took series, err error) {
	for i := range count {
		if err := sleep(ctx, changesEvery); err != nil {
			return nil, err
		}
		s := serviceOf(i%services, endpointsEach, netip.MustParseAddrPort(podStream))
		s.Endpoints[i/services%endpointsEach].Ready = false // or it would be no change when its turn comes again
		began := time.Now()
		if err := n.tell(ctx, network.Update{Services: []network.Service{s}}); err != nil {
			return nil, err
		}
		took = append(took, millis(time.Since(began)))
		if err := greet(ctx, entrance(&s)); err != nil {
			return nil, fmt.Errorf("%s after its change: %w", s.Name, err)
		}
	}
	return took, nil
}
