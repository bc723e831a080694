package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Merged joins the ledgers of all nodes.
func (s *ReceiverStatus) Merged() (all Ledger) {
	for _, node := range slices.Sorted(maps.Keys(s.Ledgers)) {
		l := s.Ledgers[node]
		all = all.Join(&l)
	}
	return all
}

// Covers reports whether l includes every change that o does.
func (l *Ledger) Covers(o *Ledger) bool {
	for node, seq := range o.Seen {
		if l.Seen[node] < seq {
			return false
		}
	}
	return true
}

// Join merges two ledgers. If both sides of a split have told one problem, it has two entries afterwards.
func (l *Ledger) Join(o *Ledger) Ledger {
	out := Ledger{
		Seen: map[string]int64{}, Last: max(l.Last, o.Last),
		Told:    joinEntries(l, o, l.Told, o.Told, func(t *ToldProblem) (Edition, string) { return t.By, t.ID }),
		Queue:   joinEntries(l, o, l.Queue, o.Queue, func(n *Notification) (Edition, string) { return n.By, "" }),
		Failing: joinEntries(l, o, l.Failing, o.Failing, func(f *DeliveryFailure) (Edition, string) { return f.By, "" }),
	}
	maps.Copy(out.Seen, l.Seen)
	for node, seq := range o.Seen {
		out.Seen[node] = max(out.Seen[node], seq)
	}
	return out
}

// joinEntries keeps what both have, and what one has and the other has not seen. The result is in the order of the editions.
func joinEntries[T any](a, b *Ledger, ofA, ofB []T, identify func(*T) (Edition, string)) (out []T) {
	type key struct {
		by Edition
		id string
	}
	inB := make(map[key]bool, len(ofB))
	for i := range ofB {
		by, id := identify(&ofB[i])
		if inB[key{by, id}] = true; by.Seq > a.Seen[by.Node] {
			out = append(out, ofB[i])
		}
	}
	for i := range ofA {
		if by, id := identify(&ofA[i]); by.Seq <= a.Seen[by.Node] && inB[key{by, id}] || by.Seq > b.Seen[by.Node] {
			out = append(out, ofA[i])
		}
	}
	slices.SortFunc(out, func(x, y T) int {
		byX, idX := identify(&x)
		byY, idY := identify(&y)
		return cmp.Or(cmp.Compare(byX.Seq, byY.Seq), strings.Compare(byX.Node, byY.Node), strings.Compare(idX, idY))
	})
	return out
}

// Advance begins a change by a node. It is numbered above all that l has seen, so that editions are in causal order.
func (l *Ledger) Advance(node string) Edition {
	by := Edition{Node: node, Seq: 1}
	seen := map[string]int64{}
	for other, seq := range l.Seen {
		seen[other], by.Seq = seq, max(by.Seq, seq+1)
	}
	seen[node], l.Seen = by.Seq, seen
	return by
}
