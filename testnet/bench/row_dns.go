package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"holon/node/network"
)

const answersPerSecond = "answers, 64 clients"

// answeredNames is the row dns: A records of 1,000 Services, asked for by UDP.
func answeredNames(ctx context.Context, n *serviceNode, length time.Duration) (found []beside, err error) {
	services := make([]network.Service, servicesMany)
	for i := range services {
		services[i] = serviceOf(i, 1, nobodyThere)
	}
	if err := n.tell(ctx, network.Update{Services: services}); err != nil {
		return nil, err
	}
	return found, withDnsmasq(ctx, services, func(dnsmasq *child) error {
		var rates, costs [2]float64
		for i, side := range []struct {
			ip  string
			pid int
		}{{servicePlace.DNS().String(), n.pid()}, {dnsmasqIP, dnsmasq.pid()}} {
			before, err := cpuSeconds([]int{side.pid})
			if err != nil {
				return err
			}
			if rates[i], err = nameRate(ctx, side.ip, services, length); err != nil {
				return fmt.Errorf("%s: %w", side.ip, err)
			}
			after, err := cpuSeconds([]int{side.pid})
			if err != nil {
				return err
			}
			costs[i] = (after - before) * 1e6 / (rates[i] * length.Seconds())
		}
		found = []beside{
			{answersPerSecond, "/s", "dnsmasq", rates[0], rates[1]},
			{"- processor time of the server for one", "us", "dnsmasq", costs[0], costs[1]},
		}
		return nil
	})
}

func dnsName(s *network.Service) string { return s.Name + "." + s.Namespace + ".svc.cluster.local" }

// nameRate is how many answers a second clients get that ask again as soon as they have one.
func nameRate(ctx context.Context, ip string, services []network.Service, length time.Duration) (float64, error) {
	questions, want := make([][]byte, len(services)), make([]netip.Addr, len(services))
	for i := range services {
		questions[i], want[i] = question(dnsName(&services[i])), servicePlace.Here(services[i].Address)
	}
	var answers atomic.Int64
	began := time.Now()
	err := inParallel(ctx, func(ctx context.Context, client int) error {
		c, err := (&net.Dialer{}).DialContext(ctx, "udp", net.JoinHostPort(ip, "53"))
		if err != nil {
			return err
		}
		defer c.Close()
		if err := c.SetDeadline(began.Add(length + answerPatience)); err != nil {
			return err
		}
		packet := make([]byte, 512)
		for i := client; time.Since(began) < length && ctx.Err() == nil; i++ {
			at := i % len(services)
			if _, err := c.Write(questions[at]); err != nil {
				return err
			}
			size, err := c.Read(packet)
			if err != nil {
				return err
			}
			if got := packet[:size]; !answeredBy(got, want[at]) {
				return fmt.Errorf("%s is answered by %x", dnsName(&services[at]), got)
			}
			answers.Add(1)
		}
		return nil
	})
	return float64(answers.Load()) / time.Since(began).Seconds(), err
}

// answerPatience is for an answer that is lost: on loopback none is, unless a server has too much to do.
const answerPatience = 2 * time.Second

// question asks for the A records of a name, as a packet (RFC 1035, section 4).
func question(name string) []byte {
	const recursionDesired, typeA, classIN = 1 << 8, 1, 1
	q := []byte{0, 1}
	for _, field := range []uint16{recursionDesired, 1, 0, 0, 0} { // one question, no records
		q = binary.BigEndian.AppendUint16(q, field)
	}
	for label := range strings.SplitSeq(name, ".") {
		q = append(append(q, byte(len(label))), label...)
	}
	return append(q, 0, 0, typeA, 0, classIN)
}

// answeredBy reports whether a packet holds one record, which ends with the address.
func answeredBy(packet []byte, a netip.Addr) bool {
	return len(packet) > 12 && packet[3]&0xf == 0 && binary.BigEndian.Uint16(packet[6:]) == 1 && bytes.HasSuffix(packet, a.AsSlice())
}
