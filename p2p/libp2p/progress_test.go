package libp2p

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/quic-go/quic-go"

	"holon/p2p"
	"holon/p2p/p2ptest"
)

// thin reads 64 kbit/s.
type thin struct{ io.Reader }

func (r thin) Read(p []byte) (int, error) {
	time.Sleep(p2p.ReceivingEvery / 2)
	return r.Reader.Read(p[:min(len(p), 1000)])
}

func TestAFrameTakesAsLongAsItMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		long, sent := make([]byte, 1_000_000), make(chan error, 1)
		go func() {
			w := patientWriter{near}
			var short bytes.Buffer
			writeMessage(&short, kindFrame, []byte("short"))
			_, err := w.Write(short.Bytes())
			sent <- errors.Join(err, writeMessage(w, kindFrame, long))
			sent <- writeMessage(w, kindFrame, long) // which nobody reads
			near.Close()
		}()
		told := 0
		in := newArrivals(thin{far}, func() { told++ })
		time.Sleep(time.Second)
		for _, want := range []struct{ bytes, told int }{{5, 0}, {len(long), 500}} {
			if _, body, err := in.next(nil); err != nil || len(body) != want.bytes || told != want.told {
				t.Fatalf("%d bytes and %d reports of progress, want %+v: %v", len(body), told, want, err)
			}
		}
		if whole, unread := <-sent, <-sent; whole != nil || !errors.Is(unread, os.ErrDeadlineExceeded) {
			t.Errorf("the frame that was read: %v; the one that was not: %v", whole, unread)
		}
	})
}

func TestASilentTCPConnectionIsClosed(t *testing.T) {
	for timing, want := range map[*timing]time.Duration{&usualTiming: 14 * time.Second, &slowTiming: 44 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer far.Close()
			began := time.Now()
			go watchedConn{near, timing.silence()}.Read(make([]byte, 1))
			if _, err := near.Write([]byte("stuck")); !errors.Is(err, io.ErrClosedPipe) || time.Since(began) != want {
				t.Errorf("after %v, want %v: %v", time.Since(began), want, err)
			}
		})
	}
}

// Behind the queue of a full link, the round trips of a handshake take longer than acceptTimeout.
func TestAHandshakeMayTakeLongOnASlowLink(t *testing.T) {
	t.Parallel()
	f := start(t, func(c *Config) { c.SlowLinks, c.Listen = true, []string{"/ip4/127.0.0.1/tcp/0"} })
	conn, err := manet.Dial(ma.StringCast(f.Mesh.(*Mesh).Addrs()[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	time.Sleep(acceptTimeout + time.Second)
	const proposal = "\x13/multistream/1.0.0\n\x07/noise\n"
	echo := make([]byte, len(proposal))
	if _, err = io.WriteString(conn, proposal); err == nil {
		_, err = io.ReadFull(conn, echo)
	}
	if string(echo) != proposal {
		t.Errorf("the answer is %q: %v", echo, err)
	}
}

func TestADialWaitsForSuchAHandshake(t *testing.T) {
	t.Parallel()
	slow, err := manet.Listen(ma.StringCast("/ip4/127.0.0.1/tcp/0"))
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	f, other := start(t, func(c *Config) { c.SlowLinks = true }), start(t, nil)
	members := p2ptest.Members(f, other)
	members[1].Addrs = []string{slow.Multiaddr().String()}
	f.Mesh.SetMembers(members)
	conn, err := slow.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetReadDeadline(time.Now().Add(dialPatient + time.Second))
	if _, err := io.Copy(io.Discard, conn); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the dial was given up: %v", err)
	}
}

func TestTheLatestFrameTakesThePlaceOfOneThatWaits(t *testing.T) {
	o := newOutbox()
	o.push([]byte("put"))
	o.pushLatest([]byte("status 1"))
	o.pushFirst([]byte("ping"))
	o.pushLatest([]byte("status 22"))
	var got []string
	for frame, ok := o.pop(); ok; frame, ok = o.pop() {
		got = append(got, string(frame))
	}
	if !slices.Equal(got, []string{"status 22", "ping", "put"}) || o.first.bytes != 0 {
		t.Errorf("%q, and %d bytes are left", got, o.first.bytes)
	}
}

// On loopback QUIC would soon find that it can send 1452 bytes.
func TestNoEndSendsAPacketThatASmallMTUWouldDrop(t *testing.T) {
	fs := startMany(t, 2, func(c *Config) { c.Listen = loopback[:1] })
	introduce(t, fs...)
	noise := make([]byte, 0, 1<<20)
	for len(noise) < cap(noise) {
		noise = append(noise, newKey(t).Seed()...)
	}
	for i, f := range fs {
		other := fs[1-i]
		f.Mesh.Send(other.ID(), noise)
		other.Events.AwaitFrame(t, f.ID(), noise)
	}
	for _, f := range fs {
		for _, c := range mesh(f).end.net.Conns() {
			var conn *quic.Conn
			if !c.As(&conn) {
				t.Fatalf("%v is not over QUIC", c)
			}
			tooLarge, is := errors.AsType[*quic.DatagramTooLargeError](conn.SendDatagram(noise[:2000]))
			if !is || tooLarge.MaxDatagramPayloadSize > acceptPacketBytes {
				t.Errorf("%v has room for %+v", c.Stat().Direction, tooLarge)
			}
		}
	}
}
