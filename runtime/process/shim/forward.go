package shim

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"holon/runtime/join"
	"holon/runtime/share"
)

// Forward is a host port that the shim carries to the pod's address for
// as long as the container runs.
type Forward struct {
	Listen, Target Listen
}

// Start begins to forward. The goroutines end with the shim.
func (f Forward) Start() error {
	if f.Listen.Protocol == "udp" {
		conn, err := net.ListenPacket("udp", f.Listen.Address())
		if err != nil {
			return err
		}
		go f.carryUDP(conn.(*net.UDPConn))
		return nil
	}
	l, err := net.Listen("tcp", f.Listen.Address())
	if err != nil {
		return err
	}
	go f.carryTCP(l)
	return nil
}

// carryTCP takes connections. Their clients share forwardConnsMax.
func (f Forward) carryTCP(l net.Listener) {
	seats := share.Table[struct{}, netip.Addr]{Max: forwardConnsMax, PerService: forwardConnsMax}
	for {
		client, err := l.Accept()
		if err != nil {
			// Out of file descriptors, for one; the next connection may do.
			time.Sleep(10 * time.Millisecond)
			continue
		}
		ctx, evict := context.WithCancel(context.Background())
		leave, _ := seats.Take(struct{}{}, client.RemoteAddr().(*net.TCPAddr).AddrPort().Addr(), share.Guest{
			Idle: func() time.Duration { return join.Idle(client) }, Patience: forwardPatience, Evict: evict,
		})
		if leave == nil {
			evict()
			join.Abort(client)
			continue
		}
		go func() {
			defer evict()
			defer leave()
			f.carryConn(ctx, client)
		}()
	}
}

func (f Forward) carryConn(ctx context.Context, client net.Conn) {
	server, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, "tcp", f.Target.Address())
	if err != nil {
		join.Abort(client) // as from a closed port
		return
	}
	defer context.AfterFunc(ctx, func() { join.Abort(client); join.Abort(server) })()
	join.Both(client, server)
}

// A session is the socket that one client has towards the pod, so that answers find their way back.
type session struct {
	net.Conn
	share.Clock
}

// carryUDP gives a new client the place of an idle one if there are too many.
func (f Forward) carryUDP(conn *net.UDPConn) {
	var sessions sync.Map // by netip.AddrPort
	seats := share.Table[struct{}, netip.Addr]{Max: forwardSessionsMax, PerService: forwardSessionsMax}
	buf := make([]byte, 64<<10)
	for {
		n, client, err := conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			time.Sleep(10 * time.Millisecond) // an ICMP error of a former answer, for one
			continue
		}
		known, _ := sessions.Load(client)
		s, _ := known.(*session)
		if s == nil {
			s = new(session)
			if s.Conn, err = net.Dial("udp", f.Target.Address()); err != nil {
				continue
			}
			sessions.Store(client, s)
			end := func() { sessions.CompareAndDelete(client, s); _ = s.Close() }
			leave, _ := seats.Take(struct{}{}, client.Addr(), share.Guest{Idle: s.Idle, Evict: end})
			go func() {
				defer leave()
				defer end()
				s.answer(conn, client)
			}()
		}
		s.touch()
		_, _ = s.Write(buf[:n])
	}
}

func (s *session) touch() {
	s.Touch()
	_ = s.SetReadDeadline(time.Now().Add(forwardSessionIdle))
}

// answer carries answers to the client until nothing has moved for a while.
func (s *session) answer(conn *net.UDPConn, client netip.AddrPort) {
	buf := make([]byte, 64<<10)
	for {
		n, err := s.Read(buf)
		if err != nil {
			return
		}
		_, _ = conn.WriteToUDPAddrPort(buf[:n], client)
		s.touch()
	}
}
