package direct

import (
	"crypto/tls"
	"net"
)

// protocol is what is spoken inside: a request of package trunk, then the client's bytes.
const protocol = "holon/service/1"

type conn struct{ *tls.Conn }

// Reset ends a connection so that the other side does not take what it has for a whole answer.
func (c conn) Reset() error {
	if tcp, ok := c.NetConn().(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	return c.NetConn().Close()
}
