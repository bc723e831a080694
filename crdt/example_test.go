package crdt_test

import (
	"fmt"
	"log"

	"holon/crdt"
)

// replica is the least that a writer needs: a name, and a source of writes.
type replica struct {
	id     crdt.ReplicaID
	writes crdt.HighWater
}

// next returns a write that comes after everything in r.
func (p *replica) next(r *crdt.Record) crdt.Write {
	p.writes.Witness(r.Time())
	if p.writes.Left() == 0 {
		p.writes, _ = p.writes.Reserve() // a real node puts the second result on disk first
	}
	w, _ := p.writes.Next(p.id)
	return w
}

// web is the one object of these examples.
var web = crdt.UID{1}

func (p *replica) set(r *crdt.Record, field, value string) *crdt.Record {
	r, err := r.Set(web, p.next(r), map[string][]byte{field: []byte(value)})
	if err != nil {
		log.Fatal(err)
	}
	return r
}

// Two replicas edit different fields during a partition. The join has both edits, whichever side computes it.
func Example() {
	alice, bob := &replica{id: crdt.ReplicaID{1}}, &replica{id: crdt.ReplicaID{2}}
	start := alice.set(nil, "image", "web:1") // nil is the empty record

	left := alice.set(start, "image", "web:2") // records are immutable, so start stays as it is
	right := bob.set(start, "replicas", "5")

	merged := crdt.Join(left, right)
	fields := merged.Live().Registers
	fmt.Printf("%s, %s replicas\n", fields["image"].Value, fields["replicas"].Value)
	fmt.Println("same on both sides:", crdt.Equal(merged, crdt.Join(right, left)))
	// Output:
	// web:2, 5 replicas
	// same on both sides: true
}

// Of concurrent writes to one field, the greatest stamp wins. The loser is kept until someone who has seen it writes the field.
func ExampleJoin_conflict() {
	alice, bob := &replica{id: crdt.ReplicaID{1}}, &replica{id: crdt.ReplicaID{2}}
	start := alice.set(nil, "image", "web:1")

	merged := crdt.Join(alice.set(start, "image", "web:2"), bob.set(start, "image", "web:3"))
	image := merged.Live().Registers["image"]
	fmt.Printf("%s won, %s lost\n", image.Value, image.Siblings[0].Value)

	image = alice.set(merged, "image", "web:2").Live().Registers["image"]
	fmt.Printf("%s, with %d conflicts\n", image.Value, len(image.Siblings))
	// Output:
	// web:3 won, web:2 lost
	// web:2, with 0 conflicts
}

// A deletion wins over concurrent edits of the same object.
func ExampleRecord_Delete() {
	alice, bob := &replica{id: crdt.ReplicaID{1}}, &replica{id: crdt.ReplicaID{2}}
	start := alice.set(nil, "image", "web:1")

	deleted, err := start.Delete(web, alice.next(start))
	if err != nil {
		log.Fatal(err)
	}
	merged := crdt.Join(deleted, bob.set(start, "image", "web:2"))
	fmt.Println("exists:", merged.Live() != nil)
	// Output: exists: false
}

// A context says which writes a replica has, so that a peer sends only the records that it lacks.
func ExampleContext() {
	alice := &replica{id: crdt.ReplicaID{1}}
	first := alice.set(nil, "image", "web:1")
	second := alice.set(first, "image", "web:2")

	var bob crdt.Context
	bob.AddVector(first.Vector) // once the record is stored
	fmt.Println("send the first:", !bob.CoversVector(first.Vector))
	fmt.Println("send the second:", !bob.CoversVector(second.Vector))
	// Output:
	// send the first: false
	// send the second: true
}
