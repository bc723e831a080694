package tree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"holon/testnet/golden"
)

func encode(frames ...frame) []byte {
	var b bytes.Buffer
	w := frameWriter{to: &b}
	for _, f := range frames {
		w.send(f.kind, f.body)
	}
	return b.Bytes()
}

func entryFrame(e Entry) frame { return frame{kindEntry, appendEntry(nil, &e)} }

func textFrame(k kind, texts ...string) frame {
	f := frame{kind: k}
	for _, s := range texts {
		f.body = appendText(f.body, s)
	}
	return f
}

func dataFrame(offset uint64, data string) frame {
	return frame{kindData, append(appendNumbers(nil, offset), data...)}
}

var helloFrame = frame{kindHello, appendNumbers(nil, wireVersion, 7)}

// everyFrame has all that either side can say.
func everyFrame() []frame {
	at := time.Unix(1e9, 5)
	return []frame{
		helloFrame,
		entryFrame(Entry{Path: "dir", Mode: fs.ModeDir | fs.ModeSticky | 0o777, ModTime: at, AccessTime: at}),
		entryFrame(Entry{Path: "dir/caf\xe9", Mode: fs.ModeSetuid | 0o644, UID: 70, GID: 71, Size: 9000, Sparse: true, ModTime: at, AccessTime: time.Unix(-1, 0), Xattrs: []Xattr{{"user.a", []byte{0, 1}}}}),
		dataFrame(2, "text"),
		{kindHole, appendNumbers(nil, pieceSize, 808)},
		entryFrame(Entry{Path: "hard", HardLink: "dir/caf\xe9"}),
		entryFrame(Entry{Path: "link", Mode: fs.ModeSymlink | 0o777, Target: "../outside", ModTime: at, AccessTime: at}),
		entryFrame(Entry{Path: "null", Mode: fs.ModeDevice | fs.ModeCharDevice | 0o666, Device: 259, ModTime: at, AccessTime: at}),
		textFrame(kindMove, "hard", "dir/moved"),
		textFrame(kindRemove, "dir/moved"),
		{kind: kindSync},
		{kindFinish, bytes.Repeat([]byte{0xab}, 32)},
		{kindSums, appendSums(nil, chunkSize, &sums{1, 0, 1 << 63})},
		{kind: kindBusy},
		{kind: kindDone},
		{kindFailed, appendFailure(nil, ErrFull)},
	}
}

func describeFrame(f frame) (string, error) {
	body, said := fields{rest: f.body}, ""
	switch f.kind {
	case kindHello:
		said = fmt.Sprint("version ", body.offset(), ", seed ", body.offset())
	case kindEntry:
		e, err := body.entry()
		if err != nil {
			return "", err
		}
		said = fmt.Sprintf("%q = %q %v %d:%d size %d sparse %v -> %q device %d %q %v %v", e.Path, e.HardLink, e.Mode, e.UID, e.GID, e.Size, e.Sparse, e.Target, e.Device, e.Xattrs, e.ModTime.UTC(), e.AccessTime.UTC())
	case kindData:
		offset := body.offset()
		return fmt.Sprintf("at %d %q", offset, body.rest), nil
	case kindHole:
		said = fmt.Sprint("hole at ", body.offset(), " of ", body.offset())
	case kindMove:
		said = fmt.Sprintf("move %q to %q", body.text(pathMax), body.text(pathMax))
	case kindRemove:
		said = fmt.Sprintf("remove %q", body.text(pathMax))
	case kindSums:
		offset, s, err := decodeSums(f.body)
		return fmt.Sprint("sums at ", offset, s[:4]), err
	case kindFailed:
		return fmt.Sprint(f.failure("target"), ", full ", f.failure("target").full), nil
	default:
		return fmt.Sprintf("[%x]", f.body), nil
	}
	return said, body.end()
}

func TestGoldenFormat(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "passes.v1",
		Make: func(*testing.T) []byte { return encode(everyFrame()...) },
		Read: func(data []byte) (string, error) {
			// Both sides must also agree on the sums, or a resumed stream sends everything again.
			path := t.TempDir() + "/file"
			must(t, os.WriteFile(path, []byte(strings.Repeat("holon", 2000)), 0o600))
			file, err := os.Open(path)
			must(t, err)
			defer file.Close()
			_, s, err := newHasher(7).read(file, &Entry{Size: 10000}, 0)
			lines := []string{fmt.Sprintf("with seed 7, 2000 times holon has the sums %x", s[:3])}
			for in := newFrameReader(bytes.NewReader(data)); err == nil; {
				var f frame
				if f, err = in.next(); err == nil {
					var said string
					said, err = describeFrame(f)
					if lines = append(lines, fmt.Sprint(f.kind, " ", said)); f.kind == kindFailed {
						break
					}
				}
			}
			return strings.Join(lines, "\n"), err
		},
	})
}

// A script is a peer that says the same whatever it is told.
type script struct {
	io.Reader
	io.Writer
}

func play(data []byte) script { return script{bytes.NewReader(data), io.Discard} }

// fenced makes a volume with links to a directory beside it, and returns a check that nothing outside the volume has changed.
func fenced(t *testing.T, above string) (dir string, check func()) {
	dir, outside := above+"/volume", above+"/outside"
	must(t, os.RemoveAll(dir), os.MkdirAll(dir+"/sub/deep", 0o700), os.MkdirAll(outside, 0o700), os.WriteFile(outside+"/file", []byte("outside"), 0o600))
	must(t, os.Symlink("../outside", dir+"/out"), os.Symlink("../outside/file", dir+"/outfile"), os.WriteFile(dir+"/file", nil, 0o600))
	before := listing(t, outside)
	names, err := os.ReadDir(above)
	must(t, err)
	return dir, func() {
		t.Helper()
		wantListing(t, before, outside)
		if after, _ := os.ReadDir(above); len(after) != len(names) {
			t.Fatalf("beside the volume there is now %v", after)
		}
	}
}

