package metrics

import (
	"holon/crdt/state"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/gauge"
)

var (
	healths    = []core.VolumeHealth{core.VolumeHealthy, core.VolumeDegraded, core.VolumeWaiting, core.VolumeNeedsPromotion, disk.NearlyFull, disk.Full, disk.ReadOnly}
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
			s.gauge("holon_volume_health", "1 for the health that a replicated volume has.", oneIf(v.Health == string(h)), of("health", string(h))...)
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

// volumeStats writes the volumes of this node as a kubelet does. As there, one that is a directory has the figures of its whole disk.
func volumeStats(s *sheet, volumes []gauge.Volume) {
	for i := range volumes {
		v := &volumes[i]
		write := func(name, help string, value int64) {
			s.gauge("kubelet_volume_stats_"+name, help, float64(value), "namespace", v.Namespace, "persistentvolumeclaim", v.Claim)
		}
		write("capacity_bytes", "Size of the volume's file system.", v.Capacity)
		write("used_bytes", "What is used of it.", v.Used)
		write("available_bytes", "What is free of it.", v.Available)
		write("inodes", "Inodes of the volume's file system; 0 if it has no fixed number.", v.Inodes)
		write("inodes_used", "Those that are used.", v.Inodes-v.InodesFree)
		write("inodes_free", "Those that are free.", v.InodesFree)
		write("health_status_abnormal", "1 if the volume is full or has turned read-only.", int64(oneIf(v.Flaw.Kind == disk.Full || v.Flaw.Kind == disk.ReadOnly)))
	}
}
