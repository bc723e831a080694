package hostaddr

import (
	"errors"

	"golang.org/x/sys/unix"
)

const (
	noticesMax  = 4096 // read by one call of Any
	anywayEvery = 30   // calls of Any, of which one says yes regardless: the last Look may have failed
)

// Changes tells whether another Look is worth its cost, which grows with the number of interfaces.
// It belongs to one goroutine.
type Changes struct {
	socket int // negative: the kernel does not tell
	calls  int
}

// Watch subscribes to the kernel's notices of links, addresses and routes (rtnetlink(7)).
func Watch() *Changes {
	const groups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR | unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV6_ROUTE
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return &Changes{socket: -1}
	}
	c := &Changes{socket: socket}
	if unix.Bind(socket, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}) != nil {
		c.Close()
	}
	return c
}

// Any reports whether anything may have changed since the last call. In doubt it says yes, as it does
// the first time.
func (c *Changes) Any() bool {
	changed := c.calls%anywayEvery == 0
	c.calls++
	for range noticesMax {
		var start [1]byte // the rest of a notice is dropped
		if _, err := unix.Read(c.socket, start[:]); err != nil {
			return changed || !errors.Is(err, unix.EAGAIN)
		}
		changed = true
	}
	return true
}

// Again makes the next Any say yes, for a caller that could not act on a change.
func (c *Changes) Again() { c.calls = 0 }

// Close ends the subscription.
func (c *Changes) Close() {
	_ = unix.Close(c.socket) // nothing was written
	c.socket = -1
}