func TestAReceiverRefusesBadFrames(t *testing.T) {
	above := t.TempDir()
	file := func(path string) frame { return entryFrame(Entry{Path: path, Mode: 0o644, Size: 4}) }
	for _, c := range []struct {
		want   string
		frames []frame
	}{
		{"inside the volume", []frame{file("../outside/file")}},
		{"inside the volume", []frame{file(above + "/outside/file")}},
		{"links are not followed", []frame{file("out/file")}},
		{"not a regular file", []frame{file("outfile"), dataFrame(0, "text")}},
		{"not a regular file", []frame{entryFrame(Entry{Path: "fifo", Mode: fs.ModeNamedPipe}), file("fifo")}},
		{"hard link to", []frame{entryFrame(Entry{Path: "hard", HardLink: "out/file"})}},
		{"inside the volume", []frame{textFrame(kindRemove, "../outside/file")}},
		{"links are not followed", []frame{textFrame(kindRemove, "out/file")}},
		{"must be a directory", []frame{textFrame(kindRemove, ".")}},
		{"links are not followed", []frame{textFrame(kindMove, "out/file", "taken")}},
		{"inside the volume", []frame{textFrame(kindMove, "file", "../file")}},
		{"neither name", []frame{textFrame(kindMove, "sub/deep", "sub/other")}},
		{"malformed", []frame{file("file"), dataFrame(1, "text")}},
		{"malformed", []frame{file("file"), {kindHole, appendNumbers(nil, 0, 5)}}},
		{"malformed", []frame{{kindEntry, append(file("file").body, 0)}}},
		{"not expected", []frame{dataFrame(0, "text")}},
		{"not expected", []frame{helloFrame}},
		{"not expected", []frame{{kind: 99}}},
		{"unexpected EOF", nil},
	} {
		dir, check := fenced(t, above)
		wantError(t, Receive(t.Context(), play(append(encode(helloFrame), encode(c.frames...)...)), dir), c.want)
		check()
	}
	damaged := encode(helloFrame)
	damaged[headerSize+1]++
	wantError(t, Receive(t.Context(), play(damaged), above), "wrong checksum")
	wantError(t, Receive(t.Context(), play([]byte("\x01\xff\xff\xff\xff")), above), "malformed")
	wantError(t, Receive(t.Context(), play(encode(frame{kindHello, appendNumbers(nil, 2, 7)})), above), "update this node")
}

// The fuzzer would never hit a checksum, so its input is frames of one byte for the kind, one for the length, and the body.
func plain(frames ...frame) (data []byte) {
	for _, f := range frames {
		data = append(append(data, byte(f.kind), byte(len(f.body))), f.body...)
	}
	return data
}

func framed(data []byte) []byte {
	var frames []frame
	for len(data) >= 2 {
		end := min(len(data), 2+int(data[1]))
		frames, data = append(frames, frame{kind(data[0]), data[2:end]}), data[end:]
	}
	return append(encode(frames...), data...)
}

// memoryDir is for tests that would spend their time in syncs.
func memoryDir(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "tree")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// FuzzReceive: no stream changes anything outside the volume.
func FuzzReceive(f *testing.F) {
	f.Add(plain(everyFrame()...))
	f.Add(plain(helloFrame, textFrame(kindMove, "out", "sub/out"), entryFrame(Entry{Path: "sub/out/file", Size: 1}), dataFrame(0, "x")))
	above := memoryDir(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		dir, check := fenced(t, tempDirIn(t, above))
		Receive(context.Background(), play(framed(data)), dir)
		check()
	})
}

// FuzzImport: no archive changes anything outside the volume.
func FuzzImport(f *testing.F) {
	from := f.TempDir()
	must(f, os.Mkdir(from+"/out", 0o700), writeAt(from+"/out/file", 1<<20, []byte("x")), os.Link(from+"/out/file", from+"/outfile"), os.Symlink("..", from+"/up"))
	var archive bytes.Buffer
	_, err := Export(context.Background(), from, &archive)
	must(f, err)
	f.Add(archive.Bytes())
	above := memoryDir(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		dir, check := fenced(t, tempDirIn(t, above))
		Import(context.Background(), dir, bytes.NewReader(data))
		check()
	})
}

// FuzzSend: whatever the target says, a Sender returns, and succeeds only if it was confirmed.
func FuzzSend(f *testing.F) {
	done := frame{kind: kindDone}
	top, file := entryFrame(Entry{Path: ".", Mode: fs.ModeDir}), entryFrame(Entry{Path: "file", Size: 1 << 20})
	f.Add(plain(top, file, frame{kindSums, appendSums(nil, 0, &sums{1})}, done, frame{kind: kindBusy}, done))
	f.Add(plain(done, top, file, done))
	f.Add(plain(done, frame{kindFailed, appendFailure(nil, ErrFull)}))
	from, scratch := f.TempDir(), memoryDir(f)
	must(f, writeAt(from+"/file", pieceSize, []byte("text")))
	f.Fuzz(func(t *testing.T, data []byte) {
		s := NewSender(play(framed(data)), from, scratch)
		defer s.Close()
		if _, err := s.Finish(context.Background(), nil); err == nil && bytes.Count(data, []byte{byte(kindDone)}) < 2 {
			t.Error("it finished without a listing and a confirmation")
		} else if errors.Is(err, ErrFull) && !bytes.Contains(data, []byte{byte(kindFailed)}) {
			t.Errorf("it made up %v", err)
		}
	})
}
