package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holon/testnet/live/hosts"
)

// edgeTraffic counts all frames on the hosts' cards, in both directions. Its one round holds two of the slowest things that nodes repeat.
func edgeTraffic(ctx context.Context, b *bench) (err error) {
	lan, _, err := b.newLAN(ctx, 7)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lan.Close(context.WithoutCancel(ctx))) }()
	for _, h := range lan.Hosts {
		h.Profile = "edge"
	}
	if err := errors.Join(lan.Found(ctx), sleep(ctx, time.Duration(b.scaled(90, 60))*time.Second)); err != nil {
		return err
	}
	before, err := carried(ctx, lan.Hosts)
	began := time.Now()
	if err := errors.Join(err, sleep(ctx, time.Duration(b.scaled(600, 60))*time.Second)); err != nil {
		return err
	}
	after, err := carried(ctx, lan.Hosts)
	b.figure("edge", "what an idle node of seven sends and receives in a day, with the profile `edge`", "MB", "", atMost("<= 30 MB", 30)).
		add(perDay((after-before)/float64(len(lan.Hosts)), began), 0)
	return err
}

// carried is how many bytes some hosts have sent and received. It fails if one has missed another, or its tunnel: that would be quiet too.
func carried(ctx context.Context, all []*hosts.Host) (sum float64, err error) {
	for _, h := range all {
		if n, err := h.Said("NodeUnreachable"); n > 0 || err != nil {
			return 0, errors.Join(err, fmt.Errorf("%s has called a node unreachable: %s", h.Name, h.Log()))
		}
		if n, err := h.Said("no tunnel to"); n > 0 || err != nil {
			return 0, errors.Join(err, fmt.Errorf("%s has lost a tunnel: %s", h.Name, h.Log()))
		}
		text, err := h.Enter(ctx, "", "awk", `$1 == "eth0:" { print $2 + $10 }`, "/proc/net/dev")
		var bytes float64
		if _, scanErr := fmt.Sscan(text, &bytes); err != nil || scanErr != nil {
			return 0, errors.Join(err, scanErr)
		}
		sum += bytes
	}
	return sum, nil
}
