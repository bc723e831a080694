package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"syscall"
	"time"

	"holon/node/network"
	"holon/node/network/listen"
	"holon/node/network/nft"
	"holon/node/network/proxy"
	"holon/node/network/route"
)

const (
	// Private ports are counted down from the highest, where programs have none of their own.
	doorPortMax  = math.MaxUint16
	doorPortMin  = 1 << 15
	unclaimEvery = 5 * time.Second
)

// doors gives the proxy and the name server their sockets without taking the ports of Services from the host. The range of
// Services is routed into a dead end, and nftables redirects each of its ports to a private one. It is a proxy.Sockets.
type doors struct {
	place network.Place
	table nft.Doors
	// lacks is why the kernel cannot redirect. The range is then the host's own, and sockets have the Services' addresses.
	lacks error

	ports map[network.Entry]uint16
	// used are the private ports that are open (true), or that the kernel may still send another Service's clients to (false).
	used    map[uint16]bool
	pending bool // the table does not have the ports yet
	astray  bool // conntrack may have flows that miss their door
	blind   bool // it may have missed segments of connections

	claimed   bool // a version without doors has made the range local, and its connections may still need that
	unclaimed time.Time
}

// claim sets the host's routes up.
func (d *doors) claim(place network.Place) (err error) {
	*d = doors{place: place, lacks: nft.CanRedirect(), ports: map[network.Entry]uint16{}, used: map[uint16]bool{}}
	if d.lacks != nil {
		return route.Claim(place.Local)
	}
	for _, port := range nft.DoorPorts(place.Local) {
		d.used[port] = false
	}
	d.claimed, err = route.Divert(place.Local)
	return err
}

func (d *doors) release() error {
	local := d.place.Local
	err := errors.Join(route.Release(local), d.table.Close(local))
	*d = doors{}
	return err
}

func (d *doors) problems() []network.Problem {
	if d.lacks == nil {
		return nil
	}
	return []network.Problem{{Text: fmt.Sprintf("each takes its port from this host, or loses it to a program there, "+
		"because the kernel cannot redirect (%v); use a kernel with nf_tables, nft_nat and nft_reject", d.lacks)}}
}

// Listen implements proxy.Sockets.
func (d *doors) Listen(at netip.AddrPort) (l net.Listener, err error) {
	if d.lacks != nil {
		return proxy.OnHost{}.Listen(at)
	}
	err = d.open(network.Entry{AddrPort: at}, func(private string) (err error) {
		l, err = listen.Marked(nft.DoorMark).Listen(context.Background(), "tcp4", private)
		return err
	})
	return l, err
}

// ListenUDP implements proxy.Sockets.
func (d *doors) ListenUDP(at netip.AddrPort) (c *net.UDPConn, err error) {
	if d.lacks != nil {
		return proxy.OnHost{}.ListenUDP(at)
	}
	err = d.open(network.Entry{AddrPort: at, UDP: true}, func(private string) error {
		packets, err := listen.Marked(nft.DoorMark).ListenPacket(context.Background(), "udp4", private)
		c, _ = packets.(*net.UDPConn)
		return err
	})
	return c, err
}

// open finds a private port for an entry.
func (d *doors) open(at network.Entry, bind func(private string) error) error {
	for port := uint16(doorPortMax); port >= doorPortMin; port-- {
		if _, used := d.used[port]; used {
			continue
		}
		err := bind(netip.AddrPortFrom(d.place.Door(), port).String())
		if errors.Is(err, syscall.EADDRINUSE) {
			d.used[port] = false // or each of a thousand doors would try it
			continue
		}
		if err == nil {
			d.ports[at], d.used[port] = port, true
			d.pending, d.astray = true, d.astray || at.UDP
		}
		return err
	}
	return fmt.Errorf("all private ports from %d to %d are taken", doorPortMin, doorPortMax)
}

// Closed implements proxy.Sockets.
func (d *doors) Closed(at network.Entry) {
	if port, open := d.ports[at]; open {
		delete(d.ports, at)
		d.used[port] = false
		d.pending, d.astray = true, d.astray || at.UDP
	}
}

// commit tells the kernel of the doors that were opened and closed.
func (d *doors) commit() error {
	if !d.pending {
		return nil
	}
	anew, err := d.table.Follow(d.place, d.ports)
	d.pending, d.astray, d.blind = err != nil, d.astray || anew, d.blind || anew
	return err
}

// keepDoors restores the table after a flush, also while there is no daemon, and clears up behind changes.
func (p *path) keepDoors(socket *control) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d := &p.doors
	if len(d.ports) == 0 {
		return
	}
	if !d.table.Intact() {
		if !socket.inCharge() {
			return // the table is the next agent's
		}
		d.pending = true
	}
	if d.commit() != nil {
		return // the answer to the next update tells
	}
	if err := errors.Join(d.sweep(), d.unclaim()); err != nil {
		p.cfg.Log.Warn("some clients of Services may have to connect again", "error", err)
	}
}

// sweep makes conntrack forget the flows that began before their door was there, or whose door has moved. A client
// that keeps sending from one port would never get through otherwise. Then the ports of closed doors are free.
func (d *doors) sweep() (err error) {
	if d.astray {
		d.astray = false
		err = route.Forget(func(f route.Flow) bool {
			switch {
			case !d.place.Local.Contains(f.Called.Addr()):
				return false
			case f.UDP:
				return f.Reached != netip.AddrPortFrom(d.place.Door(), d.ports[network.Entry{AddrPort: f.Called, UDP: true}])
			}
			return f.Opening && f.Reached == f.Called
		})
	}
	if d.blind {
		d.blind = false
		err = errors.Join(err, route.Trust(d.place.Local))
	}
	if len(d.used) > len(d.ports) {
		maps.DeleteFunc(d.used, func(_ uint16, open bool) bool { return !open })
	}
	return err
}

func (d *doors) unclaim() error {
	if !d.claimed || time.Since(d.unclaimed) < unclaimEvery {
		return nil
	}
	done, err := route.Unclaim(d.place.Local)
	if d.claimed, d.unclaimed = !done, time.Now(); err != nil {
		d.unclaimed = d.unclaimed.Add(drainMax) // it is not likely to pass, and is logged each time
	}
	return err
}
