package transfer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func noise(seed byte, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func endOf(data []byte) End {
	return End{Size: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data))}
}

// scripted is a source whose answers a test writes.
func scripted(name string, answer func(out *Writer, from Position)) *Source {
	return &Source{Name: name, Open: func(ctx context.Context, from Position) (io.ReadCloser, error) {
		r, w := io.Pipe()
		context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
		go func() {
			defer w.Close()
			answer(NewWriter(w), from)
		}()
		return r, nil
	}}
}

// honest sends data, which it produces in pieces that do not fit the frames.
func honest(name string, data []byte) *Source {
	return scripted(name, func(out *Writer, from Position) {
		Send(out, from, func(w io.Writer) error {
			for piece := range slices.Chunk(data, FrameMax+1000) {
				if _, err := w.Write(piece); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// breaking cuts the answers of a source off after the given numbers of bytes. The last number repeats.
func breaking(s *Source, after ...int64) *Source {
	return &Source{Name: s.Name, Open: func(ctx context.Context, from Position) (io.ReadCloser, error) {
		answer, err := s.Open(ctx, from)
		cut := io.LimitReader(answer, after[0])
		if len(after) > 1 {
			after = after[1:]
		}
		return struct {
			io.Reader
			io.Closer
		}{cut, answer}, err
	}}
}

const maxSize = 1 << 20

// download is one Fetch into a file that starts with some bytes.
type download struct {
	Download
	Result
	err         error
	file        []byte
	interrupted int
	reasons     []string
	took        time.Duration // in virtual time
}

func fetch(t *testing.T, have []byte, change func(*Download), sources ...*Source) (d download) {
	path := filepath.Join(t.TempDir(), "partial")
	if err := os.WriteFile(path, have, 0o600); err != nil {
		t.Fatal(err)
	}
	d.Download = Download{
		Sources: sources, MaxSize: maxSize, CheckSpace: func() error { return nil }, Progress: func(string) {},
		Waiting:     func(_, reason string) { d.reasons = append(d.reasons, reason) },
		Interrupted: func(string, error, bool) { d.interrupted++ },
	}
	if change != nil {
		change(&d.Download)
	}
	synctest.Test(t, func(t *testing.T) {
		p, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		start := time.Now()
		d.Result, d.err = p.Fetch(t.Context(), d.Download)
		d.took = time.Since(start)
		time.Sleep(time.Hour) // sources that were left finish their scripts
		contents, _ := io.ReadAll(p.Contents())
		if d.file, err = os.ReadFile(path); err != nil || !bytes.Equal(contents, d.file) {
			t.Fatalf("Contents has %d bytes and the file %d: %v", len(contents), len(d.file), err)
		}
	})
	return d
}

func TestOnlyWhatIsMissingIsSent(t *testing.T) {
	data := noise(1, 300_000)
	damaged := slices.Clone(data[:100_000])
	damaged[5] ^= 1
	for name, c := range map[string]struct {
		have, data []byte
		sent       int64
	}{
		"nothing":             {nil, data, 300_000},
		"a prefix":            {data[:100_000], data, 200_000},
		"everything":          {data, data, 0},
		"a damaged prefix":    {damaged, data, 300_000},
		"more than there is":  {data, data[:1000], 1000},
		"an empty stream":     {nil, nil, 0},
		"a stream now empty":  {data, nil, 0},
		"a prefix at a piece": {data[:FrameMax+1000], data, 300_000 - FrameMax - 1000},
	} {
		d := fetch(t, c.have, nil, honest("a", c.data))
		if d.err != nil || !bytes.Equal(d.file, c.data) || d.Bytes != c.sent || d.interrupted > 0 {
			t.Errorf("%s: %v; %d bytes in the file, %d sent, want %d; %d interruptions", name, d.err, len(d.file), d.Bytes, c.sent, d.interrupted)
		}
	}
}

func TestAttemptsThatMakeProgressAreNotCounted(t *testing.T) {
	data := noise(1, 3*TriesMax*FrameMax/2)
	d := fetch(t, nil, nil, breaking(honest("a", data), FrameMax+2000), honest("b", data))
	if d.err != nil || !bytes.Equal(d.file, data) || d.Bytes != int64(len(data)) || d.interrupted <= TriesMax || fmt.Sprint(d.Senders) != "[a]" {
		t.Errorf("%v; %d of %d bytes from %v, %d interruptions", d.err, d.Bytes, len(data), d.Senders, d.interrupted)
	}
}

func TestAnotherSourceContinuesOrStartsOver(t *testing.T) {
	data, other := noise(1, 300_000), noise(2, 300_000)
	for _, c := range []struct {
		second []byte
		sent   int64
	}{{data, 300_000}, {other, FrameMax + 300_000}} {
		d := fetch(t, nil, nil, breaking(honest("a", data), FrameMax+100, 0), honest("b", c.second))
		if d.err != nil || !bytes.Equal(d.file, c.second) || d.Bytes != c.sent || d.Last.Name != "b" || fmt.Sprint(d.Senders) != "[a b]" {
			t.Errorf("%v; %d bytes from %v, want %d", d.err, d.Bytes, d.Senders, c.sent)
		}
	}
}

func TestASourceThatLiesIsDropped(t *testing.T) {
	data := noise(1, 1000)
	for name, answer := range map[string]func(*Writer){
		"another hash":     func(w *Writer) { w.Head(Head{}); w.Data(noise(2, 1000)); w.End(endOf(data)) },
		"another size":     func(w *Writer) { w.Head(Head{}); w.Data(data); w.End(End{Size: 1, SHA256: endOf(data).SHA256}) },
		"another offset":   func(w *Writer) { w.Head(Head{Offset: 5}); w.Data(data); w.End(endOf(data)) },
		"no head":          func(w *Writer) { w.Data(data); w.End(endOf(data)) },
		"two heads":        func(w *Writer) { w.Head(Head{}); w.Head(Head{}); w.Data(data); w.End(endOf(data)) },
		"too much":         func(w *Writer) { big := noise(1, maxSize+1); w.Head(Head{}); w.Data(big); w.End(endOf(big)) },
		"a head, not JSON": func(w *Writer) { w.write(FrameHead, []byte("x")) },
		"an end, not JSON": func(w *Writer) { w.Head(Head{}); w.write(FrameEnd, []byte("x")) },
	} {
		liar := scripted("liar", func(out *Writer, _ Position) { answer(out) })
		if d := fetch(t, nil, nil, liar); !errors.Is(d.err, ErrLied) || d.interrupted > 0 || len(d.file) > maxSize {
			t.Errorf("%s: %v after %d interruptions, with %d bytes", name, d.err, d.interrupted, len(d.file))
		}
		if d := fetch(t, nil, nil, liar, honest("b", data)); d.err != nil || !bytes.Equal(d.file, data) {
			t.Errorf("%s, beside an honest source: %v", name, d.err)
		}
	}
}

func TestFetchGivesUp(t *testing.T) {
	busy := scripted("a", func(out *Writer, _ Position) { out.End(End{Busy: true}) })
	failing := scripted("b", func(out *Writer, from Position) {
		Send(out, from, func(io.Writer) error { return errors.New("cannot read it") })
	})
	d := fetch(t, []byte("kept"), nil, busy, failing)
	if !strings.Contains(fmt.Sprint(d.err), "with b: cannot read it") || d.interrupted != TriesMax || string(d.file) != "kept" {
		t.Errorf("%v after %d interruptions, leaving %q", d.err, d.interrupted, d.file)
	}
}

func TestAFullDiskEndsTheDownload(t *testing.T) {
	data, full, checks := noise(1, SpaceEvery+3*FrameMax), errors.New("the disk is full"), 0
	d := fetch(t, nil, func(d *Download) {
		d.MaxSize, d.CheckSpace = int64(len(data)), func() error {
			if checks++; checks > 1 {
				return full
			}
			return nil
		}
	}, honest("a", data), honest("b", data))
	if !errors.Is(d.err, full) || d.interrupted > 0 || len(d.file) < SpaceEvery || len(d.file) > SpaceEvery+FrameMax {
		t.Errorf("%v after %d interruptions and %d bytes", d.err, d.interrupted, len(d.file))
	}
}

// slow sends Wait frames just in time and a frame of a later version, then falls silent.
func slow(out *Writer, _ Position) {
	for range 3 {
		time.Sleep(StallTimeout - time.Second)
		out.Wait("working")
	}
	out.write(99, []byte("unknown"))
	time.Sleep(2 * StallTimeout)
}

func TestASilentSourceIsLeft(t *testing.T) {
	d := fetch(t, nil, nil, scripted("a", slow), honest("b", []byte("data")))
	if want := 3*(StallTimeout-time.Second) + StallTimeout + retryPause; d.err != nil || len(d.reasons) != 3 || d.took != want {
		t.Errorf("%v after %v and %q, want %v", d.err, d.took, d.reasons, want)
	}
}

func TestAwait(t *testing.T) {
	for want, answer := range map[string]func(*Writer, Position){
		"[working] <nil>":                     func(w *Writer, _ Position) { w.Wait("working"); w.End(End{}) },
		"[] no room":                          func(w *Writer, _ Position) { w.End(End{Error: "no room"}) },
		"[] lost the connection to a":         func(*Writer, Position) {},
		"[working working working] lost the ": slow,
	} {
		synctest.Test(t, func(t *testing.T) {
			var said []string
			open := func(ctx context.Context) (io.ReadCloser, error) { return scripted("a", answer).Open(ctx, Position{}) }
			err := Await(t.Context(), "a", open, func(text string) { said = append(said, text) })
			if got := fmt.Sprint(said, err); !strings.HasPrefix(got, want) || errors.Is(err, ErrStalled) != (len(said) == 3) {
				t.Errorf("%q, want %q", got, want)
			}
			time.Sleep(time.Hour)
		})
	}
}
