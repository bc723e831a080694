package referee

import (
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
)

const (
	// pullFor is how long after the referees have changed a key is first fetched from all of them, since another one may have
	// given turns for it. After that, anti-entropy has brought those writes.
	pullFor = 5 * time.Second
	// turnsMax bounds the turns of one node that wait here. It is more than a node has requests under way.
	turnsMax = 2048
)

// line is the nodes that want a turn at one key. It exists only while somebody does.
type line struct {
	turns []turn // the first one has been granted, if granted says so
	// awaited are the nodes whose record has to come before the next turn: the one that has a turn, or all of them. They answer with
	// awaitedID.
	awaited   map[p2p.PeerID]bool
	awaitedID uint64
	granted   bool
	pulled    step.Instant // when all were asked; 0: never
	since     step.Instant // that they are awaited
	again     step.Instant
	arrives   step.Instant // when the last grant has crossed even a thin link
}

type turn struct {
	peer  p2p.PeerID
	id    uint64
	print crdt.Fingerprint
}

// asked puts a node in line. A node that takes another for the referee says nothing, and the two views soon agree.
func (rf *Referee) asked(from p2p.PeerID, n *note) {
	if !rf.Judges(n.Key) {
		return
	}
	l := rf.lines[n.Key]
	if l == nil {
		l = &line{}
		rf.lines[n.Key] = l
	}
	switch at := slices.IndexFunc(l.turns, func(t turn) bool { return t.peer == from && t.id == n.ID }); {
	case at == 0 && l.granted && rf.env.Now >= l.arrives:
		rf.grant(n.Key, l)
	case at >= 0:
		rf.send(from, note{Kind: waiting, Key: n.Key, ID: n.ID})
	case rf.queued[from] < turnsMax:
		rf.queued[from]++
		l.turns = append(l.turns, turn{from, n.ID, n.Print})
	}
	rf.advance(n.Key, l)
}

// returned takes the word of a node that its record is here, and that it writes nothing more on an earlier grant.
func (rf *Referee) returned(from p2p.PeerID, n *note) {
	if l := rf.lines[n.Key]; l != nil && l.awaitedID == n.ID {
		delete(l.awaited, from)
		rf.advance(n.Key, l)
	}
}

// advance gives the next turn once nobody is awaited.
func (rf *Referee) advance(key state.Key, l *line) {
	if len(l.awaited) > 0 {
		return
	}
	for l.granted || len(l.turns) > 0 && !rf.Judges(key) { // those who wait for a former referee ask the next
		if rf.queued[l.turns[0].peer]--; rf.queued[l.turns[0].peer] == 0 {
			delete(rf.queued, l.turns[0].peer)
		}
		l.turns, l.granted = l.turns[1:], false
	}
	l.since, l.again = rf.env.Now, rf.soon()+rf.travel(key)
	switch {
	case len(l.turns) == 0:
		delete(rf.lines, key)
	case len(rf.able) > 1 && rf.env.Now < rf.changed+pullFor && l.pulled < rf.changed:
		rf.lastID++
		l.awaited, l.awaitedID, l.pulled = map[p2p.PeerID]bool{}, rf.lastID, rf.env.Now
		for _, peer := range rf.peers {
			l.awaited[peer] = true
		}
		rf.pull(key, l)
	default:
		l.awaited, l.awaitedID, l.granted = map[p2p.PeerID]bool{l.turns[0].peer: true}, l.turns[0].id, true
		rf.grant(key, l)
	}
}

// travel is how long the record of a key may need on a thin link. A grant and the answer to a pull carry it, so they are not
// repeated sooner. It is 0 for a small record, and leaves time for a repetition within the patience.
func (rf *Referee) travel(key state.Key) time.Duration {
	const bytesPerPause = 2 << 10 // 64 kbit/s
	stored := rf.env.Records.Stored(key)
	if stored == nil {
		return 0
	}
	return min(time.Duration(len(stored.Encoded())/bytesPerPause)*resendPause, rf.patience()/2)
}

func (rf *Referee) grant(key state.Key, l *line) {
	t := &l.turns[0]
	l.arrives = rf.env.Now + rf.travel(key)
	rf.send(t.peer, rf.withRecord(t.peer, note{Kind: granted, Key: key, ID: t.id, Print: rf.print(key)}, t.print))
}

func (rf *Referee) pull(key state.Key, l *line) {
	for _, peer := range step.SortedKeys(l.awaited) {
		rf.send(peer, note{Kind: pulling, Key: key, ID: l.awaitedID, Print: rf.print(key), Voids: l.granted})
	}
}

func (rf *Referee) tickLine(key state.Key, l *line) {
	able, late := slices.Collect(maps.Values(rf.peers)), rf.env.Now >= l.since+rf.patience()
	maps.DeleteFunc(l.awaited, func(peer p2p.PeerID, _ bool) bool {
		return late || !slices.Contains(able, peer) && rf.env.Now >= l.again
	})
	switch {
	case len(l.awaited) == 0:
		rf.advance(key, l)
	case rf.env.Now >= l.again:
		l.again = rf.soon() + rf.travel(key)
		rf.pull(key, l)
	default:
		rf.next = step.Sooner(rf.next, l.again)
	}
}
