package tree

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

func export(t testing.TB, dir string) []byte {
	var archive bytes.Buffer
	_, err := Export(t.Context(), dir, &archive)
	must(t, err)
	return archive.Bytes()
}

func imported(t testing.TB, archive []byte) string {
	t.Helper()
	dir := tempDir(t)
	_, err := Import(t.Context(), dir, bytes.NewReader(archive))
	must(t, err)
	return dir
}

func run(t testing.TB, stdin []byte, command ...string) []byte {
	t.Helper()
	testenv.Need(t, testenv.Program(command[0]))
	var stderr bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v: %s", command, err, &stderr)
	}
	return out
}

func TestExportAndImport(t *testing.T) {
	from := sample(t)
	archive := export(t, from)
	if len(archive) > 1<<20 {
		t.Errorf("the archive has %d bytes, so it holds the holes", len(archive))
	}
	to := imported(t, archive)
	wantSame(t, from, to)
	wantHoles(t, to)
}

func TestGNUTar(t *testing.T) {
	testenv.Need(t, testenv.Root) // without it, holon's user is 0 in an archive
	from, to := sample(t), tempDir(t)
	run(t, export(t, from), "tar", "-xpC", to, "--xattrs", "--xattrs-include=*", "--numeric-owner")
	wantSame(t, from, to)
	wantHoles(t, to)

	for _, version := range []string{"0.0", "0.1", "1.0"} {
		to = imported(t, run(t, nil, "tar", "-czSC", from, "--sparse-version="+version, "--xattrs", "--xattrs-include=*", "--acls", "."))
		wantSame(t, from, to)
		wantHoles(t, to)
	}
	_, err := Import(t.Context(), tempDir(t), bytes.NewReader(run(t, nil, "tar", "-cC", from, "--acls", ".")))
	wantError(t, err, "ACL is stored as text")
}

// The older formats have whole seconds and no attributes, so the result is compared with what GNU tar unpacks.
func TestImportOfOlderFormats(t *testing.T) {
	testenv.Need(t, testenv.Root)
	from := sample(t)
	for _, command := range [][]string{{"tar", "-cSC", from, "--format=gnu", "--label=x", "."}, {"busybox", "tar", "-czC", from, "."}} {
		archive, want := run(t, nil, command...), tempDir(t)
		file := t.TempDir() + "/archive"
		must(t, os.WriteFile(file, archive, 0o600))
		run(t, nil, "tar", "-xpf", file, "-C", want, "--numeric-owner", "--delay-directory-restore")
		wantSame(t, want, imported(t, archive))
	}
}

func TestAFileWithVeryManyHoles(t *testing.T) {
	from := memoryDir(t)
	f, err := os.Create(from + "/file")
	must(t, err)
	defer f.Close()
	for i := range int64(extentsMax + 100) {
		_, err := f.WriteAt([]byte{1}, (2*i+i/100*5)*blockSize)
		must(t, err)
	}
	extents, err := extentsOf(f, 1<<30)
	if must(t, err); len(extents) > extentsMax || len(extents) < 100 {
		t.Errorf("%d extents", len(extents))
	}
	r, w := io.Pipe()
	go func() { _, err := Export(t.Context(), from, w); w.CloseWithError(err) }()
	to := memoryDir(t)
	_, err = Import(t.Context(), to, r)
	must(t, err)
	run(t, nil, "cmp", from+"/file", to+"/file")
}

func gzipped(p []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(p)
	w.Close()
	return b.Bytes()
}

func smallArchive(t testing.TB) []byte {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/a", random(1, 1024), 0o600), writeAt(dir+"/b", 1<<16, []byte("b")), os.Symlink("a", dir+"/c"))
	return export(t, dir)
}

func TestATruncatedArchiveIsAnError(t *testing.T) {
	plain := smallArchive(t)
	for _, archive := range [][]byte{plain, gzipped(plain)} {
		for n := 128; n < len(archive)+128; n += 128 {
			cut := min(n, len(archive)-1)
			if _, err := Import(t.Context(), t.TempDir(), bytes.NewReader(archive[:cut])); !errors.Is(err, errTruncated) {
				t.Fatalf("%d of %d bytes: %v", cut, len(archive), err)
			}
		}
	}
}

func TestImportExplainsBadInput(t *testing.T) {
	archiveOf := func(h tar.Header) string {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		must(t, w.WriteHeader(&h), w.Close())
		return b.String()
	}
	plain := smallArchive(t)
	damaged := gzipped(plain)
	damaged[len(damaged)-6]++
	for input, want := range map[string]string{
		"":                                       "is empty",
		strings.Repeat("text\n", 200):            "not a tar archive",
		"\xfd7zXZ\x00rest":                       "xz format",
		string(damaged):                          "invalid checksum",
		string(plain) + string(plain):            "more data follows",
		archiveOf(tar.Header{Name: "a/../../b"}): "inside the volume",
		archiveOf(tar.Header{Name: "a", Typeflag: 'M'}): "not supported",
	} {
		_, err := Import(t.Context(), t.TempDir(), strings.NewReader(input))
		wantError(t, err, want)
	}
	_, err := os.Stat(imported(t, []byte(archiveOf(tar.Header{Name: "/data//a"}))) + "/data/a")
	must(t, err)
}

func TestAnArchiveStaysInside(t *testing.T) {
	above := memoryDir(t)
	for _, c := range []struct {
		want    string // "": it is imported, inside
		headers []tar.Header
	}{
		{"inside the volume", []tar.Header{{Name: "../outside/file"}}},
		{"inside the volume", []tar.Header{{Name: "sub/../../outside/file"}}},
		{"", []tar.Header{{Name: above + "/outside/file"}}},
		{"links are not followed", []tar.Header{{Name: "new", Typeflag: tar.TypeSymlink, Linkname: above + "/outside"}, {Name: "new/file"}}},
		{"", []tar.Header{{Name: "outfile"}, {Name: "out/", Typeflag: tar.TypeDir, Mode: 0o777}}},
		{"inside the volume", []tar.Header{{Name: "hard", Typeflag: tar.TypeLink, Linkname: "../outside/file"}}},
		{"hard link to", []tar.Header{{Name: "hard", Typeflag: tar.TypeLink, Linkname: "out/file"}}},
		{"", []tar.Header{{Name: "hard", Typeflag: tar.TypeLink, Linkname: "outfile"}, {Name: "hard", Mode: 0o777}}},
		{"must be a directory", []tar.Header{{Name: ".", Typeflag: tar.TypeSymlink, Linkname: "../outside"}}},
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range c.headers {
			must(t, w.WriteHeader(&h))
		}
		must(t, w.Close())
		dir, check := fenced(t, above)
		if _, err := Import(t.Context(), dir, &archive); c.want == "" {
			must(t, err)
		} else {
			wantError(t, err, c.want)
		}
		check()
	}
}
