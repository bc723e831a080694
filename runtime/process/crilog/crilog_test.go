package crilog

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// writeLog runs a stream of chunks through the shim's writer into dir.
func writeLog(t testing.TB, dir string, max int64, chunks []string) *Writer {
	t.Helper()
	w, err := Open(dir, max)
	if err != nil {
		t.Fatal(err)
	}
	r, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { w.Copy("stdout", r); close(done) }()
	for _, c := range chunks {
		if _, err := in.WriteString(c); err != nil {
			t.Fatal(err)
		}
	}
	in.Close()
	<-done
	return w
}

func readAll(t testing.TB, dir string, opts Options) string {
	t.Helper()
	var b bytes.Buffer
	if err := Read(t.Context(), dir, opts, &b, nil, func() bool { return true }); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// What is written comes back byte for byte, whatever the chunks and the length
// of lines; a tail is that of the whole.
func TestLogRoundTrip(t *testing.T) {
	root := t.TempDir()
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		n++
		dir := filepath.Join(root, fmt.Sprint(n))
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		line := rapid.Custom(func(rt *rapid.T) string {
			if rapid.IntRange(0, 9).Draw(rt, "long") == 0 {
				return strings.Repeat("long", rapid.IntRange(0, 3*logLineBytesMax/4).Draw(rt, "length")) + "\n"
			}
			return rapid.StringMatching(`[a-z P\r\x00]{0,20}\n?`).Draw(rt, "line")
		})
		chunks := rapid.SliceOfN(line, 0, 20).Draw(rt, "chunks")
		writeLog(t, dir, 1<<30, chunks).Close()
		want := strings.Join(chunks, "")
		if got := readAll(t, dir, Options{Tail: -1}); got != want {
			rt.Fatalf("wrote %q, read %q", want, got)
		}
		lines := strings.SplitAfter(want, "\n")
		if lines[len(lines)-1] == "" {
			lines = lines[:len(lines)-1]
		}
		tail := rapid.IntRange(0, 25).Draw(rt, "tail")
		wantTail := strings.Join(lines[max(0, len(lines)-tail):], "")
		if got := readAll(t, dir, Options{Tail: tail}); got != wantTail {
			rt.Fatalf("tail %d of %q is %q", tail, want, got)
		}
	})
}

