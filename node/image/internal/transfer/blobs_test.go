package transfer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"
)

func TestASourceThatMisdescribesBlobsIsDropped(t *testing.T) {
	data := noise(1, 1000)
	head := func(w *Writer, index int, size int64) { w.writeJSON(FrameBlob, BlobHead{index, size}) }
	good := func(w *Writer) { head(w, 0, 5); head(w, 1, 1000); w.Data(data) }
	source := func(answer func(*Writer)) *Source {
		return &Source{Open: func(context.Context, Position) (io.ReadCloser, error) {
			var b bytes.Buffer
			w := NewCompressingWriter(&b)
			answer(w)
			w.End(End{})
			return io.NopCloser(&b), nil
		}}
	}
	for name, answer := range map[string]func(*Writer){
		"":                       good,
		"other bytes":            func(w *Writer) { head(w, 0, 5); head(w, 1, 1000); w.Data(noise(2, 1000)) },
		"too few":                func(w *Writer) { head(w, 0, 5); head(w, 1, 1000); w.Data(data[:999]) },
		"too many":               func(w *Writer) { head(w, 0, 5); head(w, 1, 999); w.Data(data) },
		"one that is not wanted": func(w *Writer) { head(w, 0, 5); w.Data(data[:5]) },
		"one left out":           func(w *Writer) { head(w, 1, 1000); w.Data(data) },
		"one twice":              func(w *Writer) { good(w); head(w, 0, 5) },
		"one within another":     func(w *Writer) { head(w, 1, 1000); head(w, 0, 5); w.Data(data) },
		"beyond the list":        func(w *Writer) { head(w, 2, 5) },
		"before the list":        func(w *Writer) { head(w, -1, 5) },
		"a negative size":        func(w *Writer) { head(w, 0, -5); head(w, 1, 1000); w.Data(data) },
		"too large together":     func(w *Writer) { head(w, 0, maxSize); head(w, 1, 1000); w.Data(data) },
		"not JSON":               func(w *Writer) { w.write(FrameBlob, []byte("x")) },
	} {
		blobs, err := OpenBlobs([]Blob{{}, {SHA256: endOf(data).SHA256, Path: filepath.Join(t.TempDir(), "blob")}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = blobs.Fetch(t.Context(), Download{
			Sources: []*Source{source(answer)}, MaxSize: maxSize, CheckSpace: func() error { return nil }, Progress: func(string) {},
			Interrupted: func(string, error, bool) {},
		})
		if name == "" && err != nil || name != "" && !errors.Is(err, ErrLied) || blobs.Size() > 1000 {
			t.Errorf("%q: %v, with %d bytes", name, err, blobs.Size())
		}
		blobs.Close()
	}
}
