package backup

import (
	"cmp"
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// damagedMax bounds the damaged repositories that are recorded for one target. Others are found again when these are mended.
const damagedMax = 128

// Found records what somebody has seen of a repository at a target, so that it outlives this daemon and this node.
func (c *Controller) Found(name string, f state.BackupFinding) error {
	t := c.targets[state.MakeKey(state.BackupTargets, "", name)]
	if t == nil {
		return fmt.Errorf("%w: there is no BackupTarget %s", step.ErrNotFound, name)
	}
	before := t.finding(f.UID)
	if before.Unnoted && !f.Whole {
		f.Message, f.Unnoted = cmp.Or(f.Message, before.Message), true
	}
	f.Message, f.Whole = short(f.Message), false
	if f.Message == before.Message && f.Unnoted == before.Unnoted || before.Message == "" && len(t.findings) >= damagedMax {
		return nil
	}
	var value []byte
	if f.Message != "" {
		value = state.EncodeRegister(f)
	}
	if err := c.env.Set(t.Key, t.Object.UID, map[string][]byte{f.Register(): value}); err != nil {
		return err
	}
	about, what := t.Key, "the cluster's objects"
	if f.Name != "" {
		about, what = state.MakeKey(state.Claims, f.Namespace, f.Name), "the claim"
	}
	if f.Message == "" {
		c.env.Info(about, "BackupsMended", "the backups of %s at %s are sound again", what, name)
	} else if before.Message == "" {
		c.env.Warn(about, "BackupsDamaged", "%s has found damage in the backups of %s at %s: %s", c.env.Node, what, name, f.Message)
	}
	return nil
}

// found is Found for what a job has seen.
func (c *Controller) found(j *job, f *state.BackupFinding) {
	if t := c.targets[j.target.Key]; f != nil && t != nil && t.Object.UID == j.target.Object.UID {
		c.written(j, t.Key, c.Found(t.Name(), *f))
	}
}

// finding is the damage that is recorded for a claim, by its UID, or for the objects; zero if there is none.
func (t *target) finding(uid string) state.BackupFinding {
	if i := slices.IndexFunc(t.findings, func(f state.BackupFinding) bool { return f.UID == uid }); i >= 0 {
		return t.findings[i]
	}
	return state.BackupFinding{}
}

func (t *task) claimUID() string {
	if t.claim == nil {
		return ""
	}
	return t.claim.UID.String()
}

// damageAt lists what is recorded of a target's repositories, and the kept backups that it has lost.
func (c *Controller) damageAt(t *target) (list []state.BackupDamage) {
	for _, f := range t.findings {
		list = append(list, f.BackupDamage)
	}
	var lost []state.Key
	for key, s := range c.snapshots {
		if goneID(s) != "" && !expires(s) && s.Outcome.Target == t.Object.UID.String() {
			lost = append(lost, key)
		}
	}
	slices.Sort(lost)
	for _, key := range lost[:min(len(lost), damagedMax)] {
		s := c.snapshots[key]
		_, namespace, name := key.Split()
		d := state.BackupDamage{Namespace: namespace, Name: s.Typed.Spec.Source.Claim, Message: fmt.Sprintf(
			"the kept backup %.8s%s; put it back, or give it up with 'holon delete volumesnapshot %s -n %s'", goneID(s), goneAfter, name, namespace)}
		if cl := c.claims[claimOf(s)]; cl != nil {
			d.UID = cl.UID.String()
		}
		list = append(list, d)
	}
	return list
}

// showDamage adds the damage to a target's status. A failure comes first in a phase, since those who wait for a backup go by it.
func (c *Controller) showDamage(t *target, status *state.BackupTargetStatus) {
	status.Damaged = c.damageAt(t)
	for _, d := range status.Damaged {
		s := &status.Objects
		if d.Name != "" {
			i := slices.IndexFunc(status.Claims, func(cl state.ClaimBackup) bool { return cl.UID == d.UID })
			if i < 0 {
				continue
			}
			s = &status.Claims[i].BackupState
		}
		if s.Phase == state.BackupCurrent {
			s.Phase, s.Message = state.BackupDamaged, d.Message
		}
	}
}
