package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	goruntime "runtime"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"
)

// Dial connects from the host's network.
func (h *Host) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = visit(h.first.id(), func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// visit runs do in the network of a process. It brings its thread back instead of letting it end: the hosts that a thread
// has started would end with it.
func visit(pid string, do func() error) error {
	goruntime.LockOSThread()
	defer goruntime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	away, err := os.Open("/proc/" + pid + "/ns/net")
	if err != nil {
		return err
	}
	defer away.Close()
	if err := unix.Setns(int(away.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(do(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}

// Fetch gets a page as a client on this host, over a connection of its own, so that nothing is ever retried.
// The URL has an address, not a name. Fetch and Lookup may be called from any goroutine while the host keeps its power.
func (h *Host) Fetch(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	answer, err := (&http.Transport{DialContext: h.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", url, answer.Status)
	}
	return string(page), err
}

// Lookup asks a name server once, by UDP, for the IPv4 address of a name, as a client on this host.
func (h *Host) Lookup(ctx context.Context, server netip.Addr, name string) (none netip.Addr, err error) {
	m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName(name + "."), Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}}}
	packet, err := m.AppendPack(make([]byte, 0, 512))
	if err != nil {
		return none, err
	}
	conn, err := h.Dial(ctx, "udp", netip.AddrPortFrom(server, 53).String())
	if err != nil {
		return none, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Write(packet); err != nil {
		return none, err
	}
	size, err := conn.Read(packet[:cap(packet)])
	if err := cmp.Or(err, m.Unpack(packet[:size])); err != nil {
		return none, err
	}
	for _, answer := range m.Answers {
		if a, ok := answer.Body.(*dnsmessage.AResource); ok {
			return netip.AddrFrom4(a.A), nil
		}
	}
	return none, fmt.Errorf("%s has no address: %v", name, m.RCode)
}

// Holders lists the hosts that have an address on their card, as their kernels say.
func Holders(ctx context.Context, among []*Host, address netip.Addr) (holders []*Host, err error) {
	for _, h := range among {
		if !h.first.running() {
			continue
		}
		out, err := h.Enter(ctx, "", "ip", "-brief", "address", "show", "dev", "eth0", "to", address.String())
		if err != nil {
			return nil, err
		}
		if out != "" {
			holders = append(holders, h)
		}
	}
	return holders, nil
}
