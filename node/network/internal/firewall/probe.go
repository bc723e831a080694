package firewall

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/network"
	"holon/node/network/nft"
	"holon/node/network/route"
)

// settleTime lets the kernel finish packets that it has handed to another processor.
const settleTime = 50 * time.Millisecond

// blocked is a path on which a firewall drops packets, and where.
type blocked struct {
	path
	hook nft.Hook
}

// probe sends the packets of each path through the host's real firewall and sees which come out.
func probe(in *route.Injector, all []path) (found []blocked, err error) {
	id, port := uint16(rand.N(1<<16-1)+1), uint16(nft.FirstProbePort)
	byDevice, sources := map[string][][]byte{}, []netip.Addr{}
	for _, p := range all {
		for _, k := range p.packets {
			byDevice[k.device] = append(byDevice[k.device], k.encode(id, port))
			port++
			if !slices.Contains(sources, k.from) {
				sources = append(sources, k.from)
			}
		}
	}
	witness, err := nft.NewWitness(id, sources)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, nft.RemoveWitness()) }()
	for device, packets := range byDevice {
		if device == "" {
			err = sendFromHost(packets)
		} else if _, gone := net.InterfaceByName(device); gone == nil { // the bridge goes with the last pod
			err = in.Inject(device, packets)
		}
		if err != nil {
			return nil, err
		}
	}
	time.Sleep(settleTime)
	stopped, passed, err := witness.Stopped()
	port = nft.FirstProbePort
	for _, p := range all {
		hook, open := nft.Hook(""), false
		for range p.packets {
			hook, open = max(hook, stopped[port]), open || passed[port]
			port++
		}
		if hook != "" && !open {
			found = append(found, blocked{p, hook})
		}
	}
	return found, err
}

func sendFromHost(packets [][]byte) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	for _, p := range packets {
		_ = unix.Sendto(fd, p, 0, &unix.SockaddrInet4{Addr: [4]byte(p[16:20])}) // always fails: the firewall or the witness drops it
	}
	return nil
}

// encode makes a SYN or a datagram. Conntrack ignores one whose checksum is wrong.
func (k packet) encode(id, port uint16) []byte {
	be := binary.BigEndian
	segment, protocol, sumAt := make([]byte, 8), byte(unix.IPPROTO_UDP), 6
	be.PutUint16(segment[4:], 8)
	if k.protocol == "TCP" {
		segment, protocol, sumAt = make([]byte, 20), unix.IPPROTO_TCP, 16
		segment[7], segment[12], segment[13], segment[14] = 1, 5<<4, 0x02, 0xff // sequence number, header length, SYN, window
	}
	be.PutUint16(segment[0:], port)
	be.PutUint16(segment[2:], k.to.Port())
	addresses := slices.Concat(k.from.AsSlice(), k.to.Addr().AsSlice())
	be.PutUint16(segment[sumAt:], checksum(slices.Concat(addresses, []byte{0, protocol, 0, byte(len(segment))}, segment)))

	header := slices.Concat([]byte{0x45, 0, 0, byte(20 + len(segment)), byte(id >> 8), byte(id), 0x40, 0, 64, protocol, 0, 0}, addresses)
	be.PutUint16(header[10:], checksum(header))
	return slices.Concat(header, segment)
}

// checksum is that of RFC 1071, for an even number of bytes.
func checksum(data []byte) uint16 {
	sum := uint32(0)
	for pair := range slices.Chunk(data, 2) {
		sum += uint32(binary.BigEndian.Uint16(pair))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	return ^uint16(sum)
}

// lookAround reads the host's addresses, and picks a peer to stand for all.
func lookAround(o *network.Overlay) *surroundings {
	s := &surroundings{}
	devices, _ := net.Interfaces() // without them nothing is probed, and so nobody accused
	for _, d := range devices {
		addresses, _ := d.Addrs()
		for _, a := range addresses {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().Is4() {
				s.links = append(s.links, link{d.Name, prefix})
			}
		}
	}
	for _, p := range o.Peers {
		if !p.Address.Is4() {
			continue
		}
		if c, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(p.Endpoint())); err == nil { // sends nothing
			s.peer, s.toPeer = p, c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
			c.Close()
			break
		}
	}
	return s
}
