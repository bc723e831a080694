package daemon

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/scheduler"
)

// parseLabels reads --label. Like the kubelet's flag, it also takes several with commas between them.
func parseLabels(flags []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, flag := range flags {
		for pair := range strings.SplitSeq(flag, ",") {
			key, value, ok := strings.Cut(strings.TrimSpace(pair), "=")
			before, twice := labels[key]
			switch wrong := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)...); {
			case !ok:
				return nil, term.Usagef("--label %q is not KEY=VALUE, such as topology.kubernetes.io/zone=shop1", pair)
			case len(wrong) > 0:
				return nil, term.Usagef("--label %q: %s", pair, wrong[0])
			case key == scheduler.WitnessLabel || slices.Contains(state.OSLabels, key) || slices.Contains(state.ArchLabels, key):
				return nil, term.Usagef("--label %s is set by the node itself; leave it out", key)
			case twice && before != value:
				return nil, term.Usagef("--label %s is given as both %q and %q; choose one", key, before, value)
			}
			labels[key] = value
		}
	}
	return labels, nil
}
