package ingress

import (
	"bytes"
	"net/http"
	"strings"
	"sync"
)

// net/http turns SOAPAction into Soapaction and ETag into Etag. That means the same by the standard, but not to every
// program, and nginx passes names on as they are. So they are noted from the bytes as they go by.

const (
	spelledMax = 4 << 10 // bytes of names that are noted of one message; the others keep the spelling of net/http
	nameMax    = 64
)

// A speller follows the header of one HTTP/1 message after another. Its zero value awaits the first.
type speller struct {
	mu      sync.Mutex
	names   []byte // the start of each line up to its colon, and a newline
	column  int
	inValue bool
	ended   bool
}

// expect says that the next bytes begin a message.
func (s *speller) expect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names, s.column, s.inValue, s.ended = s.names[:0], 0, false, false
}

func (s *speller) see(b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 0; i < len(b) && !s.ended; i++ {
		if s.inValue {
			end := bytes.IndexByte(b[i:], '\n')
			if end < 0 {
				return
			}
			i += end
		}
		switch c := b[i]; {
		case c == '\r':
		case c == '\n' && s.column > 0:
			s.names, s.column, s.inValue = append(s.names, '\n'), 0, false
			s.ended = len(s.names) >= spelledMax
		case c == '\n' && interim(s.names):
			s.names = s.names[:0]
		case c == '\n':
			s.ended = len(s.names) > 0
		default:
			if s.inValue = s.inValue || c == ':' || s.column == nameMax; !s.inValue {
				s.names = append(s.names, c)
			}
			s.column++
		}
	}
}

func interim(first []byte) bool {
	return bytes.HasPrefix(first, []byte("HTTP/1.1 1")) && !bytes.HasPrefix(first, []byte("HTTP/1.1 101"))
}

func (s *speller) spelling() spelling {
	s.mu.Lock()
	defer s.mu.Unlock()
	return spelling(s.names)
}

// A spelling is the names of one header as they were sent, a line each; empty: they are not known.
type spelling string

// restore takes back what net/http has done to a header while reading it.
func (s spelling) restore(h http.Header) {
	if h["Pragma"] != nil && len(s) < spelledMax { // it adds Cache-Control to that
		if names := strings.ToLower(string(s)); strings.Contains(names, "\npragma\n") && !strings.Contains(names, "\ncache-control\n") {
			delete(h, "Cache-Control")
		}
	}
	for name := range strings.SplitSeq(string(s), "\n") {
		if key := http.CanonicalHeaderKey(name); key != name && h[key] != nil && !framing[key] {
			h[name] = h[key]
			delete(h, key)
		}
	}
}

// framing are the headers that net/http looks for when it writes a message.
var framing = map[string]bool{
	"Connection": true, "Content-Length": true, "Date": true, "Expect": true, "Host": true, "Te": true, "Trailer": true,
	"Transfer-Encoding": true, "Upgrade": true,
}
