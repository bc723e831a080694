package podspec

import "holon/crdt/state/defaults"

// adopted reads the cluster's defaults through Sources, since this package has no catalog. Those that it asks for need no level.
func (p *Pod) adopted() defaults.Set {
	set, _ := defaults.Read(p.Record(defaults.ClusterKey)) // unreadable: nothing is
	return set
}
