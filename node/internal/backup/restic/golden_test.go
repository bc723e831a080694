package restic

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/internal/volume/tree"
	"holon/testnet/golden"
)

// The sample is a whole repository: its files by name, as JSON.
func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "restic.v2", Text: true,
		Make: func(t *testing.T) []byte {
			dir := t.TempDir()
			at := func(name string) string { return filepath.Join(dir, name) }
			must(t, os.Mkdir(at("d"), 0o750), os.WriteFile(at("d/caf\xe9"), []byte(strings.Repeat("text", 50)), 0o640), os.Link(at("d/caf\xe9"), at("hard")),
				os.Symlink("caf\xe9", at("link")), writeAt(at("sparse"), 1<<16, []byte("end")), unix.Setxattr(dir, "user.\xe9", []byte("top"), 0))
			r, m := inMemory(t)
			got(backUp(t.Context(), r, dir, Meta{Time: time.Unix(1e9, 0), Tags: []string{"claim=a/b"}, Manifest: []byte("kind: x")}, nil))(t)
			return append(got(json.MarshalIndent(m.files, "", " "))(t), '\n')
		},
		Read: func(data []byte) (string, error) {
			ctx, m := t.Context(), newMemory()
			must(t, json.Unmarshal(data, &m.files))
			r := got(Open(ctx, m, options))(t)
			s := got(r.Snapshots(ctx))(t)[0]
			said := fmt.Sprintf("%v by %s on %s, tags %v, manifest %q, %d files of %d bytes\n", s.Time, s.Writer, s.Host, s.Tags, s.Manifest, s.Files, s.Bytes)
			must(t, r.Walk(ctx, s.ID, nil, func(e *tree.Entry, content io.Reader) error {
				data, err := io.ReadAll(content)
				said += fmt.Sprintf("%q %v %d:%d at %d, to %q, same as %q, sparse %t, %q, content %s\n",
					e.Path, e.Mode, e.UID, e.GID, e.ModTime.UnixNano(), e.Target, e.HardLink, e.Sparse, e.Xattrs, hash(data).short())
				return err
			}))
			return said, failure(r.Check(ctx, nil))
		},
	})
}

// FuzzTree is a repository whose writer knows the password.
func FuzzTree(f *testing.F) {
	f.Add(`{"nodes":[{"name":"a",FILE,"links":2},{"name":"b\\xe9",TREE},{"name":"c","type":"symlink","linktarget_raw":"/w=="}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		r, _ := inMemory(t)
		seen := map[string]bool{}
		r.Walk(t.Context(), forge(t, r, text).ID, nil, func(e *tree.Entry, content io.Reader) error {
			if seen[e.Path] || e.Path == "." || !fs.ValidPath(strings.ToValidUTF8(e.Path, "?")) || e.HardLink != "" && !seen[e.HardLink] {
				t.Fatalf("visited %q, the same as %q", e.Path, e.HardLink)
			}
			seen[e.Path] = true
			n, err := io.Copy(io.Discard, content)
			if err == nil && n != e.Size {
				t.Fatalf("%q has %d of %d bytes", e.Path, n, e.Size)
			}
			return err
		})
	})
}

// FuzzDocument puts the same bytes into an index file, a snapshot and a lock, and reads them as a pack's header.
func FuzzDocument(f *testing.F) {
	f.Add([]byte(`{"packs":[{"id":"` + id{}.String() + `","blobs":[{"type":"data","length":40}]}],"excludes":["# holon {\"top\":{}}"],"exclusive":true}`))
	f.Add(newCompressor(nil).EncodeAll([]byte(`{}`), []byte{compressedJSON}))
	f.Add(appendHeader(nil, []blob{{Length: 40}, {Kind: treeBlob, Length: 50, PlainLength: 60}}))
	f.Fuzz(func(t *testing.T, plain []byte) {
		if blobs, ok := parseHeader(plain); ok && string(appendHeader(nil, blobs)) != string(plain) {
			t.Fatalf("the header is read as %+v", blobs)
		}
		for _, dir := range []string{indexDir, snapshotsDir, locksDir} {
			ctx := context.Background()
			r, m := inMemory(t)
			s := got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
			sealed := r.key.seal(nil, plain)
			m.files[fileName(dir, hash(sealed))] = sealed
			r.Prune(ctx)
			if files := got(contents(ctx, r, s.ID))(t); files["kept"] != versions[0]["kept"] {
				t.Fatalf("a file in %s has changed a snapshot", dir)
			}
		}
	})
}
