package tree

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// A link is a Sender and its receiver. Their stream has no buffer, so a side that does not listen blocks the other.
type link struct {
	*Sender
	t        testing.TB
	near     net.Conn
	received func() error
}

func connect(t testing.TB, from, to string) *link {
	return connectThrough(t, from, to, func(c net.Conn) io.ReadWriter { return c })
}

func connectThrough(t testing.TB, from, to string, wrap func(net.Conn) io.ReadWriter) *link {
	near, far := net.Pipe()
	result := make(chan error, 1)
	go func() {
		defer far.Close()
		result <- Receive(context.Background(), far, to)
	}()
	l := &link{NewSender(wrap(near), from, os.TempDir()), t, near, sync.OnceValue(func() error { return <-result })}
	t.Cleanup(l.hangUp)
	return l
}

func (l *link) hangUp() {
	l.near.Close()
	l.Close()
	l.received()
}

func (l *link) pass() Progress {
	l.t.Helper()
	p, err := l.Pass(context.Background(), nil)
	must(l.t, err)
	return p
}

func (l *link) finish() Progress {
	l.t.Helper()
	p, err := l.Finish(context.Background(), nil)
	must(l.t, err)
	must(l.t, l.received())
	return p
}

func wantSent(t testing.TB, p Progress, want int64) {
	t.Helper()
	if p.Sent != want {
		t.Fatalf("sent %d bytes, want %d", p.Sent, want)
	}
}

func TestPassesCopyEveryKindOfFile(t *testing.T) {
	from, to := sample(t), tempDir(t)
	l := connect(t, from, to)
	first := l.pass()
	wantSame(t, from, to)
	wantHoles(t, to)
	must(t, writeAt(filepath.Join(from, "big"), 3*pieceSize+1, []byte("changed")), os.RemoveAll(filepath.Join(from, "a/b")))
	wantSent(t, l.finish(), pieceSize+int64(len("text"))) // the first of a file's hard links is gone
	wantSame(t, from, to)

	if again := connect(t, from, to).finish(); again != (Progress{Bytes: first.Bytes}) {
		t.Errorf("a new stream made %+v after %+v", again, first)
	}
	wantSame(t, from, to)
}

func TestAFullTargetIsReportedAtBothEnds(t *testing.T) {
	from, to := t.TempDir(), smallDisk(t, t.TempDir(), "4m")
	must(t, writeAt(filepath.Join(from, "file"), 0, random(1, 16<<20)))
	l := connect(t, from, to)
	_, err := l.Pass(t.Context(), nil)
	if !errors.Is(err, ErrFull) || !errors.Is(l.received(), ErrFull) {
		t.Fatalf("the sender got %v, and the receiver %v", err, l.received())
	}
}
