package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/httpstream"
	"k8s.io/apimachinery/pkg/util/httpstream/spdy"
	"k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/apimachinery/pkg/util/remotecommand"
	tunnel "k8s.io/client-go/tools/portforward"

	"holon/node/api/access"
	"holon/node/api/holonv1"
)

const (
	// forwardsMax bounds the connections that one client has forwarded at once.
	forwardsMax = 256
	// forwardPairTimeout is how long a client may take to open both streams of a
	// connection.
	forwardPairTimeout = 30 * time.Second
)

// tunnelled are the names under which clients speak SPDY inside a WebSocket.
var tunnelled = []string{portforward.WebsocketsSPDYTunnelingPortForwardV1, "v2." + portforward.PortForwardV1Name}

// portForward carries connections to ports of a pod: by SPDY/3.1, by itself or inside a
// WebSocket (KEP-4006), as many as the client opens, or by the channels of a WebSocket, one to
// each port that it names.
func (h *streamHandlers) portForward(w http.ResponseWriter, r *http.Request, t *target) error {
	pod, err := h.awaitPod(r.Context(), t, canConnect)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	f := &forwarding{streams: h, target: t, pod: pod, ctx: ctx, halves: map[string]*forward{}}
	defer f.all.Wait()
	defer cancel()
	open := f.openSPDY
	switch {
	case websocket.IsWebSocketUpgrade(r) && speaksTunnel(r):
		open = f.openTunnel
	case websocket.IsWebSocketUpgrade(r):
		return f.serveChannels(w, r)
	case !httpstream.IsUpgradeRequest(r):
		return apierrors.NewBadRequest("port-forward needs a connection upgrade to SPDY/3.1, by itself or inside a WebSocket, or to a WebSocket of v4.channel.k8s.io")
	}
	conn, err := open(w, r)
	if err != nil {
		h.log.Debug("port-forward could not be set up", "pod", t.name, "err", err)
		return nil // the library has answered, or there is no longer a connection to answer on
	}
	defer conn.Close()
	f.mu.Lock()
	f.conn = conn
	f.mu.Unlock()
	conn.SetIdleTimeout(remotecommand.DefaultStreamCreationTimeout + execIdleMax)
	select {
	case <-conn.CloseChan():
	case <-ctx.Done():
	}
	return nil
}

// forwarding is one client's connections to a pod.
type forwarding struct {
	streams *streamHandlers
	target  *target
	pod     *corev1.Pod
	ctx     context.Context
	all     sync.WaitGroup

	mu     sync.Mutex
	conn   httpstream.Connection // nil: not opened yet, or channels
	count  int
	halves map[string]*forward // by request ID, until both streams are there
}

// forward is one connection: a stream for what is said in both directions and one for an error
// in words, which belong together by their request ID.
type forward struct {
	port        int
	data, words httpstream.Stream
	replied     []<-chan struct{} // of both streams: nothing is written before
}

func (f *forwarding) openSPDY(w http.ResponseWriter, r *http.Request) (httpstream.Connection, error) {
	if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardV1Name}); err != nil {
		return nil, err
	}
	conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, f.take)
	if conn == nil {
		return nil, errors.New("SPDY upgrade failed")
	}
	return conn, nil
}

func speaksTunnel(r *http.Request) bool {
	return slices.ContainsFunc(websocket.Subprotocols(r), func(p string) bool { return slices.Contains(tunnelled, p) })
}

func (f *forwarding) openTunnel(w http.ResponseWriter, r *http.Request) (httpstream.Connection, error) {
	upgrader := websocket.Upgrader{Subprotocols: tunnelled, CheckOrigin: httpstreamOrigin}
	socket, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return nil, err
	}
	return spdy.NewServerConnection(tunnel.NewTunnelingConnection("server", socket), f.take)
}

// httpstreamOrigin lets every origin in: a browser has no client certificate of ours to
// lend to a strange page, and the Host header was checked.
func httpstreamOrigin(*http.Request) bool { return true }

// take gets a stream that the client has opened, and begins once it has both of a pair.
func (f *forwarding) take(stream httpstream.Stream, replied <-chan struct{}) error {
	header := stream.Headers()
	port, err := strconv.Atoi(header.Get(corev1.PortHeader))
	if err != nil || port < 1 || port > 65535 {
		return fmt.Errorf("%q is not a port", header.Get(corev1.PortHeader))
	}
	id := header.Get(corev1.PortForwardRequestIDHeader)
	f.mu.Lock()
	defer f.mu.Unlock()
	half := f.halves[id]
	if half == nil {
		if f.count == forwardsMax {
			return fmt.Errorf("%d connections are forwarded already", forwardsMax)
		}
		half = &forward{port: port}
		f.count++
		f.halves[id] = half
		time.AfterFunc(forwardPairTimeout, func() { f.giveUp(id, half) })
	}
	switch kind := header.Get(corev1.StreamType); {
	case kind == corev1.StreamTypeData && half.data == nil && half.port == port:
		half.data = stream
	case kind == corev1.StreamTypeError && half.words == nil && half.port == port:
		half.words = stream
	default:
		return fmt.Errorf("unexpected stream %q of connection %q", kind, id)
	}
	half.replied = append(half.replied, replied)
	if half.data != nil && half.words != nil {
		delete(f.halves, id)
		f.all.Go(func() { f.carry(half) })
	}
	return nil
}

// giveUp forgets a connection of which only one stream came.
func (f *forwarding) giveUp(id string, half *forward) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.halves[id] != half {
		return
	}
	delete(f.halves, id)
	f.count--
	for _, stream := range []httpstream.Stream{half.data, half.words} {
		if stream != nil {
			_ = stream.Reset() // its connection may be gone
		}
	}
}

// carry runs one connection to its end.
func (f *forwarding) carry(c *forward) {
	defer func() {
		_, _ = c.words.Close(), c.data.Close() // their connection may be gone
		// What the client still says is taken, until it has heard: all its connections share one.
		_, _ = io.Copy(io.Discard, c.data)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.count--
		if f.conn != nil { // which remembers them otherwise
			f.conn.RemoveStreams(c.data, c.words)
		}
	}()
	for _, replied := range c.replied {
		select {
		case <-replied:
		case <-f.ctx.Done():
			return
		}
	}
	f.connect(f.ctx, c.port, c.data, c.words)
}

// connect carries what is said to and by a port, and says in words why that fails.
func (f *forwarding) connect(ctx context.Context, port int, data io.ReadWriter, words io.Writer) {
	h, t := f.streams, f.target
	err := h.backend.PortForward(ctx, t.namespace, t.name, port, holonv1.Stream{Stdin: data, Stdout: data, Actor: access.ActorOf(ctx)})
	if err == nil || ctx.Err() != nil {
		return
	}
	told := h.ofOwner(err, t, f.pod)
	if apierrors.IsInternalError(told) {
		told = err // that nobody listens is no failure of this server
	}
	fmt.Fprintf(words, "port %d of pod %s: %v", port, t.name, told)
}
