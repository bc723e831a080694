package link

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/internal/lib/pinned"
)

const (
	connsMax     = 4096
	headBytesMax = 2 << 10
	// lingerBytes of a refused call are read and dropped. A connection that is closed with unread bytes is reset, and the
	// site might not see why.
	lingerBytes   = 64 << 10
	lingerTimeout = 2 * time.Second
)

// A Hub answers calls. Its errors should be a *Refusal; the text of any other goes to the site with 503.
type Hub interface {
	// Admit is asked before the body is read. The caller has proved that it has the key. Unless Admit fails, done is called at the end.
	Admit(site string, key ed25519.PublicKey) (done func(), err error)
	// Answer gets the call's report, which has been checked, or nil if it has none. It returns nil if there is no new order.
	Answer(ctx context.Context, site string, key ed25519.PublicKey, call *Call, report *state.SiteReport) (*state.SiteOrder, error)
}

// Serve answers on a listener until ctx ends, and then closes it.
func Serve(ctx context.Context, l net.Listener, seed [32]byte, hub Hub) error {
	defer l.Close()
	own, err := pinned.Certificate(seed)
	if err != nil {
		return err
	}
	// Any key may shake hands, since the request says whose it should be. So a site that is shut out can be told why.
	s := &server{hub, ed25519.NewKeyFromSeed(seed[:]), pinned.Config(protocol, own, func([32]byte) bool { return true })}
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	pinned.Accept(l, connsMax, &running, func(raw net.Conn, known func()) {
		defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
		s.serve(ctx, raw, sync.OnceFunc(known))
	})
	return nil
}

type server struct {
	hub    Hub
	key    ed25519.PrivateKey
	config *tls.Config
}

// gate has one deadline for a stranger, and is patient with a site.
type gate struct{ net.Conn }

// serve calls known when the caller has turned out to be a site. Until then, it may have to make room for other callers.
func (s *server) serve(ctx context.Context, raw net.Conn, known func()) {
	defer known()
	if raw.SetDeadline(time.Now().Add(stallTimeout)) != nil {
		return
	}
	through := &gate{raw}
	conn := tls.Server(through, s.config)
	defer func() { _ = conn.Close() }() // the site may have gone
	room := &io.LimitedReader{R: conn, N: headBytesMax}
	request, err := http.ReadRequest(bufio.NewReader(room))
	if err != nil {
		return
	}
	room.N = callBytesMax + headBytesMax
	key, _ := conn.ConnectionState().PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	site, is := strings.CutPrefix(request.URL.Path, pathPrefix)
	if !is || request.Method != http.MethodPost {
		refuse(conn, &Refusal{http.StatusNotFound, "this hub speaks only version 1 of the link; update holon there"})
		return
	}
	done, err := s.hub.Admit(site, key)
	if err != nil {
		refuse(conn, err)
		return
	}
	defer done()
	known()
	through.Conn = patient{raw}
	order, err := s.answer(ctx, site, key, request.Body)
	switch {
	case err != nil:
		through.Conn = raw
		refuse(conn, err)
	case order == nil:
		respond(conn, http.StatusNoContent, nil)
	default:
		body, _ := json.Marshal(order) // bytes always encode
		respond(conn, http.StatusOK, body)
	}
}

func (s *server) answer(ctx context.Context, site string, key ed25519.PublicKey, body io.Reader) (*signed, error) {
	call, report, err := readCall(body)
	if err != nil {
		return nil, err
	}
	order, err := s.hub.Answer(ctx, site, key, &call, report)
	if err != nil || order == nil {
		return nil, err
	}
	return sign(s.key, order), nil
}

var identifier = regexp.MustCompile(`^[\w-]{1,64}$`)

func readCall(body io.Reader) (call Call, report *state.SiteReport, err error) {
	text, err := io.ReadAll(io.LimitReader(body, callBytesMax+1))
	switch unreadable := errors.Join(err, json.Unmarshal(text, &call)); {
	case len(text) > callBytesMax || len(call.Report) > state.SiteReportBytesMax:
		return call, nil, &Refusal{http.StatusRequestEntityTooLarge, fmt.Sprintf("a report may have %d bytes at most", state.SiteReportBytesMax)}
	case unreadable != nil || !identifier.MatchString(call.Cluster) || !identifier.MatchString(call.Digest):
		return call, nil, &Refusal{http.StatusBadRequest, "the call cannot be read"}
	case call.Report == nil:
		return call, nil, nil
	}
	report = new(state.SiteReport)
	if json.Unmarshal(call.Report, report) != nil || Digest(call.Report) != call.Digest {
		return call, nil, &Refusal{http.StatusBadRequest, "the report cannot be read, or does not match its digest"}
	}
	if err := report.Check(); err != nil {
		return call, nil, &Refusal{http.StatusBadRequest, "the report is refused: " + err.Error()}
	}
	return call, report, nil
}

func refuse(conn *tls.Conn, err error) {
	refusal, is := errors.AsType[*Refusal](err)
	if !is {
		refusal = &Refusal{http.StatusServiceUnavailable, err.Error()}
	}
	respond(conn, refusal.Code, []byte(refusal.Text))
	if conn.SetDeadline(time.Now().Add(lingerTimeout)) == nil {
		_, _ = io.CopyN(io.Discard, conn, lingerBytes)
	}
}

// respond has no error, since a site that misses its answer calls again.
func respond(conn io.Writer, code int, body []byte) {
	response := http.Response{StatusCode: code, ProtoMajor: 1, ProtoMinor: 1, Close: true, ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body))}
	var whole bytes.Buffer // so that it is one packet
	if response.Write(&whole) == nil {
		_, _ = conn.Write(whole.Bytes())
	}
}
