// Package steer lets the network process answer at a port without taking that port from the host.
//
// A BPF program of the type sk_lookup runs when the kernel looks for the listener of a packet, and picks a private socket. That is
// after the host's firewall, which so judges the real port. A flush of nftables does not touch it, and it ends with the process.
//
// The tproxy of nftables would need no BPF, but the kernel forgets its choice for packets that come through a bridge while
// br_netfilter is on: those of all pods, and those of the LAN on a host with virtual machines.
package steer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"syscall"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/link"
	"golang.org/x/sys/unix"

	"holon/node/network"
)

// A Route leads some clients of an entry to a socket. All others are refused, whatever else listens there.
type Route struct {
	// Entry may have the unspecified address, for all addresses of both families that have no route of their own.
	network.Entry
	Socket  syscall.Conn
	Clients []netip.Prefix
}

// Table is the routes of one process. Where those of two processes overlap, the later one gets the clients.
type Table struct{ link link.Link }

// Check says why this process cannot steer; nil: it can.
func Check() error {
	var t Table
	defer t.Close()
	return t.write(nil, netip.IPv4Unspecified())
}

// Set replaces all routes at once. Routes for all addresses leave out the IPv4 address spared.
func (t *Table) Set(routes []Route, spared netip.Addr) error {
	if len(routes) == 0 {
		t.Close()
		return nil
	}
	return t.write(routes, spared)
}

// Close takes all routes away. Connections that are open need none.
func (t *Table) Close() {
	if t.link != nil {
		_ = t.link.Close()
		t.link = nil
	}
}

func (t *Table) write(routes []Route, spared netip.Addr) error {
	slots := slotsOf(routes)
	clients, err := ebpf.NewMap(&ebpf.MapSpec{
		Name: "holon_clients", Type: ebpf.LPMTrie, KeySize: keyBytes, ValueSize: 4, MaxEntries: uint32(len(slots) + 1), Flags: unix.BPF_F_NO_PREALLOC,
	})
	if err != nil {
		return reason("create a BPF map", err)
	}
	defer func() { _ = clients.Close() }() // the link keeps the program, and that its maps
	sockets, err := ebpf.NewMap(&ebpf.MapSpec{Name: "holon_sockets", Type: ebpf.SockMap, KeySize: 4, ValueSize: 8, MaxEntries: uint32(len(routes) + 1)})
	if err != nil {
		return reason("create a BPF map of sockets", err)
	}
	defer func() { _ = sockets.Close() }()
	for k, slot := range slots {
		if err := clients.Put(k[:], slot); err != nil {
			return reason("fill a BPF map", err)
		}
	}
	for slot, r := range routes {
		if err := control(r.Socket, func(fd int) error { return sockets.Put(uint32(slot), uint64(fd)) }); err != nil {
			return reason("put a socket into a BPF map", err)
		}
	}
	program, err := ebpf.NewProgram(&ebpf.ProgramSpec{
		Name: "holon_steer", Type: ebpf.SkLookup, AttachType: ebpf.AttachSkLookup, Instructions: instructions(clients, sockets, spared),
	})
	if err != nil {
		return reason("load a BPF program", err)
	}
	defer func() { _ = program.Close() }()
	return reason("attach a BPF program", t.attach(program))
}

func (t *Table) attach(program *ebpf.Program) error {
	if t.link != nil {
		return t.link.Update(program) // which keeps its place among those of other processes
	}
	namespace, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer namespace.Close()
	attached, err := link.AttachNetNs(int(namespace.Fd()), program)
	if err == nil {
		t.link = attached
	}
	return err
}

// reason leaves out the library's guesses at the cause.
func reason(doing string, err error) error {
	if number := syscall.Errno(0); errors.As(err, &number) {
		err = number
	}
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// A key of the map of clients, in which the longest prefix wins. An IPv4 address takes the first four bytes of its place.
type key [keyBytes]byte

const (
	keyBits     = 0 // how much of the rest counts
	keyPort     = 4
	keyProtocol = 6
	keyFamily   = 7
	keyCalled   = 8
	keyClient   = 24
	keyBytes    = 40
)

// nobody is a slot without a socket.
const nobody = math.MaxUint32

// slotsOf gives the clients of each route its index.
func slotsOf(routes []Route) map[key]uint32 {
	slots := map[key]uint32{}
	for slot, r := range routes {
		add := func(from netip.Prefix, slot uint32) {
			if r.Addr().IsUnspecified() || r.Addr().Is4() == from.Addr().Is4() {
				slots[keyOf(r.Entry, from.Masked())] = slot
			}
		}
		add(netip.PrefixFrom(netip.IPv4Unspecified(), 0), nobody)
		add(netip.PrefixFrom(netip.IPv6Unspecified(), 0), nobody)
		for _, from := range r.Clients {
			add(from, uint32(slot))
		}
	}
	return slots
}

func keyOf(at network.Entry, from netip.Prefix) (k key) {
	binary.NativeEndian.PutUint32(k[keyBits:], uint32(8*(keyClient-keyPort)+from.Bits()))
	binary.NativeEndian.PutUint16(k[keyPort:], at.Port())
	k[keyProtocol], k[keyFamily] = unix.IPPROTO_TCP, unix.AF_INET6
	if at.UDP {
		k[keyProtocol] = unix.IPPROTO_UDP
	}
	if from.Addr().Is4() {
		k[keyFamily] = unix.AF_INET
	}
	copy(k[keyCalled:], at.Addr().AsSlice())
	copy(k[keyClient:], from.Addr().AsSlice())
	return k
}
