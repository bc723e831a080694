package node

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
)

// startLabelsAnnotation has the last value that a node was started with for each label, as KEY=VALUE with commas between them.
const startLabelsAnnotation = "holon.dev/start-labels"

// relabel sets those of the labels that this node was not started with before. So whoever has changed a label last has the say:
// the one who starts the node, or a client. None is removed, because a member may be started without any flags.
func (n *Node) relabel(ctx context.Context, given map[string]string) error {
	if len(given) == 0 {
		return nil
	}
	name := n.cfg.Identity.Name
	shown, ok := n.cfg.Cache.Get(cache.Key{Resource: state.Nodes, Name: name})
	if !ok { // it was evicted a moment ago
		return nil
	}
	node := shown.Value()
	text, _ := cache.MetaMap(node, "annotations")[startLabelsAnnotation].(string)
	before, _ := labels.ConvertSelectorToLabelsMap(text) // what is unreadable was not given
	set := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if was, known := before[key]; !known || was != given[key] {
			set[key] = given[key]
		} else if cache.MetaMap(node, "labels")[key] != was {
			n.log.Warn("a label was changed or removed after --label had set it, and stays so", "label", key,
				"undo", fmt.Sprintf("holon label node %s %s=%s --overwrite", name, key, was))
		}
	}
	if len(set) == 0 {
		return nil
	}
	uid, err := crdt.ParseUID(cache.MetaString(node, "uid"))
	if err != nil {
		return err
	}
	registers, err := labelRegisters(set, labels.Merge(before, given))
	if err != nil {
		return err
	}
	if _, err := n.ask(ctx, core.Mutate{Key: state.MakeKey(state.Nodes, "", name), UID: uid, New: registers}); err != nil {
		return fmt.Errorf("set the labels of this node: %w", err)
	}
	return nil
}

// labelRegisters sets some labels of a Node, and notes all that it was started with.
func labelRegisters(set, started map[string]string) (map[string][]byte, error) {
	if len(set) == 0 {
		return map[string][]byte{}, nil
	}
	values := map[string]any{}
	for key, value := range set {
		values[key] = value
	}
	note := map[string]any{startLabelsAnnotation: labels.Set(started).String()}
	return state.Builtin().Look(state.Nodes).Flatten(map[string]any{"metadata": map[string]any{"labels": values, "annotations": note}})
}
