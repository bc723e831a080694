package pressure

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/runtime"
)

// Where memory is short, one pod is ended after the other, the kubelet's way: first who
// uses more than it asks for, of these the least urgent, of these who uses the most above
// what it asks for. Every node of a machine feels the same, and nobody agrees with
// anybody; so whoever keeps to what it asks for goes only for somebody more urgent here,
// and never if nobody else in reach serves in its place: then the kernel has the last
// word.
//
// A full disk evicts nothing. Disks fill with images, logs and volumes, which an eviction
// does not free, and the pod would fetch its image onto the next disk.

// Burden is what a pod weighs on its node.
type Burden struct {
	Run           state.RunID
	Used, Request int64 // bytes of memory
	Priority      int32
	Daemon        bool   // nobody else runs it
	Last          bool   // no other run of its workload is available in reach
	most          string // its container that uses the most, in words
}

// Weigh adds what the containers of a pod use.
func (b *Burden) Weigh(usage *runtime.PodUsage) {
	most := int64(-1)
	for _, used := range usage.Containers {
		if b.Used += used.Memory; used.Memory > most {
			most = used.Memory
			b.most = fmt.Sprintf("Container %s was using %s, and its pod asks for %s.", used.Name, quantity(used.Memory), quantity(b.Request))
		}
	}
}

// Why says for what a pod is ended, when so much memory is free.
func (b *Burden) Why(free int64) string {
	return fmt.Sprintf("The node was low on resource: memory. Threshold quantity: %s, available: %s. %s", quantity(memoryLow), quantity(free), b.most)
}

// quantity spells an amount in whole KiB.
func quantity(bytes int64) string {
	return resource.NewQuantity(bytes&^1023, resource.BinarySI).String()
}

func (b *Burden) exceeds() bool { return b.Used > b.Request }

// goes reports whether a pod may be ended at all; priority is that of the most urgent here.
func (b *Burden) goes(priority int32) bool {
	return b.Used > 0 && (b.exceeds() || b.Priority < priority && !b.Last)
}

// compare puts first who is ended first.
func compare(a, b *Burden) int {
	yes := map[bool]int{true: 1}
	return cmp.Or(
		cmp.Compare(yes[a.Daemon], yes[b.Daemon]), cmp.Compare(yes[b.exceeds()], yes[a.exceeds()]),
		cmp.Compare(a.Priority, b.Priority), cmp.Compare(b.Used-b.Request, a.Used-a.Request), cmp.Compare(a.Run, b.Run),
	)
}

// Victims lists the burdens that may be ended, the first one first.
func Victims(all []*Burden) []*Burden {
	if len(all) == 0 {
		return nil
	}
	urgent := slices.MaxFunc(all, func(a, b *Burden) int { return cmp.Compare(a.Priority, b.Priority) }).Priority
	all = slices.DeleteFunc(all, func(b *Burden) bool { return !b.goes(urgent) })
	slices.SortFunc(all, compare)
	return all
}
