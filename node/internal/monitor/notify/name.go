package notify

import (
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/internal/shell/object"
)

// clusterName is what messages call the cluster; empty: it has no name.
func clusterName(s *cache.State) string {
	if record := s.Find(cache.Key{Resource: state.Namespaces, Name: defaults.ClusterRecord}); record != nil {
		// An older node may have stored any text.
		if name, _ := cache.MetaMap(record.Value(), "annotations")[valid.ClusterName].(string); valid.IsClusterName(name) {
			return name
		}
	}
	if uplink, err := object.Find[state.Uplink](s, cache.Key{Resource: state.Uplinks, Name: state.UplinkName}); err == nil && uplink != nil {
		return uplink.Spec.Site
	}
	return ""
}
