package metrics

import (
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

var (
	healths    = []core.VolumeHealth{core.VolumeHealthy, core.VolumeDegraded, core.VolumeWaiting, core.VolumeNeedsPromotion}
	copyStates = []state.ReplicaState{
		state.ReplicaPrimary, state.ReplicaCurrent, state.ReplicaFollowing, state.ReplicaBehind, state.ReplicaInconsistent, state.ReplicaAway, state.ReplicaFailed,
	}
)

// replicated writes the replicated volumes of the whole cluster. The node of a copy is its "member", since Prometheus' usual
// configuration gives "node" to the one that is scraped.
func replicated(s *sheet, all []core.ReplicatedVolume) {
	for i := range all {
		v := object.Replicated(&all[i])
		of := func(more ...string) []string {
			return append([]string{"namespace", v.Namespace, "persistentvolumeclaim", v.Claim}, more...)
		}
		for _, h := range healths {
			s.gauge("holon_volume_health", "1 for the health that a replicated volume has.", oneIf(all[i].Health == h), of("health", string(h))...)
		}
		s.gauge("holon_volume_copies_wanted", "Copies that a replicated volume should have, its primary included.", float64(v.Wanted), of()...)
		s.gauge("holon_volume_copies_in_step", "Those that get every write.", float64(v.InStep), of()...)
		for _, c := range all[i].Images {
			for _, is := range copyStates {
				s.gauge("holon_volume_copy_state", "1 for the state that a copy has.", oneIf(c.State == is), of("member", c.Node, "state", string(is))...)
			}
			s.gauge("holon_volume_copy_lag_bytes", "Roughly how much of the stream a copy has not synced.", float64(c.Lag), of("member", c.Node)...)
			s.gauge("holon_volume_copy_differs", "1 if a scrub has found other data than the primary's.", oneIf(len(c.Differs) > 0), of("member", c.Node)...)
		}
	}
}
