package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/p2p"
	"holon/testnet/golden"
)

// conversation is a request, and the answer of an export.
func conversation() []byte {
	var b bytes.Buffer
	ask := holonv1.ArchiveRequest{Actor: access.Actor{User: "ann"}, Namespace: "shop", Claim: "db", Node: "n2", Replace: true, Await: true}
	_ = writeJSON(&b, partRequest, request{ask, true})
	_ = writeJSON(&b, partNote, holonv1.ArchiveNote{Node: "n2", Pods: []string{"pod db-0"}})
	_ = p2p.WritePart(&b, partData, []byte("files"))
	_ = writeJSON(&b, partNote, holonv1.ArchiveNote{Staged: true})
	_ = writeJSON(&b, partNote, holonv1.ArchiveNote{Done: true, Entries: 2, Bytes: 5, Volume: "pvc-2", Replaced: "n2/pvc-1"})
	return b.Bytes()
}

func overhear(b []byte) (string, error) {
	var said strings.Builder
	in := bytes.NewReader(b)
	r, err := readRequest(in)
	if err != nil {
		return "", err
	}
	fmt.Fprintln(&said, r.Actor.User, r.name(), r.Node, r.Replace, r.Await, r.Import)
	note := func(n holonv1.ArchiveNote) {
		fmt.Fprintln(&said, n.Node, n.Pods, n.Staged, n.Done, n.Entries, n.Bytes, n.Volume, n.Replaced, "|")
	}
	last, err := readAnswer(in, &said, note)
	note(last)
	return said.String(), err
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{Name: "archive.v1", Make: func(*testing.T) []byte { return conversation() }, Read: overhear})
}

func TestAStreamThatIsCutAnywhereIsAnError(t *testing.T) {
	whole := conversation()
	for cut := range whole {
		if _, err := overhear(whole[:cut]); err == nil {
			t.Fatalf("%d of %d bytes count as a whole answer", cut, len(whole))
		}
	}
}

func TestErrorsKeepTheirMeaningAndFitAPart(t *testing.T) {
	for _, kind := range errorKinds {
		var b bytes.Buffer
		_ = writeJSON(&b, partNote, noteOfError(fmt.Errorf("%w: file %s", kind, strings.Repeat("\x01", 1<<20))))
		if _, err := readAnswer(&b, nil, nil); !errors.Is(err, kind) || !strings.HasPrefix(err.Error(), kind.Error()+": file ") {
			t.Errorf("%v arrives as %.60v", kind, err)
		}
	}
}

func FuzzStream(f *testing.F) {
	f.Add(conversation())
	f.Fuzz(func(t *testing.T, b []byte) {
		in := bytes.NewReader(b)
		_, _ = readRequest(in)
		if last, err := readAnswer(in, io.Discard, func(holonv1.ArchiveNote) {}); err == nil && !last.Done {
			t.Fatalf("it ends without an error at %+v", last)
		}
	})
}
