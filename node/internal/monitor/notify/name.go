package notify

import (
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
)

// clusterName is what messages call the cluster; empty: it has no name.
func clusterName(s *cache.State) string {
	if record := s.Find(cache.Key{Resource: state.Namespaces, Name: defaults.ClusterRecord}); record != nil {
		// An older node may have stored any text.
		if name, _ := cache.MetaMap(record.Value(), "annotations")[valid.ClusterName].(string); valid.IsClusterName(name) {
			return name
		}
	}
	return ""
}
