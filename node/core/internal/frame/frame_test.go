package frame

import "testing"

// The numbers are those of the released versions, which share a cluster with this one.
func TestFramesKeepTheirNumbersAndTreatment(t *testing.T) {
	direct, gossip, status := Row{Handler: Replica}, Row{Handler: Replica, Gossip: true}, Row{Handler: Statuses, Liveness: true}
	for _, want := range []struct {
		kind, number byte
		row          Row
	}{
		{Swim, 1, Row{Handler: Detector, Liveness: true}},
		{Put, 2, gossip},
		{Digest, 3, direct},
		{Pull, 4, direct},
		{Chunk, 5, direct},
		{Status, 6, status},
		{StatusAsk, 7, status},
		{Floor, 8, direct},
		{Check, 9, direct},
		{Gone, 10, direct},
		{Have, 11, gossip},
		{Fetch, 12, direct},
		{Tree, 13, direct},
		{Leaves, 14, direct},
		{Repair, 15, direct},
		{Turns, 16, Row{Handler: Referee}},
		{Quorum, 17, Row{Handler: Votes}},
		{Restart, 18, Row{Handler: Votes}},
	} {
		if row := Of([]byte{want.kind, 0xa0}); want.kind != want.number || row != want.row {
			t.Errorf("frame %d has the number %d and is treated as %+v, want %+v", want.number, want.kind, row, want.row)
		}
	}
}

func TestOtherFramesGoToTheReplicaToBeRefused(t *testing.T) {
	for _, data := range [][]byte{nil, {0}, {Restart + 1}, {255}} {
		if row := Of(data); row != (Row{Handler: Replica}) {
			t.Errorf("%v is treated as %+v", data, row)
		}
	}
}
