package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"holon/node/network"
)

const (
	pageHost       = "web.example"
	pagesPerSecond = "pages of 1,000 bytes, 64 connections"
)

func pages(ctx context.Context, b *bench) error {
	for range b.rounds {
		var found []beside
		if err := b.inNamespace(ctx, fmt.Sprint("pages ", b.scaled(6, 2), "s"), &found); err != nil {
			return err
		}
		b.addBeside("pages", found, map[string]goal{pagesPerSecond: atLeast(">= 0.5x", 0.5)})
	}
	return nil
}

func pagesJob(ctx context.Context, b *bench, job string) (any, error) {
	length, err := time.ParseDuration(job)
	if err != nil {
		return nil, err
	}
	var found []beside
	err = withServiceNode(ctx, b.holon, func(n *serviceNode) (err error) {
		found, err = smallPages(ctx, n, length)
		return err
	})
	return found, err
}

// smallPages gets the same page of the same pod through an Ingress and through nginx.
func smallPages(ctx context.Context, n *serviceNode, length time.Duration) (found []beside, err error) {
	s := serviceOf(1, 1, netip.MustParseAddrPort(podPage))
	web := network.Ingress{
		Namespace: serviceNamespace, Name: "web", Options: network.HTTPOptions{Protocol: "HTTP", Connect: 5 * time.Second, Send: time.Minute, Read: time.Minute},
		Rules: []network.HTTPRule{{Host: pageHost, Match: network.PathPrefix, Path: "/", Service: s.Name, Port: servicePort}},
	}
	if err := n.tell(ctx, network.Update{Services: []network.Service{s}, HTTP: &network.HTTP{Ingresses: []network.Ingress{web}}}); err != nil {
		return nil, err
	}
	return found, withNginx(ctx, pageHost, func(nginx *child) error {
		family, err := nginx.family()
		if err != nil {
			return err
		}
		var rates, costs [2]float64
		for i, side := range []struct {
			address string
			pids    []int
		}{{netip.AddrPortFrom(servicePlace.NodePorts[0], 80).String(), []int{n.pid()}}, {nginxAt, family}} {
			if _, err := pageRate(ctx, side.address, length/4); err != nil { // connections to the pod, and room for all
				return err
			}
			before, err := cpuSeconds(side.pids)
			if err != nil {
				return err
			}
			if rates[i], err = pageRate(ctx, side.address, length); err != nil {
				return fmt.Errorf("through %s: %w", side.address, err)
			}
			after, err := cpuSeconds(side.pids)
			if err != nil {
				return err
			}
			costs[i] = (after - before) * 1e6 / (rates[i] * length.Seconds())
		}
		found = []beside{
			{pagesPerSecond, "/s", "nginx", rates[0], rates[1]},
			{"- processor time of the proxy for one", "us", "nginx", costs[0], costs[1]},
		}
		return nil
	})
}

// pageRate is how many pages a second clients get that ask again as soon as they have one.
func pageRate(ctx context.Context, address string, length time.Duration) (float64, error) {
	var pages atomic.Int64
	began := time.Now()
	err := inParallel(ctx, func(ctx context.Context, _ int) error {
		c, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		defer c.Close()
		answers := bufio.NewReader(c)
		for time.Since(began) < length && ctx.Err() == nil {
			if err := getPage(c, answers); err != nil {
				return err
			}
			pages.Add(1)
		}
		return nil
	})
	return float64(pages.Load()) / time.Since(began).Seconds(), err
}

// getPage is less work than net/http's client, which would take the cores from who is measured.
func getPage(c net.Conn, answers *bufio.Reader) error {
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: "+pageHost+"\r\nUser-Agent: bench\r\n\r\n"); err != nil {
		return err
	}
	answer, err := http.ReadResponse(answers, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	got, err := io.Copy(io.Discard, answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || got != pageBytes || answer.Close) {
		err = fmt.Errorf("%s, %d bytes, the last one: %t", answer.Status, got, answer.Close)
	}
	return err
}
