package network

import (
	"container/list"
	"net/netip"
	"sync"
	"time"
)

// sessionsMax bounds how many clients are remembered, of all Services together. The Service with the most forgets first,
// and whoever was away for the longest. That client goes on where the hash of its address leads: mostly to the same pod.
const sessionsMax = 16384

// Sessions remember which pods clients were connected with, for Services with an Affinity: the hash alone would move
// some clients whenever a pod is added. The zero value is ready for use, by many at once.
type Sessions struct {
	mu       sync.Mutex
	byClient map[visitor]*list.Element
	visits   map[[2]string]*list.List // by Service, the latest first
}

type visitor struct {
	namespace, service string
	client             netip.Addr
}

type visit struct {
	visitor
	pod string
	at  time.Time
}

// Last is what an Asker's field of that name has to be; empty: nothing is known, or it was too long ago.
func (x *Sessions) Last(s *Service, client netip.Addr, now time.Time) string {
	if s.Affinity == 0 {
		return ""
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	element := x.byClient[visitor{s.Namespace, s.Name, client}]
	if element == nil {
		return ""
	}
	if v := element.Value.(*visit); now.Sub(v.at) < s.Affinity {
		return v.pod
	}
	return ""
}

// Went takes down that a client was connected.
func (x *Sessions) Went(s *Service, client netip.Addr, to Target, now time.Time) {
	if s.Affinity == 0 || !client.IsValid() {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byClient == nil {
		x.byClient, x.visits = map[visitor]*list.Element{}, map[[2]string]*list.List{}
	}
	v, service := &visit{visitor{s.Namespace, s.Name, client}, to.name(), now}, [2]string{s.Namespace, s.Name}
	if element := x.byClient[v.visitor]; element != nil {
		element.Value = v
		x.visits[service].MoveToFront(element)
		return
	}
	if x.visits[service] == nil {
		x.visits[service] = list.New()
	}
	if x.byClient[v.visitor] = x.visits[service].PushFront(v); len(x.byClient) <= sessionsMax {
		return
	}
	for other, visits := range x.visits {
		if visits.Len() > x.visits[service].Len() {
			service = other
		}
	}
	most := x.visits[service]
	if delete(x.byClient, most.Remove(most.Back()).(*visit).visitor); most.Len() == 0 {
		delete(x.visits, service)
	}
}
