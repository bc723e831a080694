package storage

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Mounts are the claims of one pod on this node.
type Mounts struct {
	Uses []state.ClaimUse
	Has  map[string]string // the volumes that the pod was created with, by their names in it; nil before that
}

// Misplaced reports whether a pod must not be here: the data of one of its claims is on
// another node, or it was made with data that was given up since, or that got lost and
// that no claim names any more.
func (st *Storage) Misplaced(m Mounts) bool {
	if st.env.Ablate == step.ClaimRule {
		return false
	}
	for _, use := range m.Uses {
		has := m.Has[use.Volume]
		if st.lostWritten(use.Claim, has) || st.heirs[has] != "" {
			return true
		}
		claim := st.claims[use.Claim]
		if claim == nil {
			continue
		}
		stale := has != "" && has != claim.Volume && st.lacks(st.env.Node, has)
		if claim.Node != "" && claim.Node != st.env.Node || claim.Gave(has) || stale {
			return true
		}
	}
	return false
}

// PairingEnds is until when the first pod of a claim waits, because other nodes may not know yet
// which volume the claim has.
func (st *Storage) PairingEnds(m Mounts) (until step.Instant) {
	for _, use := range m.Uses {
		claim := st.claims[use.Claim]
		switch {
		case claim == nil || claim.Node != "" || claim.Remote != "" || m.Has[use.Volume] != "":
		case st.pairs.Volume[use.Claim] != nil:
			until = max(until, st.agreedAt(use.Claim, pairedFor))
		case claim.MayWait():
			until = max(until, st.agreedAt(use.Claim, unpairedFor))
		}
	}
	return until
}

// Unmade names a volume that has to be created before one of the claims can be bound; empty if there is none.
func (st *Storage) Unmade(m Mounts) string {
	for _, use := range m.Uses {
		claim := st.claims[use.Claim]
		if claim == nil || m.Has[use.Volume] != "" {
			continue
		}
		volume := claim.Volume
		if claim.Node == "" {
			volume = st.ofClass(claim, claim.NextVolume())
		} else if st.env.Ablate != step.DataRule {
			continue
		}
		if pairs := &st.pairs; pairs.Volume[use.Claim] != nil || pairs.Waits[use.Claim] != "" {
			continue // holon makes none
		}
		if !slices.Contains(st.local, volume) && st.checkLevel(volume) == nil {
			return volume
		}
	}
	return ""
}

// Check fails while a volume is missing that has been created and that the pod needs.
func (st *Storage) Check(m Mounts) error {
	for _, use := range m.Uses {
		volume := m.Has[use.Volume]
		if claim := st.claims[use.Claim]; volume == "" && claim != nil && claim.Node == st.env.Node {
			volume = claim.Volume
		}
		_, namespace, name := use.Claim.Split()
		switch {
		case volume == "":
		case st.local == nil:
			return fmt.Errorf("the runtime has not listed the volumes of %s yet", st.env.Node)
		case st.lacks(st.env.Node, volume) && state.Replicated(volume):
			return fmt.Errorf("persistentvolumeclaim %q: its image is not on this machine (volume %s); 'holon why pvc/%s -n %s' says which copy can take over",
				name, volume, name, namespace)
		case st.lacks(st.env.Node, volume):
			return fmt.Errorf("persistentvolumeclaim %q: its data is not on this machine, but on another one that was named %s (volume %s). "+
				"Mount the disk that has it, or let that machine join again under another name, or give up the data: holon volume abandon %s/%s",
				name, st.env.Node, volume, namespace, name)
		}
	}
	return nil
}

// Bind binds the claims that have no data yet to this node, and fails while one is missing that the pod
// does not have already. otherUser names another pod here that has a volume, if there is one.
func (st *Storage) Bind(m Mounts, otherUser func(volume string) string) error {
	for _, use := range m.Uses {
		claim := st.claims[use.Claim]
		_, _, name := use.Claim.Split()
		switch {
		case m.Has[use.Volume] != "":
		case claim == nil:
			return fmt.Errorf("persistentvolumeclaim %q not found", name)
		case claim.Node == "":
			b := state.Binding{Node: st.env.Node, Volume: st.ofClass(claim, claim.NextVolume()), Round: claim.Round}
			if v, err := st.writtenHere(claim, otherUser); err != nil {
				return err
			} else if v.Remote() {
				if err := st.bindRemote(claim, v); err != nil {
					return err
				}
				continue
			} else if v != nil {
				b.Volume = v.Name
			}
			if err := st.checkLevel(b.Volume); err != nil {
				return err
			}
			if why := st.OverShare(st.env.Node, claim); why != "" && state.Replicated(b.Volume) {
				return fmt.Errorf("persistentvolumeclaim %q: %s", name, why)
			}
			if err := cmp.Or(st.takeParameters(claim), st.setBinding(claim, b)); err != nil {
				return err
			}
			st.env.Info(claim.Key, "ProvisioningSucceeded", "volume %s is on %s, where the first pod of the claim runs", b.Volume, b.Node)
		}
	}
	return nil
}

// VolumeOf names the volume here that a pod has, or shall have, for a claim.
func (st *Storage) VolumeOf(m Mounts, use *state.ClaimUse) (string, error) {
	if has := m.Has[use.Volume]; has != "" {
		return has, nil
	}
	_, _, name := use.Claim.Split()
	claim := st.claims[use.Claim]
	switch {
	case claim == nil:
		return "", fmt.Errorf("persistentvolumeclaim %q not found", name)
	case claim.Remote != "" && st.pairs.Waits[use.Claim] != "":
		return "", fmt.Errorf("persistentvolumeclaim %q has no volume: %s", name, st.pairs.Waits[use.Claim])
	case claim.Remote != "":
		return claim.Remote, nil
	case claim.Node != st.env.Node:
		return "", fmt.Errorf("the data of persistentvolumeclaim %q is on %q", name, claim.Node)
	}
	return claim.Volume, nil
}
