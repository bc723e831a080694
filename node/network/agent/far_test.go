package agent

import (
	"context"
	"errors"
	"net"
	"testing"

	"holon/node/network/datagram"
	"holon/node/network/trunk"
)

// TestDatagramsReachFarPods: what goes through the stream between two nodes are datagrams to the pod.
func TestDatagramsReachFarPods(t *testing.T) {
	pod, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer pod.Close()
	go func() {
		b := make([]byte, 100)
		for {
			n, from, err := pod.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			_, _ = pod.WriteToUDPAddrPort(append([]byte("heard "), b[:n]...), from)
		}
	}()
	here, there := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		trunk.Receive(t.Context(), there, Relay(func(_ context.Context, ask trunk.Ask) (net.Conn, error) {
			if !ask.UDP {
				return nil, errors.New("it asks for a stream")
			}
			return net.Dial("udp", pod.LocalAddr().String())
		}))
	}()
	if err := trunk.Request(t.Context(), here, trunk.Ask{Port: 1, UDP: true}); err != nil {
		t.Fatal(err)
	}
	client := datagram.Over(here)
	for _, words := range []string{"one", "two"} {
		if _, err := client.Write([]byte(words)); err != nil {
			t.Fatal(err)
		}
		err := datagram.Receive(client, func(b []byte) error {
			if string(b) != "heard "+words {
				t.Errorf("the pod says %q", b)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	_ = client.Close()
	<-done
}
