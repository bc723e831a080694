// Package wireguard carries packets between the pod subnets of hosts: by the kernel's WireGuard where there is one, else by
// wireguard-go. It is the only importer of their libraries.
//
// WireGuard does not say whether a tunnel works. So every node sends each peer an empty datagram at every beat, which also keeps
// NATs open, and looks at whose bytes have come.
package wireguard

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"holon/node/network"
	"holon/node/network/route"
)

// BeatEvery is how often Beat is to be called.
const BeatEvery = 4 * time.Second

const (
	discardPort = 9
	beatTimeout = 100 * time.Millisecond // for room in the socket: beats for peers that are gone wait there for a handshake
)

// Tunnel is this host's end of all tunnels. It is used by one goroutine at a time.
type Tunnel struct {
	device         device
	links          links
	within, subnet netip.Prefix
}

// Open makes the device, or takes over the one that the kernel has, and leads a range into it. It has no peers yet.
func Open(within netip.Prefix, o *network.Overlay) (*Tunnel, error) {
	d, err := openDevice(o.Port)
	if err != nil {
		return nil, err
	}
	t := &Tunnel{device: d, links: links{}, within: within, subnet: o.Subnet}
	err = d.configure(wgtypes.Config{PrivateKey: new(wgtypes.Key(o.Secret.WireGuard)), ListenPort: new(int(o.Port)), ReplacePeers: true})
	if err == nil {
		err = t.route()
	}
	if err != nil {
		d.close()
		return nil, fmt.Errorf("WireGuard on UDP port %d (--tunnel-port): %w", o.Port, err)
	}
	return t, nil
}

func (t *Tunnel) route() error {
	return route.Through(network.Tunnel, t.within, network.Gateway(t.subnet), beatAddress(t.subnet))
}

// InKernel reports whether packets pass without this process.
func (t *Tunnel) InKernel() bool {
	_, is := t.device.(kernel)
	return is
}

// Follow replaces the peers.
func (t *Tunnel) Follow(peers []network.Peer) error {
	if changes := t.links.follow(peers); len(changes) > 0 {
		return t.apply(changes)
	}
	return nil
}

// Beat finds out who is heard, and puts back routes that somebody has removed. After an error the tunnel is to be opened anew.
func (t *Tunnel) Beat() error {
	if err := t.route(); err != nil {
		return err
	}
	received, err := t.device.received()
	if err != nil {
		return fmt.Errorf("read the device %s: %w", network.Tunnel, err)
	}
	return t.apply(t.links.beat(received))
}

// apply changes the device and greets the peers, which begins the handshakes that are due.
func (t *Tunnel) apply(changes []wgtypes.PeerConfig) error {
	if len(changes) > 0 {
		if err := t.device.configure(wgtypes.Config{Peers: changes}); err != nil {
			return fmt.Errorf("configure the device %s: %w", network.Tunnel, err)
		}
	}
	out, err := net.ListenUDP("udp4", &net.UDPAddr{IP: beatAddress(t.subnet).AsSlice()})
	if err != nil {
		return err
	}
	defer out.Close()
	for _, l := range t.links {
		if len(changes) == 0 && !l.wantsBeat() {
			continue
		}
		_ = out.SetWriteDeadline(time.Now().Add(beatTimeout))
		_, _ = out.WriteToUDPAddrPort(nil, netip.AddrPortFrom(beatAddress(l.Subnet), discardPort)) // a failure shows as silence
	}
	return nil
}

// Heard names the peers whose packets arrive directly, and those whose packets should have by now. New ones are in neither list.
func (t *Tunnel) Heard() (heard, unheard []string) {
	for _, l := range t.links {
		if l.heard() {
			heard = append(heard, l.Node)
		} else if l.silent >= l.silentMax() {
			unheard = append(unheard, l.Node)
		}
	}
	slices.Sort(heard)
	slices.Sort(unheard)
	return heard, unheard
}

// Close lets go of the device. The kernel's stays, for the next process.
func (t *Tunnel) Close() { t.device.close() }
