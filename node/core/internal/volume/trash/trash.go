// Package trash keeps the volumes of deleted claims on this node for a while, and binds them again on request.
//
//	claim deleted -> (no pod has it) waiting -> (time is up, disk is short, or a user says so) ended -> gone
//	                                         -> (undeleted) has an heir -> (no pod has it) renamed
//
// A tombstone says nothing about its claim and is soon purged, so the node keeps a note about each of its
// volumes. Waits are measured in this node's running time, which no wall clock can move.
package trash

import (
	"cmp"
	"slices"
	"time"

	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/replica"
)

const (
	// standardKeep is how long a volume waits in a cluster that has adopted the default and has no setting.
	standardKeep = 24 * time.Hour
	// waitingMax bounds the waiting volumes of one namespace on one node, so that a loop which makes and
	// deletes claims pushes out only its own.
	waitingMax = 1000
	// saveEvery is how often the running time is stored while something waits. A crash prolongs the waits by at most that.
	saveEvery = 5 * time.Minute
	syncPause = 500 * time.Millisecond // between looks whether this node has caught up
)

// Runner is what the trash needs of run.Runner.
type Runner interface {
	InUse(volume string) bool
	RemoveVolume(volume string) error
	RenameVolume(from, to string)
}

// Trash holds the notes about this node's volumes.
type Trash struct {
	env     *step.Env
	roster  *roster.Roster
	catalog *catalog.Catalog
	storage *storage.Storage
	run     Runner
	changes step.Cursor

	notes  map[string]note // by volume, as they are stored
	before time.Duration   // the running time at boot
	saved  time.Duration   // the running time that is stored

	setting   time.Duration // how long the cluster keeps volumes
	stale     bool          // setting has to be read again
	due       bool          // the volumes have to be looked at
	dueAt     step.Instant  // or at this time; 0: never
	needsPods bool          // or when pods change, because one holds something up
	short     bool          // the latest sample of the disk asks for room

	expendable []storage.KeptVolume // see Take
	untold     bool                 // it has changed since then
}

// New reads the notes.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog, st *storage.Storage, rn Runner, load replica.Load) (*Trash, error) {
	t := &Trash{env: env, roster: ro, catalog: cat, storage: st, run: rn, notes: map[string]note{}, stale: true, due: true}
	return t, t.load(load)
}

// Follow reads the journal.
func (t *Trash) Follow() {
	for ch := range t.env.Journal.Read(&t.changes) {
		switch {
		case ch.Kind == step.ObjectChanged && ch.Key == defaults.ClusterKey:
			t.stale, t.due = true, true
		case ch.Is(step.StorageChanged | step.VolumesListed | step.ContextGrew), t.needsPods && ch.Is(step.PodsListed|step.ReportChanged):
			t.due = true
		}
	}
}

// Sampled takes a new sample of the free space. Each one ends at most one wait, and only once the previous removal shows in it.
func (t *Trash) Sampled() {
	if t.env.Host.Spare.Volumes.Tight() && !t.storage.Freeing() {
		t.short, t.due = true, true
	}
}

// Step brings the notes up to date, and orders what is due.
func (t *Trash) Step() {
	if t.Follow(); t.env.Passive || t.storage.Local() == nil {
		return
	}
	if t.due || t.dueAt != 0 && t.env.Now >= t.dueAt {
		t.review()
	}
	if t.dueAt != 0 {
		t.env.Wake(t.dueAt)
	}
}

func (t *Trash) review() {
	t.due, t.dueAt, t.needsPods = false, 0, false
	t.readSetting()
	local := map[string]bool{}
	for _, volume := range t.storage.Local() {
		local[volume] = true
	}
	for _, volume := range step.SortedKeys(t.notes) {
		if n := t.notes[volume]; n.Heir != "" {
			t.passOn(volume, n, local[n.Heir])
		} else if !local[volume] && (n.Ended || n.Since == 0 || t.left(&n) == 0) {
			t.put(volume, note{}) // a wait that has time left stays: the disk may only be unmounted
		}
	}
	var waiting []string
	for _, volume := range t.storage.Local() {
		if t.notes[volume].Heir == "" && t.look(volume) {
			waiting = append(waiting, volume)
		}
	}
	t.makeRoom(waiting)
	t.listExpendable()
	if len(waiting) > 0 {
		if t.running() >= t.saved+saveEvery {
			t.saveRunning()
		}
		t.lookAgain(t.saved + saveEvery - t.running())
	}
}

