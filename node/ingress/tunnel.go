package ingress

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"holon/node/network/proxy"
)

// errJoined tells httputil.ReverseProxy to leave an answer alone. It would end a tunnel in an orderly way after a
// reset, and lose what a client has sent ahead of the answer.
var errJoined = errors.New("the connection has been a tunnel")

// join carries a connection that speaks something else than HTTP by now, until it ends or both sides are silent for too long.
func (e *exchange) join(answer *http.Response) error {
	asked, given := answer.Request.Header.Get("Upgrade"), answer.Header.Get("Upgrade")
	if asked == "" || !strings.EqualFold(asked, given) || e.link == nil {
		return fmt.Errorf("the pod switches to the protocol %q, and was asked for %q", given, asked)
	}
	e.tunnels.Add(1) // the server counts the connection no more
	defer e.tunnels.Done()
	conn, buffered, err := e.client.Hijack()
	if err != nil {
		return err
	}
	e.tunnel, e.status = true, answer.StatusCode
	ahead, _ := buffered.Peek(buffered.Reader.Buffered())
	client, pod := end{conn, io.MultiReader(bytes.NewReader(ahead), conn), e}, end{e.link, answer.Body, e}
	defer context.AfterFunc(answer.Request.Context(), func() { reset(client); reset(pod) })()
	e.pod.answering(e.route.Ingress.Options.Read)
	e.finishHeader(answer.Header)
	_ = conn.SetWriteDeadline(time.Now().Add(pieceTimeout))
	_, _ = buffered.WriteString("HTTP/1.1 101 Switching Protocols\r\n")
	_ = answer.Header.Write(buffered)
	_, _ = buffered.WriteString("\r\n")
	if buffered.Flush() != nil {
		reset(client)
		reset(pod)
		return errJoined
	}
	_ = conn.SetWriteDeadline(time.Time{})
	proxy.Join(client, pod)
	return errJoined
}

// end is one side of a tunnel.
type end struct {
	net.Conn
	from io.Reader // begins with what was read along with the header
	e    *exchange
}

func (t end) Read(b []byte) (int, error) {
	n, err := t.from.Read(b)
	t.moved()
	return n, err
}

func (t end) Write(b []byte) (int, error) {
	defer t.moved()
	return t.Conn.Write(b)
}

func (t end) moved() {
	t.e.seat.touch()
	t.e.pod.answering(t.e.route.Ingress.Options.Read)
}

func (t end) CloseWrite() error { return closeWrite(t.Conn) }
func (t end) NetConn() net.Conn { return t.Conn }
func (t end) Reset() error      { reset(t.Conn); return nil }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// reset ends a connection so that the other side knows that it was broken off.
func reset(c net.Conn) {
	switch c := c.(type) {
	case interface{ Reset() error }:
		_ = c.Reset()
	case interface{ SetLinger(int) error }:
		_ = c.SetLinger(0)
	case interface{ NetConn() net.Conn }:
		reset(c.NetConn())
	}
	_ = c.Close()
}