// Rotation loses only the oldest, and never holds more than two files.
func TestLogRotationIsBounded(t *testing.T) {
	dir := t.TempDir()
	var chunks []string
	for i := range 5000 {
		chunks = append(chunks, fmt.Sprintf("line %d\n", i))
	}
	const max = 20 << 10
	writeLog(t, dir, max, chunks).Close()
	files, _ := filepath.Glob(filepath.Join(dir, File+"*"))
	var size int64
	for _, f := range files {
		info, err := os.Stat(f)
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	if len(files) != 2 || size > 2*(max+logWriteBytes) {
		t.Errorf("%d files with %d bytes", len(files), size)
	}
	got := readAll(t, dir, Options{Tail: -1})
	if !strings.HasSuffix(strings.Join(chunks, ""), got) || len(got) < max/8 {
		t.Errorf("what is left is not the end of the log: %.60q...", got)
	}
}

// A follower misses nothing over a rotation, even while none of its files is
// there for a moment.
func TestFollowOverRotation(t *testing.T) {
	dir := t.TempDir()
	w, err := Open(dir, 500)
	if err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	over := make(chan struct{})
	begun := make(chan struct{})
	done := make(chan error, 1)
	go func() {
		first := true
		done <- Read(t.Context(), dir, Options{Follow: true, Tail: -1}, &got, nil, func() bool {
			if first {
				close(begun)
				first = false
			}
			select {
			case <-over:
				return true
			default:
				return false
			}
		})
	}()
	<-begun
	var want strings.Builder
	for i := range 40 { // about 3 s, with a rotation every 12 lines or so
		text := fmt.Sprintf("line %d\n", i)
		want.WriteString(text)
		w.write([]byte(time.Now().UTC().Format(time.RFC3339Nano) + " stdout F " + text))
		time.Sleep(followPoll / 3) // a writer slower than the poll: what is promised
	}
	close(over)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if got.String() != want.String() {
		t.Errorf("followed %q", got.String())
	}
}

// Records torn by a full disk or a power cut do not stop a reader.
func TestTornRecords(t *testing.T) {
	dir := t.TempDir()
	text := "2026-01-01T00:00:00Z stdout F one\ngarbage\n\n2026-01-01T00:00:01Z stdout F two\n2026-01-01T00:00:02Z std"
	if err := os.WriteFile(filepath.Join(dir, File), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := readAll(t, dir, Options{Tail: -1}); got != "one\ntwo\n" {
		t.Errorf("read %q", got)
	}
	if got := readAll(t, dir, Options{Tail: 1, Timestamps: true}); got != "2026-01-01T00:00:01Z two\n" {
		t.Errorf("read %q", got)
	}
	if got := readAll(t, dir, Options{Tail: -1, Since: time.Minute}); got != "" {
		t.Errorf("read %q", got)
	}
}

// The shim reads a program's two streams side by side, so a record of one can land between the parts of a long line of the other.
func TestLinesOfTwoStreamsStayWhole(t *testing.T) {
	const mixed = `2026-01-01T00:00:01Z stdout P lo
2026-01-01T00:00:02Z stderr F err
2026-01-01T00:00:03Z stdout F ng
2026-01-01T00:00:04Z stdout F out
`
	const unended = "2026-01-01T00:00:01Z stdout P out\n2026-01-01T00:00:02Z stderr F one\n2026-01-01T00:00:03Z stderr P two\n"
	straddling := "2000-01-01T00:00:00Z stdout P o\n2999-01-01T00:00:00Z stdout F ld\n2999-01-01T00:00:01Z stdout F new\n"
	for name, c := range map[string]struct {
		log  string
		opts Options
		want string
	}{
		"all":                      {mixed, Options{Tail: -1}, "err\nlong\nout\n"},
		"followed":                 {mixed, Options{Tail: -1, Follow: true}, "err\nlong\nout\n"},
		"tail":                     {mixed, Options{Tail: 2}, "long\nout\n"},
		"time stamps":              {mixed, Options{Tail: 2, Timestamps: true}, "2026-01-01T00:00:01Z long\n2026-01-01T00:00:04Z out\n"},
		"since":                    {straddling, Options{Tail: -1, Since: time.Hour}, "new\n"},
		"without an end":           {unended, Options{Tail: -1}, "one\nouttwo"},
		"followed, without an end": {unended, Options{Tail: -1, Follow: true}, "one\nouttwo"},
		"tail, without an end":     {unended, Options{Tail: 2}, "outtwo"},
		"no tail, without an end":  {unended, Options{Tail: 0}, ""},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, File), []byte(c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := readAll(t, dir, c.opts); got != c.want {
			t.Errorf("%s: read %q, want %q", name, got, c.want)
		}
	}
}

// A follower that starts in the middle of a line gets all of it, also with a tail of 0 and across a rotation.
func TestFollowFromTheMiddleOfALine(t *testing.T) {
	dir := t.TempDir()
	w, err := Open(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	var got bytes.Buffer
	steps := []string{"stdout P lo", "stderr F err", "stdout F ng"}
	err = Read(t.Context(), dir, Options{Follow: true, Tail: 0}, &got, nil, func() bool {
		w.write([]byte("2026-11-23T10:00:00Z " + steps[0] + "\n"))
		steps = steps[1:]
		return len(steps) == 0
	})
	if err != nil || got.String() != "err\nlong\n" {
		t.Errorf("followed %q, %v", got.String(), err)
	}
}

// A program that never ends its line cannot make a reader hold all of it.
func TestAnEndlessLineIsShownInParts(t *testing.T) {
	const stamp, parts = "2026-01-01T00:00:00Z", 2 * heldBytesMax / logLineBytesMax
	part := strings.Repeat("x", logLineBytesMax)
	var got strings.Builder
	r := newReader(&got, nil)
	r.opts.Timestamps = true
	if _, err := r.records(strings.NewReader(strings.Repeat(stamp+" stdout P "+part+"\n", parts))); err != nil {
		t.Fatal(err)
	}
	if want := stamp + " " + strings.Repeat(part, parts); got.String() != want {
		t.Errorf("%d bytes are shown, want %d with one time stamp", got.Len(), len(want))
	}
}

func TestFollowingASilentLogMakesNoBuffers(t *testing.T) {
	r, nothing := newReader(io.Discard, io.Discard), strings.NewReader("")
	if n := testing.AllocsPerRun(10, func() { _, _ = r.records(nothing) }); n > 0 {
		t.Errorf("a look at a silent log allocates %v times", n)
	}
}

// A follower that is two rotations behind still gets the piece in between.
func TestFollowOverTwoRotations(t *testing.T) {
	dir := t.TempDir()
	w, err := Open(dir, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	var got bytes.Buffer
	steps := [][]string{{"1"}, {"2", "3"}, {"4"}}
	err = Read(t.Context(), dir, Options{Follow: true, Tail: -1}, &got, nil, func() bool {
		for _, line := range steps[0] {
			w.write([]byte("2026-11-23T10:00:00Z stdout F " + line + "\n"))
		}
		steps = steps[1:]
		return len(steps) == 0
	})
	if err != nil || got.String() != "1\n2\n3\n4\n" {
		t.Errorf("followed %q, %v", got.String(), err)
	}
}
