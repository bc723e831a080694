package testnet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/core"
)

// basicsFeature: Deployments, bare pods and ConfigMaps, among all usual faults. Every history plays it.
var basicsFeature = feature{
	name: "basics",
	rises: []string{
		"Ops", "Acked", "Refused", "Crashes", "PowerCuts", "Partitions", "Heals", "DiskLosts", "Lost", "Duplicated",
		"Pauses", "Kills", "RuntimeDowns", "Restartings", "Drains", "RecordDrains", "MemberEvictions", "Forgotten", "Ended", "Torn",
		"Unsynced", "Conflicts", "Takes", "Drops", "Compactions", "Pulls", "Repairs", "StandIns", "StandInStarts", "HandBacks",
		"HomeMoves", "Surges", "Rejections", "Orphans", "Restarts", "BackOffs", "RollbacksSeen", "RollbacksUnseen", "Late", "Steps",
		"FloorsTaken", "Purged", "StalePaths", "Dropped", "Sifted", "Superseded", "Forks", "Quarantined", "Brakes", "Fetched",
	},
	join: func(w *World) role {
		return role{operate: w.basics.operate, often: 12, fault: w.fault}
	},
}

// replicaSetsFeature: some of the Deployments are ReplicaSets or ReplicationControllers.
var replicaSetsFeature = feature{
	name: "replicasets",
	join: func(w *World) role {
		w.basics.replicaSets = true
		return role{}
	},
}

// basics are the clients of every history.
type basics struct {
	part
	replicaSets bool
}

// operate performs one of the operations that every history has.
func (bs *basics) operate(n *Node) {
	w := bs.w
	switch k := bs.rng.IntN(100); {
	case k < 20:
		bs.putConfigMap(n, fmt.Sprintf("c%d", bs.rng.IntN(6)))
	case k < 45:
		bs.putDeployment(n, fmt.Sprintf("d%d", bs.rng.IntN(4)))
	case k < 55:
		bs.scale(n, fmt.Sprintf("d%d", bs.rng.IntN(4)))
	case k < 65:
		n.remove(bs.workload(fmt.Sprintf("d%d", bs.rng.IntN(4))))
	case k < 72:
		n.remove(state.MakeKey(state.ConfigMaps, "default", fmt.Sprintf("c%d", bs.rng.IntN(6))))
	case k < 80:
		bs.putPod(n, fmt.Sprintf("p%d", bs.rng.IntN(3)))
	case k < 85:
		n.remove(state.MakeKey(state.Pods, "default", fmt.Sprintf("p%d", bs.rng.IntN(3))))
	case k < 92:
		bs.deleteSlotPod(n)
	case k < 94:
		n.drain(!n.drains)
	case k < 96:
		bs.settle(n)
	case k < 97:
		bs.compact(n)
	case k < 98:
		w.members.evict(n, bs.anyNode())
	default:
		name := bs.anyNode().name
		switch k := bs.rng.IntN(3); {
		case k == 0:
			n.cordon(name, true)
		case k == 1 && !n.knowsDrained():
			n.drainOf(name)
		default:
			n.cordon(name, false)
		}
	}
}

// largeValue is more than gossip carries.
var largeValue = strings.Repeat("large ", 4000)

func (bs *basics) putConfigMap(n *Node, name string) {
	if bs.rng.IntN(20) == 0 {
		n.put(state.MakeKey(state.ConfigMaps, "default", name), map[string]any{"data": map[string]any{"large": largeValue}})
		return
	}
	n.put(state.MakeKey(state.ConfigMaps, "default", name), map[string]any{
		"data": map[string]any{fmt.Sprintf("k%d", bs.rng.IntN(3)): fmt.Sprint(bs.rng.IntN(1000))},
	})
}

func (bs *basics) putDeployment(n *Node, name string) {
	w := bs.w
	value := map[string]any{"spec": map[string]any{
		"replicas": int64(1 + bs.rng.IntN(4)),
		"template": map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": name}}, "spec": w.templates.pod("")},
	}}
	notes := map[string]any{}
	if w.policies.played {
		notes = w.policies.draw()
	}
	if w.standbys.askFor(notes); len(notes) > 0 {
		value["metadata"] = map[string]any{"annotations": notes}
	}
	n.put(bs.workload(name), value)
}

// workload is the key of a workload by the name that clients give it.
func (bs *basics) workload(name string) state.Key {
	resource := state.Deployments
	if bs.replicaSets {
		resource = [...]string{state.Deployments, state.ReplicaSets, state.ReplicationControllers}[name[len(name)-1]%3]
	}
	return state.MakeKey(resource, "default", name)
}

func (bs *basics) scale(n *Node, name string) {
	key := bs.workload(name)
	if n.seen[key].Live() != nil {
		n.put(key, map[string]any{"spec": map[string]any{"replicas": int64(bs.rng.IntN(6))}})
	}
}

func (bs *basics) putPod(n *Node, name string) {
	key := state.MakeKey(state.Pods, "default", name)
	if n.seen[key].Live() == nil {
		n.put(key, map[string]any{"spec": bs.w.templates.pod(name)})
	}
}

func (bs *basics) deleteSlotPod(n *Node) {
	for _, key := range slices.Sorted(maps.Keys(n.seen)) {
		if key.Resource() != state.Slots || bs.rng.IntN(3) != 0 {
			continue
		}
		if s, ok, err := state.DecodeSlot(key, n.seen[key]); ok && err == nil {
			n.ask(core.DeletePod{Slot: s.ID}, func(core.Ack) {})
			return
		}
	}
}
