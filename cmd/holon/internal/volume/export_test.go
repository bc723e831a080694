package volume

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/iotest"
)

// TestGNUTarRefusesEveryExportThatFailed cuts an archive in and between headers, files, padding and its end.
func TestGNUTarRefusesEveryExportThatFailed(t *testing.T) {
	var whole bytes.Buffer
	w := tar.NewWriter(&whole)
	for _, f := range []struct{ name, content string }{{"empty", ""}, {strings.Repeat("long", 40), "short"}, {"block", strings.Repeat("x", tarBlock)}} {
		_ = w.WriteHeader(&tar.Header{Name: f.name, Size: int64(len(f.content)), Format: tar.FormatPAX})
		_, _ = io.WriteString(w, f.content)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	export := func(r io.Reader, confirmed error) (out []byte, err, ofTar error) {
		var b bytes.Buffer
		err = copyArchive(&b, iotest.DataErrReader(r), func() error { return confirmed })
		list := exec.CommandContext(t.Context(), "tar", "-t")
		list.Stdin = bytes.NewReader(b.Bytes())
		return b.Bytes(), err, list.Run()
	}
	if out, err, ofTar := export(bytes.NewReader(whole.Bytes()), nil); err != nil || ofTar != nil || !bytes.Equal(out, whole.Bytes()) {
		t.Fatalf("the whole archive: %v; tar: %v", err, ofTar)
	}
	broken := errors.New("broken")
	for block := 0; block <= whole.Len(); block += tarBlock {
		for _, cut := range []int{block, min(block+3, whole.Len()), min(block+len("short"), whole.Len())} {
			// The node ends its answer in good order after an error; one that dies does not.
			for _, end := range []error{io.EOF, broken} {
				if _, err, ofTar := export(io.MultiReader(bytes.NewReader(whole.Bytes()[:cut]), iotest.ErrReader(end)), broken); err == nil || ofTar == nil {
					t.Errorf("%v after %d bytes: %v; tar: %v", end, cut, err, ofTar)
				}
			}
		}
	}
}
