package p2p_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"

	"holon/p2p"
	"holon/p2p/p2ptest"
)

// inbox is a p2p.Events. A mesh calls it from its own goroutines, so it hands things on without blocking.
type inbox chan string

func (in inbox) Frame(from p2p.PeerID, frame []byte) {
	select {
	case in <- fmt.Sprintf("%s from %s", frame, from):
	default: // frames may be lost anyway
	}
}

func (inbox) Up(p2p.PeerID)   {}
func (inbox) Down(p2p.PeerID) {}

// connect makes two meshes in memory that accept each other. On a real network, p2p/libp2p makes them.
func connect(bobsInbox inbox) (alice, bob p2p.Mesh) {
	network := p2ptest.NewNet(1)
	alice, bob = network.Join("alice", make(inbox)), network.Join("bob", bobsInbox)
	members := []p2p.Member{{ID: alice.Self(), Addrs: alice.Addrs()}, {ID: bob.Self(), Addrs: bob.Addrs()}}
	alice.SetMembers(members)
	bob.SetMembers(members)
	return alice, bob
}

// Send never blocks and reports nothing. This network loses no frames; on a real one the sender repeats what must arrive.
func ExampleMesh_frames() {
	received := make(inbox, 1)
	alice, bob := connect(received)
	defer alice.Close()
	defer bob.Close()

	alice.Send(bob.Self(), []byte("ping"))
	fmt.Println(<-received)
	// Output: ping from alice
}

// A stream is reliable, and has a protocol that the other side must serve.
func ExampleMesh_streams() {
	alice, bob := connect(make(inbox))
	defer alice.Close()
	defer bob.Close()

	bob.Handle("/example/shout/1", func(_ context.Context, _ p2p.PeerID, s p2p.Stream) {
		defer s.Close()
		request, err := io.ReadAll(s)
		if err != nil {
			s.Reset()
			return
		}
		s.Write(bytes.ToUpper(request))
	})

	s, err := alice.Open(context.Background(), bob.Self(), "/example/shout/1")
	if err != nil {
		log.Fatal(err)
	}
	defer s.Close()
	io.WriteString(s, "hello")
	s.CloseWrite()
	answer, err := io.ReadAll(s)
	fmt.Println(string(answer), err)

	// This is how a node notices that its peer runs an older version.
	_, err = alice.Open(context.Background(), bob.Self(), "/example/shout/2")
	fmt.Println("version 2 is unknown:", errors.Is(err, p2p.ErrNoHandler))
	// Output:
	// HELLO <nil>
	// version 2 is unknown: true
}