// look updates the note of a volume that is here, and reports whether the volume waits.
func (t *Trash) look(volume string) (waits bool) {
	n := t.current(volume)
	switch {
	case n.Ended || !n.Deleted || n.Since != 0:
	case t.run.InUse(volume): // the loss shows only when the pod ends, so that is when the time begins
		t.needsPods = true
	default:
		n.Since = t.running()
		if keep := t.keep(&n); keep > 0 {
			t.env.Info(n.Claim, "VolumeKept", "its data stays on %s for %s; 'holon volume undelete' brings it back", t.env.Node, valid.FormatKeep(keep))
		}
	}
	t.put(volume, n)
	switch left := t.left(&n); {
	case n.Ended: // the removal has failed, or a crash has interrupted it
		t.end(volume)
	case n.Since == 0:
	case left > 0:
		t.lookAgain(left)
		return true
	case !t.roster.Settled() || t.env.Records.Pulling(): // a longer setting may be among what this node has missed
		t.lookAgain(syncPause)
		return true
	default:
		t.end(volume)
	}
	return false
}

// current is the note of a volume, with what is known of its claim now.
func (t *Trash) current(volume string) note {
	n, fate := t.notes[volume], t.storage.Fate(volume)
	n.Claim = cmp.Or(fate.Claim, n.Claim)
	switch claim := t.storage.ClaimOf(volume); {
	case fate.State == storage.VolumeGoes:
		n.Deleted = true
	case claim != nil:
		n.Bound, n.Deleted, n.Since = fate.State == storage.VolumeBound, false, 0
		n.Ended = n.Ended && !n.Bound && fate.State != storage.VolumeCopy
		n.describe(claim, t.env.Records.Record(claim.Key).Live())
	}
	return n
}

// makeRoom ends waits before their time, the oldest first.
func (t *Trash) makeRoom(waiting []string) {
	slices.SortStableFunc(waiting, func(a, b string) int { return cmp.Compare(t.notes[b].Since, t.notes[a].Since) })
	count := map[string]int{}
	for _, volume := range waiting {
		_, namespace, _ := t.notes[volume].Claim.Split()
		if count[namespace]++; count[namespace] > waitingMax {
			t.endEarly(volume, "too many deleted volumes of its namespace wait there")
		}
	}
	for _, volume := range slices.Backward(waiting) {
		if t.short && t.endEarly(volume, "the disk is almost full") {
			break
		}
	}
	t.short = false
}

func (t *Trash) listExpendable() {
	list := []storage.KeptVolume{}
	for _, volume := range t.storage.Local() {
		if n := t.notes[volume]; n.Since != 0 && n.Heir == "" {
			list = append(list, storage.KeptVolume{Name: volume, Claim: n.Claim})
		}
	}
	slices.SortStableFunc(list, func(a, b storage.KeptVolume) int { return cmp.Compare(t.notes[a.Name].Since, t.notes[b.Name].Since) })
	t.expendable, t.untold = list, t.untold || !slices.Equal(list, t.expendable)
}

// Take lists the volumes that wait or are being removed after that, oldest first; nil if they are the same as at the last call.
func (t *Trash) Take() []storage.KeptVolume {
	if !t.untold {
		return nil
	}
	t.untold = false
	return t.expendable
}

func (t *Trash) endEarly(volume, why string) bool {
	n := t.notes[volume]
	if !t.end(volume) {
		return false
	}
	t.env.Warn(n.Claim, "VolumeRemovedEarly", "the data of the deleted claim is removed from %s with %s left, because %s",
		t.env.Node, valid.FormatKeep(t.left(&n)), why)
	return true
}

