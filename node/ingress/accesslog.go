package ingress

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// valueMax bounds each value in a line of the access log: clients choose most of them.
const valueMax = 1024

// logAccess writes a line in logfmt. It leaves out the query, which may hold secrets.
func (s *Server) logAccess(e *exchange, r *http.Request, began time.Time) {
	if s.cfg.AccessLog == nil || e.route != nil && e.route.Ingress.Options.NoAccessLog {
		return
	}
	buffer := buffers{}.Get()
	defer buffers{}.Put(buffer)
	line := logLine(began.UTC().AppendFormat(append(buffer[:0], "time="...), time.RFC3339))
	line = line.text("id", e.id).text("client", e.from.String()).text("method", r.Method).text("host", r.Host).text("path", r.URL.Path)
	line = line.number("status", int64(e.status)).number("bytes", e.bytes).text("took", time.Since(began).Round(time.Millisecond).String())
	if e.route != nil {
		line = line.text("ingress", e.route.Ingress.Namespace+"/"+e.route.Ingress.Name).text("service", e.route.Rule.Service)
	}
	_, _ = s.cfg.AccessLog.Write(append(line.text("agent", r.UserAgent()).text("error", e.why), '\n'))
}

type logLine []byte

func (l logLine) key(name string) logLine { return append(append(append(l, ' '), name...), '=') }

func (l logLine) number(name string, n int64) logLine { return strconv.AppendInt(l.key(name), n, 10) }

// text quotes what could pass for another field or line.
func (l logLine) text(name, value string) logLine {
	switch value = value[:min(len(value), valueMax)]; {
	case value == "":
		return l
	case strings.ContainsFunc(value, func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == '=' }):
		return strconv.AppendQuote(l.key(name), value)
	}
	return append(l.key(name), value...)
}
