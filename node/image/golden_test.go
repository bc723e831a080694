package image

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"holon/node/image/internal/transfer"
	"holon/p2p"
	"holon/testnet/golden"
)

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "image.v1",
		Make: func(t *testing.T) []byte {
			id := strings.Repeat("ab", 32)
			var b bytes.Buffer
			f := transfer.NewWriter(&b)
			for _, v := range []any{request{Op: opRead, Ref: "app:1", ID: id, Offset: 5, Prefix: "cd"}, offer{ID: id, Size: 7, Used: 2}} {
				line, err := json.Marshal(v)
				if err != nil {
					t.Fatal(err)
				}
				b.Write(append(line, '\n'))
			}
			err := errors.Join(f.Head(transfer.Head{Offset: 5}), f.Data([]byte("hi")))
			f.Wait("wait")
			if err := errors.Join(err, f.End(transfer.End{Size: 7, SHA256: "ef"}), f.End(transfer.End{Error: "no", Busy: true})); err != nil {
				t.Fatal(err)
			}
			return b.Bytes()
		},
		Read: func(b []byte) (string, error) {
			line, rest, _ := bytes.Cut(b, []byte("\n"))
			req, err := decodeRequest(line)
			line, rest, _ = bytes.Cut(rest, []byte("\n"))
			var o offer
			words := fmt.Sprintf("%s %s %s from %d, prefix %s\n", req.Op, req.Ref, Short(req.ID), req.Offset, req.Prefix)
			err = errors.Join(err, json.Unmarshal(line, &o))
			words += fmt.Sprintf("offer %s, %d bytes, %d containers\n", Short(o.ID), o.Size, o.Used)
			r, buf := bytes.NewReader(rest), make([]byte, transfer.FrameMax)
			for r.Len() > 0 {
				kind, payload, err := p2p.ReadPart(r, transfer.FrameMax, buf)
				if err != nil {
					return words, err
				}
				var h transfer.Head
				var e transfer.End
				switch kind {
				case transfer.FrameHead:
					err = json.Unmarshal(payload, &h)
					words += fmt.Sprintf("goes on at %d\n", h.Offset)
				case transfer.FrameEnd:
					err = json.Unmarshal(payload, &e)
					words += fmt.Sprintf("end of %d bytes, digest %s, error %q, busy %t\n", e.Size, e.SHA256, e.Error, e.Busy)
				default:
					words += fmt.Sprintf("frame %d %q\n", kind, payload)
				}
				if err != nil {
					return words, err
				}
			}
			return words, err
		},
	})
}

// TestTheFormatOfLayers compares an answer after decompression, since another zstd may write other bytes.
func TestTheFormatOfLayers(t *testing.T) {
	var got, answer bytes.Buffer
	json.NewEncoder(&got).Encode([]any{offer{Layered: true, Micros: 7}, opLayers, request{Op: opBlobs, Offsets: []int64{transfer.NotWanted, 3}}})
	blobs, _ := blobsOf("config", []string{"b", "a", "b"}, nil)
	for _, b := range blobs {
		fmt.Fprintln(&got, b.SHA256)
	}
	if err := transfer.SendBlob(transfer.NewCompressingWriter(&answer), transfer.BlobHead{Index: 1, Size: 5}, 3, strings.NewReader("hello")); err != nil {
		t.Fatal(err)
	}
	frames, _ := zstd.NewReader(&answer, zstd.WithDecoderConcurrency(1))
	got.ReadFrom(frames) // the stream has no end of its own
	const want = `[{"layered":true,"micros":7},"layers",{"op":"blobs","offsets":[-1,3]}]` + "\nb\na\nconfig\n" +
		"\x05\x00\x00\x00\x14" + `{"index":1,"size":5}` + "\x02\x00\x00\x00\x02lo"
	if got.String() != want {
		t.Errorf("%q, want %q", got.String(), want)
	}
}

// FuzzRequest: what a peer asks for is no path and no negative offset.
func FuzzRequest(f *testing.F) {
	f.Add([]byte(`{"op":"read","id":"` + strings.Repeat("ab", 32) + `","offset":5}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		r, err := decodeRequest(line)
		if err == nil && (strings.ContainsAny(r.ID, "./") || r.Offset < 0 || len(r.Ref) > refMax) {
			t.Fatalf("%+v", r)
		}
	})
}

func FuzzFrame(f *testing.F) {
	f.Add(forged([]byte("hello"), endOf([]byte("hello")), transfer.Head{}))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, buf := bytes.NewReader(b), make([]byte, transfer.FrameMax)
		for left := r.Len(); ; left = r.Len() {
			_, payload, err := p2p.ReadPart(r, transfer.FrameMax, buf)
			if err != nil {
				return
			}
			if len(payload) > transfer.FrameMax || r.Len() != left-5-len(payload) {
				t.Fatalf("%d bytes, %d of %d left", len(payload), r.Len(), left)
			}
		}
	})
}
