package real

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"holon/internal/intent"
	"holon/testnet/live/hosts"
)

// A cutter stands between one command and its node. It passes on so many writes, and then holds back everything, beginning with the
// answer to the last of them. So the command is stuck as on a laptop that sleeps, until it is dropped or let go on.
type cutter struct {
	socket  string
	reached chan struct{} // closed when the last write is made
	resumed chan struct{}
	server  *http.Server
	serving sync.WaitGroup

	mu       sync.Mutex
	left     int
	last     string            // the latest write, for the log
	previous map[string]string // by path, the latest write without what a renewal changes
}

// A plant changes the body of a write, as a bug of the command would.
type plant func(body string) string

var (
	operationRecord = regexp.MustCompile(`"operation":".*`)
	renewals        = regexp.MustCompile(`,\\"renewed\\":\d+`)
)

func newCutter(t *testing.T, h *hosts.Host, socket string, writes int, bug plant) *cutter {
	c := &cutter{socket: socket, left: writes, reached: make(chan struct{}), resumed: make(chan struct{}), previous: map[string]string{}}
	node := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: "localhost"}) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
		Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(h.DataDir(), "holon.sock"))
		}},
	}
	c.server = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		body := string(data)
		if bug != nil {
			body = bug(body)
		}
		r.Body, r.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
		proxy := *node
		switch isLast, cut := c.count(r, body); {
		case isLast:
			proxy.ModifyResponse = func(*http.Response) error { close(c.reached); return c.hold(r) }
		case cut && c.hold(r) != nil:
			return
		}
		proxy.ServeHTTP(w, r)
	})}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	c.serving.Go(func() { c.server.Serve(listener) })
	return c
}

// count leaves out questions, and the requests by which a command only says that it is still there.
func (c *cutter) count(r *http.Request, body string) (isLast, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	subject, body := r.URL.Path, r.Method+body
	if record := operationRecord.FindString(body); record != "" {
		subject, body = intent.Key, renewals.ReplaceAllString(record, "")
	}
	asks := r.Method == http.MethodGet || r.URL.Query().Has("dryRun") || strings.Contains(r.URL.Path, "/survey/")
	if c.left == 0 || asks || c.previous[subject] == body {
		return false, c.left == 0
	}
	c.left--
	c.previous[subject], c.last = body, r.Method+" "+path.Base(path.Dir(r.URL.Path))+"/"+path.Base(r.URL.Path)
	return c.left == 0, false
}

func (c *cutter) hold(r *http.Request) error {
	select {
	case <-c.resumed:
		return nil
	case <-r.Context().Done():
		return r.Context().Err()
	}
}

func (c *cutter) resume() { close(c.resumed) }

// drop ends the command's connections for good. For the cluster that is as if it had been killed.
func (c *cutter) drop() {
	c.server.Close()
	c.serving.Wait()
}