// end removes a volume, unless that has to wait.
func (t *Trash) end(volume string) bool {
	if !t.storage.MayChange(volume) {
		return false
	}
	refused := t.Remove(volume) != nil
	t.needsPods = t.needsPods || refused
	return !refused
}

// Remove deletes a volume that no claim is bound to, and ends its wait.
func (t *Trash) Remove(volume string) error {
	if err := t.run.RemoveVolume(volume); err != nil {
		return err
	}
	n := t.notes[volume]
	n.Ended = t.storage.Fate(volume).State != storage.VolumeCopy // which may be built again under the same name
	t.put(volume, n)
	return nil
}

func (t *Trash) lookAgain(after time.Duration) { t.dueAt = step.Sooner(t.dueAt, t.env.Now+after) }

// running is for how long the daemons of this node have run, as far as that was stored. It is never 0.
func (t *Trash) running() time.Duration { return t.before + t.env.Now - t.env.Booted }

// left is how long a volume of a deleted claim still stays.
func (t *Trash) left(n *note) time.Duration {
	switch {
	case n.Since == 0:
		return t.keep(n)
	case t.env.Ablate == step.WaitRule && n.Since <= t.before:
		return 0
	}
	return max(t.keep(n)-(t.running()-n.Since), 0)
}

// keep is how long the whole wait of a volume is.
func (t *Trash) keep(n *note) time.Duration {
	if keep, err := valid.ParseKeep(n.Annotations[valid.KeepDeleted]); err == nil {
		return keep
	}
	return t.setting
}

func (t *Trash) readSetting() {
	if t.stale {
		t.setting, t.stale = t.storedSetting(), false
	}
}

func (t *Trash) storedSetting() time.Duration {
	annotations, err := defaults.Read(t.env.Records.Record(defaults.ClusterKey))
	if err != nil {
		return standardKeep
	}
	text, set := annotations[valid.KeepDeleted]
	switch keep, err := valid.ParseKeep(text); {
	case err == nil:
		return keep
	case set || t.catalog.Follows(defaults.KeepDeletedVolumes): // an older node lets a malformed setting in
		return standardKeep
	}
	return 0
}

// Describe adds what the notes say to a list of volumes.
func (t *Trash) Describe(list []storage.KeptVolume) []storage.KeptVolume {
	t.readSetting()
	for i := range list {
		v := &list[i]
		if v.Node != t.env.Node || v.State == storage.VolumeGone {
			continue
		}
		n := t.current(v.Name)
		switch v.Claim, v.Keep = n.Claim, t.keep(&n); {
		case v.State == storage.VolumeBound:
		case n.Ended:
			v.State = storage.VolumeGoes
		case n.Deleted:
			v.State, v.Deleted = storage.VolumeGoes, &storage.Deleted{Left: t.left(&n), Bound: n.Bound, UIDs: n.uids(v.Name)}
			if v.Keep > 0 {
				v.State = storage.VolumeDeleted
			}
		}
	}
	return list
}

// Audit looks for notes that are out of date, and for a wait whose end nothing would notice.
func (t *Trash) Audit(say step.Say) {
	if t.due || t.storage.Local() == nil {
		return
	}
	if t.setting != t.storedSetting() {
		say("deleted volumes are kept for %v, and the setting is %v", t.setting, t.storedSetting())
	}
	for _, volume := range t.storage.Local() {
		switch n, now := t.notes[volume], t.current(volume); {
		case n.Heir != t.storage.Heir(volume):
			say("the note of %s names the heir %q, and the storage %q", volume, n.Heir, t.storage.Heir(volume))
		case n.Heir != "":
		case !n.equal(&now):
			say("the note of %s is out of date", volume)
		case n.Since != 0 && !n.Ended && t.left(&n) > 0 && (t.dueAt == 0 || t.dueAt-t.env.Now > t.left(&n)):
			say("nothing ends the wait of %s", volume)
		}
	}
}
