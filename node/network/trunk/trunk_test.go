package trunk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// stream is one of a mesh, as a TCP connection.
type stream struct{ net.Conn }

func (s stream) Reset() { _ = s.Close() }

// pair connects two ends.
func pair(t *testing.T) (here, there stream) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return stream{a}, stream{b}
}

// trunks lead to nodes with two pods: echo, and web, which answers once it has heard all.
func trunks(t *testing.T) (all *Trunks, opened *atomic.Int32) {
	t.Helper()
	opened = new(atomic.Int32)
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	all = &Trunks{Open: func(context.Context, string) (Stream, error) {
		here, there := pair(t)
		opened.Add(1)
		serving.Go(func() {
			Serve(ctx, there, func(ctx context.Context, ask Ask, c net.Conn) {
				defer context.AfterFunc(ctx, func() { _ = c.Close() })()
				var err error
				if ask.Pod != "web" && ask.Pod != "echo" {
					err = errors.New("there is no such pod")
				}
				if Answer(c, err) != nil {
					return
				}
				if ask.Pod == "echo" {
					_, _ = io.Copy(c, c)
					return
				}
				text, _ := io.ReadAll(c)
				_, _ = fmt.Fprintf(c, "%s:%d heard %d", ask.Pod, ask.Port, len(text))
			})
		})
		return here, nil
	}}
	t.Cleanup(func() { all.Close(); stop(); serving.Wait() })
	return all, opened
}

// say sends words to a pod, ends its side, and returns the answer.
func say(all *Trunks, pod, words string) (string, error) {
	c, err := all.Dial(context.Background(), Ask{Node: "n2", Namespace: "default", Pod: pod, Port: 80})
	if err != nil {
		return "", err
	}
	defer c.Close()
	if _, err := io.WriteString(c, words); err != nil {
		return "", err
	}
	if err := c.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		return "", err
	}
	text, err := io.ReadAll(c)
	return string(text), err
}

func TestManyConnectionsShareAStream(t *testing.T) {
	all, opened := trunks(t)
	var together sync.WaitGroup
	for i := range 300 {
		together.Go(func() {
			want := fmt.Sprint("web:80 heard ", i*1000)
			if got, err := say(all, "web", strings.Repeat("x", i*1000)); err != nil || got != want {
				t.Errorf("%q, %v; want %q", got, err, want)
			}
		})
	}
	together.Wait()
	if n := opened.Load(); n != 1 {
		t.Errorf("%d streams were opened for 300 connections", n)
	}
}

func TestARefusalIsNoConnection(t *testing.T) {
	all, _ := trunks(t)
	if text, err := say(all, "nobody", "hello"); err == nil {
		t.Errorf("a pod that is not there says %q", text)
	}
	if _, err := say(all, "web", "hello"); err != nil {
		t.Errorf("after that: %v", err)
	}
}

// A stream that was lost is opened again by the next connection.
func TestALostStreamIsOpenedAgain(t *testing.T) {
	all, opened := trunks(t)
	for i := range 3 {
		if _, err := say(all, "web", "hello"); err != nil {
			t.Fatal(err)
		}
		if got := int(opened.Load()); got != i+1 {
			t.Errorf("%d streams were opened, want %d", got, i+1)
		}
		all.mu.Lock()
		_ = all.to["n2"].Close()
		all.mu.Unlock()
	}
}
