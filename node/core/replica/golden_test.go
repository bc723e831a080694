package replica

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/testnet/golden"
)

// frameFormat is a format of messages between nodes: one kind of body.
func frameFormat[B any](name string, kind byte, body B, say func(B) string) golden.Format {
	return golden.Format{
		Name: name,
		Make: func(*testing.T) []byte { return encodeMessage(kind, body) },
		Read: func(b []byte) (string, error) {
			var got B
			err := decodeMessage(b, &got)
			return fmt.Sprintf("kind %d\n%s", b[0], say(got)), err
		},
	}
}

// words are every field of a body by its name.
func words[B any](body B) string {
	text, err := json.MarshalIndent(body, "", " ")
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func TestGoldenFormats(t *testing.T) {
	records := []packedRecord{{Key: "configmaps/default/a", Record: []byte{1}}, {Key: "secrets/default/b", Record: []byte{1, 2}}}
	context := (&crdt.Context{}).Encode()
	golden.Check(t, frameFormat("put.v1", kindPut, putBody{Records: records}, func(b putBody) string { return fmt.Sprintf("%v", b.Records) }))
	golden.Check(t, frameFormat("digest.v1", kindDigest, digestBody{Context: [32]byte{1}, Epoch: 2, Seq: 3, Answer: true, Floor: crdt.FloorID{4}, Root: crdt.Fingerprint{High: 5, Low: 6}, Level: true}, words[digestBody]))
	golden.Check(t, frameFormat("pull.v1", kindPull, pullBody{ID: 7, Context: context, By: crdt.ReplicaID{1}, At: 9}, words[pullBody]))
	golden.Check(t, frameFormat("chunk.v1", kindChunk, chunkBody{ID: 7, Records: records, By: crdt.ReplicaID{1}, At: 9, Done: true, Context: context, Floor: []byte{3}}, words[chunkBody]))
	golden.Check(t, frameFormat("floor.v1", kindFloor, floorBody{Floor: []byte{3}}, words[floorBody]))
	golden.Check(t, frameFormat("check.v1", kindCheck, checkBody{ID: 7, Round: 2, Items: []checkItem{{Key: "configmaps/default/a", UID: crdt.UID{8}, By: crdt.ReplicaID{1}, At: 9}}}, words[checkBody]))
	golden.Check(t, frameFormat("gone.v1", kindGone, goneBody{ID: 7, Round: 2, Gone: []int{0, 4}}, words[goneBody]))
	golden.Check(t, frameFormat("have.v1", kindHave, haveBody{Records: []haveRecord{{Key: "configmaps/default/a", By: crdt.ReplicaID{1}, At: 9, Size: 20_000}}}, words[haveBody]))
	golden.Check(t, frameFormat("fetch.v1", kindFetch, fetchBody{Keys: []state.Key{"configmaps/default/a"}, Repair: true}, words[fetchBody]))
	golden.Check(t, frameFormat("tree.v1", kindTree, treeBody{Context: [32]byte{1}, Sums: []byte{1, 2}}, words[treeBody]))
	golden.Check(t, frameFormat("leaves.v1", kindLeaves, leavesBody{Buckets: []int{3}, Leaves: []leaf{{Key: "configmaps/default/a", Print: crdt.Fingerprint{High: 5, Low: 6}}}}, words[leavesBody]))
	golden.Check(t, frameFormat("repair.v1", kindRepair, repairBody{Records: records}, words[repairBody]))
	golden.Check(t, frameFormat("confirm.v1", kindConfirm, confirmBody{ID: 7, Dots: []packedDot{{By: crdt.ReplicaID{1}, At: 9}}}, words[confirmBody]))
	golden.Check(t, frameFormat("receipt.v1", kindReceipt, receiptBody{ID: 7}, words[receiptBody]))
	golden.Check(t, golden.Format{
		Name: "marks.v1",
		Make: func(*testing.T) []byte { return encodeMarks(crdt.Marks{Counter: 4096, Time: 77}) },
		Read: func(b []byte) (string, error) {
			var m crdt.Marks
			err := cbor.Unmarshal(b, &m)
			return fmt.Sprintf("counters to %d, time %d", m.Counter, m.Time), err
		},
	})
}
