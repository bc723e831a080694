package route

import (
	"errors"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// A Disguise is an entry of conntrack that is written before the first packet of an IPv4 connection from this host. It makes
// the connection arrive from another address, and brings the replies back. No rule or route is needed, so nothing has to be
// removed after a crash: the entry expires like any other. The kernel translates only while some table has a chain for NAT.
type Disguise struct {
	From, To netip.AddrPort
	As       netip.Addr
	UDP      bool
}

// unusedFor is how long an entry waits for its first packet. From then on, the kernel's own timeouts apply.
const unusedFor = 10 * time.Second

// Attributes that the library has no names for.
const (
	ctaNATSource = 6 // CTA_NAT_SRC
	ctaNATMinIP  = 1 // CTA_NAT_V4_MINIP
	ctaNATMaxIP  = 2 // CTA_NAT_V4_MAXIP
)

// ErrInUse says that conntrack has an open connection between the same two ports.
var ErrInUse = errors.New("conntrack has such a connection")

// Begin writes the entry for a TCP connection, in place of one that has ended. Of all processes that ask for the same two ports,
// one gets them and the others get ErrInUse.
func (d Disguise) Begin() error {
	err := d.create()
	if !errors.Is(err, unix.EEXIST) {
		return err
	}
	old, err := d.find()
	if err == nil && old.ended {
		// With its ID, so that this cannot hit an entry that another process has written since.
		if _, err = d.ask(nl.IPCTNL_MSG_CT_DELETE, 0, nl.NewRtAttr(nl.CTA_ID, old.id)); err == nil {
			err = d.create()
		}
	} else if err == nil {
		return ErrInUse
	}
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EEXIST) {
		return ErrInUse
	}
	return err
}

// Ensure writes the entry unless it is there, in place of any other. The caller has to be alone on the port From.
func (d Disguise) Ensure() error {
	switch old, err := d.find(); {
	case err == nil && old.as == d.As:
		return nil
	case err == nil:
		d.End()
	case !errors.Is(err, unix.ENOENT):
		return err
	}
	return d.create()
}

// End deletes the entry early. If that fails, it expires.
func (d Disguise) End() { _, _ = d.ask(nl.IPCTNL_MSG_CT_DELETE, 0) }

// CanDisguise says why this kernel takes no such entries; nil: it does. No packet is sent.
func CanDisguise() error {
	at := func(last byte) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, last}), 9)
	}
	d := Disguise{From: at(1), To: at(2), As: at(3).Addr(), UDP: true}
	if err := d.create(); err != nil && !errors.Is(err, unix.EEXIST) { // another node of this host tries it, too
		return err
	}
	d.End()
	return nil
}

func (d Disguise) create() error {
	nat := nl.NewRtAttr(unix.NLA_F_NESTED|ctaNATSource, nil)
	nat.AddRtAttr(ctaNATMinIP, d.As.AsSlice())
	nat.AddRtAttr(ctaNATMaxIP, d.As.AsSlice())
	attributes := []*nl.RtAttr{
		tuple(nl.CTA_TUPLE_REPLY, d.To, d.From, d.UDP), nat, nl.NewRtAttr(nl.CTA_TIMEOUT, nl.BEUint32Attr(uint32(unusedFor.Seconds()))),
	}
	if !d.UDP {
		attributes = append(attributes, liberalTCP()) // see Trust
	}
	_, err := d.ask(nl.IPCTNL_MSG_CT_NEW, unix.NLM_F_CREATE|unix.NLM_F_EXCL, attributes...)
	return err
}

// entry is what conntrack has for the two ports of a Disguise.
type entry struct {
	id    []byte
	as    netip.Addr
	ended bool // by FINs or a RST
}

func (d Disguise) find() (e entry, err error) {
	answer, err := d.ask(nl.IPCTNL_MSG_CT_GET, 0)
	if err != nil {
		return e, err
	}
	if len(answer) < nl.SizeofNfgenmsg {
		return e, errors.New("conntrack gives no entry and no error")
	}
	all := answer[nl.SizeofNfgenmsg:]
	e.id = attribute(all, nl.CTA_ID)
	e.as, _ = netip.AddrFromSlice(attribute(all, nl.CTA_TUPLE_REPLY, nl.CTA_TUPLE_IP, nl.CTA_IP_V4_DST))
	state := attribute(all, nl.CTA_PROTOINFO, nl.CTA_PROTOINFO_TCP, nl.CTA_PROTOINFO_TCP_STATE)
	const timeWait, closed = 7, 8 // TCP_CONNTRACK_TIME_WAIT and TCP_CONNTRACK_CLOSE
	e.ended = len(state) == 1 && (state[0] == timeWait || state[0] == closed)
	return e, nil
}

// attribute follows a path through nested attributes; nil: there is none.
func attribute(within []byte, path ...uint16) []byte {
	for _, kind := range path {
		all, _ := nl.ParseRouteAttr(within)
		within = nil
		for _, a := range all {
			if a.Attr.Type&^unix.NLA_F_NESTED == kind {
				within = a.Value
			}
		}
	}
	return within
}

func (d Disguise) ask(verb, flags int, more ...*nl.RtAttr) ([]byte, error) {
	return conntrackLine.ask(conntrackRequest(verb, flags, append(more, tuple(nl.CTA_TUPLE_ORIG, d.From, d.To, d.UDP))...))
}
