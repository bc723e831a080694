package route

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"
)

// Reset ends the TCP connections that match, in a diverted range whose rules refuse what is not translated.
//
// A client believes a RST only with the right sequence number, which conntrack does not tell. So the connection is forgotten,
// and the client is sent a segment that makes no sense to it. It answers with its numbers, and the refusal of that answer has them.
func Reset(match func(Flow) bool) error {
	var flows []Flow
	err := Forget(func(f Flow) bool {
		if f.UDP || !match(f) {
			return false
		}
		flows = append(flows, f)
		return true
	})
	if len(flows) == 0 {
		return err
	}
	fd, failed := unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.IPPROTO_RAW)
	if failed != nil {
		return errors.Join(err, fmt.Errorf("open a raw socket: %w", failed))
	}
	defer func() { _ = unix.Close(fd) }()
	for _, f := range flows {
		if !f.Opening { // that client repeats its SYN, and gets another pod
			_ = unix.Sendto(fd, strayACK(f), 0, &unix.SockaddrInet4{Addr: f.Client.Addr().As4()}) // the client may be gone, too
		}
	}
	return err
}

// strayACK is a packet from the Service to the client whose sequence numbers are zero. The kernel completes the header of IP.
func strayACK(f Flow) []byte {
	const headerBytes, ack, ttl = 20, 0x10, 64
	addresses := slices.Concat(f.Called.Addr().AsSlice(), f.Client.Addr().AsSlice())
	segment := make([]byte, headerBytes)
	binary.BigEndian.PutUint16(segment[0:], f.Called.Port())
	binary.BigEndian.PutUint16(segment[2:], f.Client.Port())
	segment[12], segment[13] = headerBytes/4<<4, ack

	sum := uint32(unix.IPPROTO_TCP + headerBytes)
	for word := range slices.Chunk(slices.Concat(addresses, segment), 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
	}
	sum = sum>>16 + sum&0xffff
	binary.BigEndian.PutUint16(segment[16:], ^uint16(sum+sum>>16))
	return slices.Concat([]byte{0: 4<<4 | headerBytes/4, 8: ttl, 9: unix.IPPROTO_TCP, 11: 0}, addresses, segment)
}
