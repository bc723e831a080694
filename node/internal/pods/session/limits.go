package session

import (
	"fmt"
	"sync"

	"holon/p2p"
)

const (
	sessionsMax = 1024
	// A connection of the mesh has room for 256 streams, and sync, images and Services need some of them.
	sessionsPerPeerMax = 200
)

// sessions counts those that are open with other nodes, whichever end began them.
type sessions struct {
	mu    sync.Mutex
	total int
	with  map[p2p.PeerID]int
}

// begin takes a place that end gives back, or says which limit is reached.
func (s *sessions) begin(peer p2p.PeerID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.with[peer] >= sessionsPerPeerMax:
		return fmt.Errorf("two nodes carry at most %d logs, commands and forwarded connections between them", sessionsPerPeerMax)
	case s.total >= sessionsMax:
		return fmt.Errorf("a node carries at most %d logs, commands and forwarded connections to or from others", sessionsMax)
	case s.with == nil:
		s.with = map[p2p.PeerID]int{}
	}
	s.total++
	s.with[peer]++
	return nil
}

func (s *sessions) end(peer p2p.PeerID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total--
	if s.with[peer]--; s.with[peer] == 0 {
		delete(s.with, peer)
	}
}

// tooManySessions is the result of one that found no place.
func tooManySessions(limit error, owner string) sessionResult {
	return sessionResult{Busy: true, Error: fmt.Sprintf("%v; end some, or ask %s directly", limit, owner)}
}
