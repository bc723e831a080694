package ingress

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"strings"
)

// Most requests only fetch something. httputil.ReverseProxy copies each one several times and passes it between three
// goroutines, which uploads and upgrades need and these do not. The shortcut serves them on the client's goroutine.
// Pods and clients see no difference; TestShortcutChangesNothing compares both ways.

// fetches reports whether a request can take the shortcut.
func (e *exchange) fetches(r *http.Request) bool {
	h, host := r.Header, e.podHost(r)
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.ContentLength == 0 &&
		e.protocol() == "HTTP" && h["Upgrade"] == nil && h["Te"] == nil &&
		host != "" && visible(host) // net/http has checked the rest
}

func visible(text string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' })
}

// shortcut asks again, on a new connection, while a pod hangs up without a word.
func (s *Server) shortcut(e *exchange, r *http.Request) {
	c := s.idle.take(e.to)
	for dials := 0; ; c = nil {
		if c == nil {
			conn, err := s.pods.connect(r.Context(), e)
			if err != nil {
				e.fail(r, cmp.Or(r.Context().Err(), err)) // a client that has left is not the fault of the pods
				return
			}
			c, dials = newPodConn(conn, e.to), dials+1
		}
		err := s.fetch(e, r, c)
		if err == nil {
			return
		}
		if os.IsTimeout(err) {
			err = errSlow
		}
		if dials == triesMax || c.heard() || errors.Is(err, errSlow) || r.Context().Err() != nil {
			e.fail(r, err)
			return
		}
	}
}

// fetch uses a connection for one request, and keeps or closes it. After an error the client still awaits its answer.
func (s *Server) fetch(e *exchange, r *http.Request, c *podConn) error {
	reusable, stop := false, context.AfterFunc(r.Context(), c.close)
	defer func() {
		if stop() && reusable {
			s.idle.put(c)
		} else {
			c.close()
		}
	}()
	c.expectHeader(e.route.Ingress.Options.Read)
	if err := e.writeRequest(c.out, r); err != nil {
		return err
	}
	answer, err := e.readHeader(c.in, r) //nolint:bodyclose // that would read to its end; the connection is closed instead
	if err != nil {
		return err
	}
	e.podSpelling = c.spelled.spelling()
	c.expectBody(e.route.Ingress.Options.Read)
	if err := e.relay(answer, c.in); err != nil {
		e.why = err.Error()
		panic(http.ErrAbortHandler) // or the client would take a part for the whole
	}
	reusable = !answer.Close
	return nil
}

func (e *exchange) writeRequest(w *bufio.Writer, r *http.Request) error {
	write := func(parts ...string) {
		for _, part := range parts {
			_, _ = w.WriteString(part) // Flush has the error
		}
	}
	write(r.Method, " ", e.podTarget(r), " HTTP/1.1\r\nHost: ", e.podHost(r), "\r\n")
	h, connection := make(http.Header, len(r.Header)+8), r.Header["Connection"]
	for name, values := range r.Header {
		if name != "Host" && name != "Content-Length" && !hopByHop(name, connection) {
			h[name] = values
		}
	}
	e.podHeader(h, r)
	for name, values := range h {
		for _, value := range values {
			write(name, ": ", value, "\r\n")
		}
	}
	write("\r\n")
	return w.Flush()
}

// hopByHop reports whether a header is about one connection, by its nature or by the header Connection.
func hopByHop(name string, connection []string) bool {
	switch name {
	case "Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization",
		"Te", "Trailer", "Transfer-Encoding", "Upgrade":
		return true
	}
	for _, list := range connection {
		for listed := range strings.SplitSeq(list, ",") {
			if strings.EqualFold(strings.TrimSpace(listed), name) {
				return true
			}
		}
	}
	return false
}

// readHeader passes on interim answers, such as early hints, and returns the final one. podHeaderMax bounds them together.
func (e *exchange) readHeader(pod *bufio.Reader, r *http.Request) (*http.Response, error) {
	for {
		answer, err := http.ReadResponse(pod, r)
		if err != nil || answer.StatusCode >= http.StatusOK {
			return answer, err
		}
		if answer.StatusCode < http.StatusContinue || answer.StatusCode == http.StatusSwitchingProtocols {
			return nil, errors.New("the pod answers with the status " + answer.Status)
		}
		h := e.Header()
		maps.Copy(h, answer.Header)
		e.WriteHeader(answer.StatusCode)
		clear(h)
	}
}

// relay sends the client a pod's answer.
func (e *exchange) relay(answer *http.Response, pod *bufio.Reader) error {
	h, connection := e.Header(), answer.Header["Connection"]
	for name, values := range answer.Header {
		if !hopByHop(name, connection) {
			h[name] = values
		}
	}
	for name := range answer.Trailer {
		h.Add("Trailer", name)
	}
	e.WriteHeader(answer.StatusCode)
	if err := e.relayBody(answer, pod); err != nil {
		return err
	}
	for name, values := range answer.Trailer {
		h[http.TrailerPrefix+name] = values
	}
	return nil
}

// relayBody flushes whenever it may have to wait for the pod. So a stream flows, and a small page leaves in one packet.
func (e *exchange) relayBody(answer *http.Response, pod *bufio.Reader) error {
	buffer := buffers{}.Get()
	defer buffers{}.Put(buffer)
	for more := answer.Body != http.NoBody; more; {
		if answer.ContentLength < 0 || pod.Buffered() == 0 {
			if err := e.FlushError(); err != nil {
				return err
			}
		}
		n, err := answer.Body.Read(buffer)
		if more = !errors.Is(err, io.EOF); more && err != nil {
			return err
		}
		if _, err := e.Write(buffer[:n]); err != nil {
			return err
		}
	}
	return nil
}
