package ingress

import (
	"bufio"
	"bytes"
	"net/http"
	"net/textproto"
	"reflect"
	"slices"
	"testing"
)

// However a request is cut into reads, restoring its spelling changes only the case of names, and not of those that frame it.
func FuzzSpeller(f *testing.F) {
	f.Add([]byte("POST / HTTP/1.1\r\nhost: a\r\nSOAPAction: b\r\nsoapaction: c\r\ncontent-length: 4\r\n\r\nx: y"), uint8(3))
	f.Add([]byte("GET /a:b HTTP/1.0\npragma: no-cache\nETag: a\n folded: b\ncache-control: c\n\n"), uint8(0))
	f.Add([]byte("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nETag: a\r\n\r\n"), uint8(200))
	f.Fuzz(func(t *testing.T, message []byte, readSize uint8) {
		var whole, pieces speller
		whole.see(message)
		for piece := range slices.Chunk(message, 1+int(readSize)) {
			pieces.see(piece)
		}
		if whole.spelling() != pieces.spelling() || len(whole.names) > spelledMax+nameMax {
			t.Fatalf("noted %q at once, and %q in pieces", whole.spelling(), pieces.spelling())
		}
		request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(message)))
		if err != nil {
			return
		}
		want, got := request.Header.Clone(), http.Header{}
		whole.spelling().restore(request.Header)
		for name, values := range request.Header {
			key := http.CanonicalHeaderKey(name)
			if got[key] != nil || framing[key] && key != name {
				t.Errorf("the header has %q in %q", name, request.Header)
			}
			got[key] = values
		}
		raw := textproto.NewReader(bufio.NewReader(bytes.NewReader(message)))
		raw.ReadLine()
		if sent, _ := raw.ReadMIMEHeader(); sent["Cache-Control"] == nil && got["Cache-Control"] == nil {
			delete(want, "Cache-Control") // net/http has added it
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%q became %q", want, got)
		}
	})
}
