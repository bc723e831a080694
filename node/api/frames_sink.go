package api

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"holon/node/internal/kube/route"
)

// frameSink takes whole frames, several at a time.
type frameSink interface {
	io.Writer
	Flush() error
}

// serve begins the answer to a watch, as a chunked body or on a WebSocket, and calls send to write its events.
func (f *frameWriter) serve(w http.ResponseWriter, send func()) {
	if websocket.IsWebSocketUpgrade(f.r) {
		f.serveSocket(w, send)
		return
	}
	contentType := typeJSON
	if f.format.protobuf {
		contentType = typeProtobufWatch
	}
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(http.StatusOK)
	if f.out = route.Timed(w, frameTimeout); f.out.Flush() == nil {
		send()
	}
}

// clientMessageMax bounds a message from the client of a watch, which has nothing to say.
const clientMessageMax = 4 << 10

func (f *frameWriter) serveSocket(w http.ResponseWriter, send func()) {
	upgrader := websocket.Upgrader{CheckOrigin: httpstreamOrigin, Subprotocols: websocket.Subprotocols(f.r)}
	conn, err := upgrader.Upgrade(w, f.r, nil)
	if err != nil {
		return // the client has been told
	}
	conn.SetReadLimit(clientMessageMax)
	ctx, hungUp := context.WithCancel(f.r.Context())
	var reading sync.WaitGroup
	defer reading.Wait()
	defer func() { _ = conn.Close() }() // the client may have gone first
	reading.Go(func() {                 // only a read answers pings, and notices that the client has gone
		defer hungUp()
		for err := error(nil); err == nil; {
			_, _, err = conn.NextReader()
		}
	})
	defer context.AfterFunc(ctx, func() { _ = conn.NetConn().SetWriteDeadline(time.Now()) })()
	f.r, f.out = f.r.WithContext(ctx), socketSink{conn, f.format.protobuf}
	send()
	_ = conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""), time.Now().Add(flushTimeout))
}

// socketSink sends each event as one message: JSON as text, and protobuf without the length in front of it.
type socketSink struct {
	conn     *websocket.Conn
	protobuf bool
}

func (s socketSink) Flush() error { return nil }

func (s socketSink) Write(frames []byte) (int, error) {
	const lengthBytes = 4
	for rest := frames; len(rest) > 0; {
		kind, from, to := websocket.TextMessage, 0, bytes.IndexByte(rest, '\n')+1
		if s.protobuf {
			kind, from, to = websocket.BinaryMessage, lengthBytes, lengthBytes+int(binary.BigEndian.Uint32(rest))
		}
		_ = s.conn.SetWriteDeadline(time.Now().Add(frameTimeout)) // only notes the time
		if err := s.conn.WriteMessage(kind, rest[from:to]); err != nil {
			return len(frames) - len(rest), err
		}
		rest = rest[to:]
	}
	return len(frames), nil
}
