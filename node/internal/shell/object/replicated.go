package object

import (
	"time"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/view"
	"holon/node/core"
)

// Replicated is a replicated volume as the API shows it.
func Replicated(v *core.ReplicatedVolume) view.Replicated {
	_, namespace, claim := v.Claim.Split()
	r := view.Replicated{
		Namespace: namespace, Claim: claim, Volume: v.Name, Size: v.Size,
		Wanted: v.Policy.Copies, MinCopies: v.Policy.MinCopies, Mode: valid.ModeSync, Failover: string(v.Policy.Failover),
		DelaySeconds: v.Policy.Delay.Seconds(),
	}
	r.Health, r.Why = v.Shown()
	if v.Policy.Async {
		r.Mode = valid.ModeAsync
	}
	for _, i := range v.Images {
		image := view.Replica{Node: i.Node, State: string(i.State), Lag: i.Lag, Percent: i.Percent, TakesOver: i.TakesOver, Differs: i.Differs, Problem: i.Problem}
		if i.Written != 0 {
			image.Written = time.Unix(i.Written, 0).UTC()
		}
		if i.State == state.ReplicaPrimary || i.State == state.ReplicaCurrent || i.State == state.ReplicaFollowing {
			r.InStep++
		}
		r.Images = append(r.Images, image)
	}
	return r
}
