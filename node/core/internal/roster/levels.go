package roster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
)

// Levels are what the members understand of workloads (state.Level). A node ignores fields
// that are newer than it, and any node may be the scheduler of a workload. So an object that
// some member would misread runs nowhere until that member has been updated or has left.
type Levels struct {
	env    *step.Env
	roster *Roster
	// of is what each peer reported last. It is on disk, for peers that are unreachable when this node boots.
	of      map[p2p.PeerID]int
	waiting map[state.Key]int // the objects that wait, and for which level
	since   step.Instant      // since when one of them need not wait any more; 0: all do
}

func newLevels(env *step.Env, ro *Roster) *Levels {
	return &Levels{env: env, roster: ro, of: map[p2p.PeerID]int{}, waiting: map[state.Key]int{}}
}

// hear keeps what a peer says of itself.
func (lv *Levels) hear(peer p2p.PeerID, level int) {
	level = max(level, state.FirstLevel)
	if lv.of[peer] == level {
		return
	}
	lv.of[peer] = level
	lv.env.Journal.Note(step.NodeChanged)
	maps.DeleteFunc(lv.of, func(peer p2p.PeerID, _ int) bool { return lv.roster.byPeer[peer] == nil })
	text, err := cbor.Marshal(lv.of)
	if err != nil {
		panic(fmt.Sprintf("core: levels do not encode: %v", err)) // strings and numbers
	}
	lv.env.Persist(diskLevels, text)
}

// Of is the level of a node; 0 if it is unknown.
func (lv *Levels) Of(node string) int {
	if node == lv.env.Node {
		return lv.roster.cfg.Level
	}
	b := lv.roster.byName[node]
	if b == nil {
		return 0
	}
	return lv.of[b.peer]
}

// TooOld names the members that would misread what needs a level, sorted.
func (lv *Levels) TooOld(level int) (nodes []string) {
	var belonging map[p2p.PeerID]bool // costly, and every status asks: so it is made only if somebody is below the level
	for peer, b := range lv.roster.byPeer {
		if peer == lv.roster.cfg.Peer || lv.of[peer] >= level || b.gone() {
			continue
		}
		if belonging == nil {
			belonging = lv.roster.Belonging()
		}
		if belonging[peer] {
			nodes = append(nodes, b.Name)
		}
	}
	if lv.roster.cfg.Level < level {
		nodes = append(nodes, lv.env.Node)
	}
	slices.Sort(nodes)
	return nodes
}

// extensions are the kinds that change what the API of every member does.
var extensions = []string{state.Definitions, state.MutatingWebhooks, state.ValidatingWebhooks, state.AdmissionPolicies, state.AdmissionBindings}

