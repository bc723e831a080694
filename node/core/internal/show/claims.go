package show

import (
	"holon/crdt/state"
	"holon/node/core/internal/storage"
)

// claimInputs are what a claim or a PersistentVolume is made from.
type claimInputs struct {
	at    storage.Location
	lost  bool
	token uint64
}

// deriveClaim shows a claim, and its volume if holon has made that.
func (pr *Presenter) deriveClaim(key state.Key) {
	at, volume := pr.storage.Locate(key), state.Key("")
	if claim := at.Claim; claim == nil {
		pr.board.RetractIfShown(key)
	} else {
		in := claimInputs{at, pr.storage.Lost(claim), pr.env.Token(key)}
		if claim.Node != "" && !in.lost && !claim.Written() {
			volume = state.MakeKey(state.Volumes, "", claim.Volume)
		}
		if pr.board.Outdated(key, in) {
			pr.board.Publish(key, claim.Face(in.lost, at.Volume, at.Waits), in.token)
		}
		if volume != "" && pr.board.Outdated(volume, in) {
			pr.board.Publish(volume, state.VolumeFace(claim), 0)
		}
	}
	if was := pr.volumes[key]; was != "" && was != volume {
		pr.board.Retract(was)
	}
	if delete(pr.volumes, key); volume != "" {
		pr.volumes[key] = volume
	}
}

// deriveVolume shows a PersistentVolume that a user wrote.
func (pr *Presenter) deriveVolume(key state.Key) {
	v, claim := pr.storage.Volume(key)
	if v == nil {
		pr.board.RetractIfShown(key)
		return
	}
	if token := pr.env.Token(key); pr.board.Outdated(key, claimInputs{at: storage.Location{Claim: claim, Volume: v}, token: token}) {
		pr.board.Publish(key, v.Face(claim), token)
	}
}
