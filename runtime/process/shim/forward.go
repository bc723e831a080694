package shim

import (
	"io"
	"net"
	"sync"
	"time"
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
		go f.carryUDP(conn)
		return nil
	}
	l, err := net.Listen("tcp", f.Listen.Address())
	if err != nil {
		return err
	}
	go f.carryTCP(l)
	return nil
}

// carryTCP takes connections, at most forwardConnsMax at once: further ones
// wait in the kernel's queue.
func (f Forward) carryTCP(l net.Listener) {
	slots := make(chan struct{}, forwardConnsMax)
	for {
		slots <- struct{}{}
		conn, err := l.Accept()
		if err != nil {
			<-slots
			// Out of file descriptors, for one; the next connection may do.
			time.Sleep(10 * time.Millisecond)
			continue
		}
		go func() {
			defer func() { <-slots }()
			f.carryConn(conn.(*net.TCPConn))
		}()
	}
}

func (f Forward) carryConn(client *net.TCPConn) {
	defer client.Close()
	c, err := net.DialTimeout("tcp", f.Target.Address(), 5*time.Second)
	if err != nil {
		_ = client.SetLinger(0) // the client sees a reset, as from a closed port
		return
	}
	server := c.(*net.TCPConn)
	defer server.Close()
	var wg sync.WaitGroup
	half := func(to, from *net.TCPConn) {
		_, _ = io.Copy(to, from)
		_ = to.CloseWrite()
	}
	wg.Go(func() { half(server, client) })
	wg.Go(func() { half(client, server) })
	wg.Wait()
}

// carryUDP keeps one socket per client, so that answers find their way back.
func (f Forward) carryUDP(conn net.PacketConn) {
	var mu sync.Mutex
	sessions := map[string]net.Conn{}
	buf := make([]byte, 64<<10)
	for {
		n, client, err := conn.ReadFrom(buf)
		if err != nil {
			time.Sleep(10 * time.Millisecond) // an ICMP error of a former answer, for one
			continue
		}
		key := client.String()
		mu.Lock()
		server := sessions[key]
		if server == nil && len(sessions) < forwardSessionsMax {
			if server, err = net.Dial("udp", f.Target.Address()); err == nil {
				sessions[key] = server
				go func() {
					answerUDP(conn, client, server)
					mu.Lock()
					delete(sessions, key)
					mu.Unlock()
				}()
			} else {
				server = nil
			}
		}
		mu.Unlock()
		if server != nil {
			_ = server.SetReadDeadline(time.Now().Add(forwardSessionIdle))
			_, _ = server.Write(buf[:n])
		}
	}
}

// answerUDP carries answers to one client until none has come for a while.
func answerUDP(conn net.PacketConn, client net.Addr, server net.Conn) {
	defer server.Close()
	buf := make([]byte, 64<<10)
	for {
		n, err := server.Read(buf)
		if err != nil {
			return
		}
		_, _ = conn.WriteTo(buf[:n], client)
		_ = server.SetReadDeadline(time.Now().Add(forwardSessionIdle))
	}
}