// Await adds to a write of a workload that it waits, or waits no longer.
func (lv *Levels) Await(key state.Key, live *crdt.Object, delta map[string][]byte) error {
	if old := lv.TooOld(state.VolumesLevel); key.Resource() == state.Volumes && live == nil && len(old) > 0 {
		return fmt.Errorf("%w: PersistentVolumes are not supported by the version of holon on %s, which would start their pods with "+
			"empty volumes; update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
	}
	if old := lv.TooOld(state.DevicesLevel); key.Resource() == state.Volumes && live == nil && len(old) > 0 && state.WritesNFS(delta) {
		return fmt.Errorf("%w: NFS volumes are not supported by the version of holon on %s; update it there first, see holon status",
			step.ErrInvalid, strings.Join(old, ", "))
	}
	if key.Resource() == state.NetworkPolicies && live == nil {
		if old := lv.TooOld(state.PoliciesLevel); len(old) > 0 {
			return fmt.Errorf("%w: NetworkPolicies are not supported by the version of holon on %s, which would start their pods "+
				"unprotected; update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if r := key.Resource(); (r == state.BackupTargets || r == state.VolumeSnapshots) && live == nil {
		if old := lv.TooOld(state.DataLevel); len(old) > 0 {
			return fmt.Errorf("%w: backups are not supported by the version of holon on %s, which would leave its volumes out; "+
				"update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if live == nil && slices.Contains(extensions, key.Resource()) {
		if old := lv.TooOld(state.ExtensionsLevel); len(old) > 0 {
			return fmt.Errorf("%w: custom kinds and admission are not supported by the version of holon on %s; "+
				"update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if r := key.Resource(); live == nil && (r == state.Quotas || r == state.LimitRanges) || r == state.PodMeta && delta[state.AmendedSpec] != nil {
		if old := lv.TooOld(state.PodsLevel); len(old) > 0 {
			return fmt.Errorf("%w: the version of holon on %s would ignore this; update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if key.Resource() == state.GitSources && state.NeedsValuesLevel(delta["/spec"]) {
		if old := lv.TooOld(state.ValuesLevel); len(old) > 0 {
			return fmt.Errorf("%w: the version of holon on %s knows no values, commit or release of a GitSource, and would apply "+
				"the branch without them; update it there first, see holon status", step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if r := key.Resource(); live == nil && (r == state.Sites || r == state.Releases || r == state.Uplinks) {
		if old := lv.TooOld(state.SitesLevel); len(old) > 0 {
			return fmt.Errorf("%w: sites are not supported by the version of holon on %s; update it there first, see holon status",
				step.ErrInvalid, strings.Join(old, ", "))
		}
	}
	if !state.Plans(key.Resource()) {
		return nil
	}
	level, fields := state.LevelOf(key.Resource(), state.Written(live, delta).Registers)
	if level > 0 {
		if old := lv.TooOld(level); len(old) > 0 {
			lv.env.Warn(key, "AwaitsUpdate", "%s: not supported by the version of holon on %s; this takes effect once it is updated "+
				"there", strings.Join(fields, ", "), strings.Join(old, ", "))
			return state.Await(key, live, delta, level)
		}
	}
	if state.Awaits(live) > 0 {
		state.Awaited(delta)
	}
	return nil
}

// Read notes whether a changed record waits for a level.
func (lv *Levels) Read(key state.Key, rec *crdt.Record) {
	delete(lv.waiting, key)
	if rec == nil {
		return
	}
	if level := state.Awaits(rec.Live()); level > 0 {
		lv.waiting[key] = level
	}
}

// tick lets those run that everybody understands now. Nodes take turns by name, so
// that mostly one of them writes it.
func (lv *Levels) tick() {
	var due []state.Key
	for _, key := range step.SortedKeys(lv.waiting) {
		if len(lv.TooOld(lv.waiting[key])) == 0 {
			due = append(due, key)
		}
	}
	if len(due) == 0 || lv.env.Passive {
		lv.since = 0
		return
	}
	if lv.since == 0 {
		lv.since = lv.env.Now
	}
	turn := lv.since + lv.roster.TurnDelay()
	if lv.env.Now < turn {
		lv.env.Wake(turn)
		return
	}
	for _, key := range due {
		delta := map[string][]byte{}
		state.Awaited(delta)
		if err := lv.env.Set(key, lv.env.Records.Record(key).Live().UID, delta); err != nil {
			lv.env.Warn(key, "NotWritten", "cannot record that all members support this now: %v", err)
			lv.since = lv.env.Now + lv.roster.cfg.RankDelay
			return
		}
		lv.env.Info(key, "Understood", "all members support this now")
	}
	lv.since = 0
}

// Awaiting is an object that waits until some members are updated.
type Awaiting struct {
	Key   state.Key
	Nodes []string
}

// Awaiting lists what waits for whom.
func (lv *Levels) Awaiting() (list []Awaiting) {
	for _, key := range step.SortedKeys(lv.waiting) {
		list = append(list, Awaiting{key, lv.TooOld(lv.waiting[key])})
	}
	return list
}
