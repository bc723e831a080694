package listen

import (
	"net"
	"os"
	"os/exec"
	"testing"
	"time"
)

type socket interface {
	File() (*os.File, error)
	Close() error
}

func open(t *testing.T, network, address string) (socket, net.Addr, error) {
	if network == "udp" {
		c, err := Beside.ListenPacket(t.Context(), network, address)
		if err != nil {
			return nil, nil, err
		}
		return c.(socket), c.LocalAddr(), nil
	}
	l, err := Beside.Listen(t.Context(), network, address)
	if err != nil {
		return nil, nil, err
	}
	return l.(socket), l.Addr(), nil
}

func TestAPortIsNotSharedWithAnotherProgram(t *testing.T) {
	for _, network := range []string{"tcp", "udp"} {
		t.Run(network, func(t *testing.T) {
			first, at, err := open(t, network, ":0")
			if err != nil {
				t.Fatal(err)
			}
			defer first.Close()
			successor, _, err := open(t, network, at.String())
			if err != nil {
				t.Fatalf("beside itself: %v", err)
			}
			defer successor.Close()

			file, err := first.File()
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()
			other := exec.CommandContext(t.Context(), "sh", "-c", "echo; read line")
			other.ExtraFiles = []*os.File{file}
			_, _ = other.StdinPipe() // these fail only for a command that has its streams
			runs, _ := other.StdoutPipe()
			if err := other.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = other.Wait() })
			_, _ = runs.Read(make([]byte, 1))
			if _, _, err := open(t, network, at.String()); err == nil || Reason(err).Error() != "address already in use by sh" {
				t.Errorf("beside another program: %v", err)
			}
		})
	}
}

func TestClosingTheFormerListenerResetsNobody(t *testing.T) {
	former, err := Beside.Listen(t.Context(), "tcp", "127.0.0.1:0") // as released versions do
	if err != nil {
		t.Fatal(err)
	}
	defer func() { former.Close() }()
	const versions, clients = 3, 20
	for range versions {
		next, err := TCP(t.Context(), Beside, former.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		for range clients {
			c, err := net.Dial("tcp", next.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		former.Close()
		former = next
		next.(*net.TCPListener).SetDeadline(time.Now().Add(10 * time.Second))
		for i := range clients {
			c, err := next.Accept()
			if err != nil {
				t.Fatalf("only %d of %d clients arrive: %v", i, clients, err)
			}
			c.Close()
		}
	}
}
