package trash

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/pressure"
	"holon/runtime"
)

const adopted = "defaults.holon.dev/keep-deleted-volumes: adopted"

var data = parttest.Key(state.Claims, "data")

// bench is a trash between a real storage and a runner that only notes its orders.
type bench struct {
	*parttest.Node
	*Trash
	t       *testing.T
	volumes []string
	mounted map[string]bool
	orders  map[string]string // by volume: its new name, or empty for a removal
	made    byte
}

func newBench(t *testing.T, annotations string) *bench {
	b := &bench{Node: parttest.New(t, 1), t: t, volumes: []string{}, mounted: map[string]bool{}}
	b.Apply(defaults.ClusterKey, "metadata: {annotations: {x: '', "+annotations+"}}")
	b.boot()
	return b
}

// boot starts the parts anew from what was stored. Orders under way are lost.
func (b *bench) boot() {
	b.t.Helper()
	b.Env.Booted, b.orders = b.Env.Now, map[string]string{}
	disk := map[string][]byte{}
	for _, kv := range b.Env.Out.Persist {
		if disk[kv.Key] = kv.Value; kv.Value == nil {
			delete(disk, kv.Key)
		}
	}
	st := storage.New(b.Env, b.Roster, b.Catalog, nil)
	b.Readers[state.Claims] = st.ReadClaim
	for _, key := range b.Env.Records.Keys() {
		if key.Resource() == state.Claims {
			b.must(st.ReadClaim(key, b.Env.Records.Record(key)))
		}
	}
	var err error
	b.Trash, err = New(b.Env, b.Roster, b.Catalog, st, b, func(prefix string, f func(string, []byte) error) (err error) {
		for key, value := range disk {
			if strings.HasPrefix(key, prefix) {
				err = errors.Join(err, f(key, value))
			}
		}
		return err
	})
	b.must(err)
	b.Parts = []parttest.Part{st, b.Trash}
	b.list()
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) InUse(volume string) bool { return b.mounted[volume] }

func (b *bench) RemoveVolume(volume string) error {
	discard, err := b.storage.Remove(volume, b.InUse)
	if discard {
		b.orders[volume] = ""
	}
	return err
}

func (b *bench) RenameVolume(from, to string) {
	b.storage.BeginRename(from)
	b.orders[from] = to
}

func (b *bench) list() {
	b.storage.Observe(slices.Clone(b.volumes))
	b.Env.Journal.Note(step.PodsListed)
	b.Settle(0)
}

// carryOut does what was ordered.
func (b *bench) carryOut() {
	for from, to := range maps.Clone(b.orders) {
		delete(b.orders, from)
		b.volumes = slices.DeleteFunc(b.volumes, func(name string) bool { return name == from })
		if to == "" {
			b.storage.Discarded(from, nil)
			continue
		}
		b.volumes = append(b.volumes, to)
		b.list()
		b.storage.Renamed(from, nil)
	}
	b.list()
}

func mountsOf(claim state.Key) storage.Mounts {
	return storage.Mounts{Uses: []state.ClaimUse{{Claim: claim, Volume: "v"}}}
}

// claim makes a claim whose data is here.
func (b *bench) claim(key state.Key, annotations string) (volume string) {
	b.Apply(key, "{metadata: {labels: {app: db}, annotations: {"+annotations+"}}, spec: {resources: {requests: {storage: 3Gi}}}}")
	b.Settle(0)
	volume = b.storage.Unmade(mountsOf(key))
	b.volumes = append(b.volumes, volume)
	b.list()
	b.must(b.storage.Bind(mountsOf(key), nil))
	b.Settle(0)
	return volume
}

// deleted makes a volume whose claim is deleted.
func (b *bench) deleted(key state.Key) (volume string) {
	volume = b.claim(key, "")
	b.Delete(key)
	b.Settle(0)
	return volume
}

func (b *bench) removes(when string, want ...string) {
	b.t.Helper()
	b.Audit(b.t.Errorf)
	if got := step.SortedKeys(b.orders); !slices.Equal(got, want) {
		b.t.Fatalf("%s: orders for %v, want %v", when, got, want)
	}
}

func (b *bench) undelete(volume string) (*Undeleted, error) {
	b.made++
	u := Undeletion{Volume: volume, Claim: data, NewUID: crdt.UID{2, b.made}}
	if claim := b.storage.Locate(data).Claim; claim != nil {
		u.UID = claim.UID
	}
	defer b.Settle(0)
	return b.Undelete(u)
}

func (b *bench) shown(volume string) storage.KeptVolume {
	list := b.Describe(b.storage.List(b.InUse))
	return list[slices.IndexFunc(list, func(v storage.KeptVolume) bool { return v.Name == volume })]
}

func TestHowLongAVolumeWaits(t *testing.T) {
	for _, c := range []struct {
		cluster, claim string
		want           time.Duration
	}{
		{"", "", 0},
		{"defaults.holon.dev/keep-deleted-volumes: declined", "", 0},
		{adopted, "", 24 * time.Hour},
		{"holon.dev/keep-deleted: 72h", "", 72 * time.Hour},
		{adopted + ", holon.dev/keep-deleted: '0'", "", 0},
		{"holon.dev/keep-deleted: soon", "", 24 * time.Hour},
		{adopted, "holon.dev/keep-deleted: '0'", 0},
		{"", "holon.dev/keep-deleted: 5m", 5 * time.Minute},
	} {
		t.Run(c.cluster+"|"+c.claim, func(t *testing.T) {
			b := newBench(t, c.cluster)
			volume := b.claim(data, c.claim)
			b.Settle(1000 * time.Hour)
			b.removes("while it is bound")
			b.Delete(data)
			if b.Settle(0); c.want > 0 {
				b.Settle(c.want - time.Second)
				b.removes("a second before the end")
				b.Settle(time.Second)
			}
			b.removes("at the end", volume)
			if b.carryOut(); len(b.notes) > 0 {
				t.Errorf("notes are left: %v", b.notes)
			}
		})
	}
}

func TestTheWaitBeginsWhenTheLastPodEnds(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.claim(data, "")
	b.mounted[volume] = true
	b.Delete(data)
	b.Settle(0)
	b.Settle(100 * time.Hour)
	clear(b.mounted)
	b.list()
	if v := b.shown(volume); v.State != storage.VolumeDeleted || v.Deleted.Left != 24*time.Hour || !v.Deleted.Bound {
		t.Errorf("shown as %+v, %+v", v, v.Deleted)
	}
}

func TestOnlyRunningTimeCounts(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	b.Env.Clocks.HearOwn(time.Date(2190, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), b.Env.Now)
	b.Settle(10 * time.Hour)
	b.Env.Now += 500 * time.Hour // switched off
	b.boot()
	if left := b.shown(volume).Deleted.Left; left != 14*time.Hour {
		t.Errorf("%v are left after 10 hours and a restart", left)
	}
	b.Settle(14 * time.Hour)
	b.removes("after the rest", volume)
}

func TestAWaitGoesByThePresentSetting(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	b.Apply(defaults.ClusterKey, "metadata: {annotations: {holon.dev/keep-deleted: 48h}}")
	b.Settle(30 * time.Hour)
	b.removes("under a longer one")
	b.Apply(defaults.ClusterKey, "metadata: {annotations: {holon.dev/keep-deleted: 29h}}")
	b.Settle(0)
	b.removes("under a shorter one", volume)
}

// syncing is a replica that has part of what it has missed.
type syncing struct{ step.Records }

func (syncing) Pulling() bool { return true }

func TestNothingExpiresDuringASync(t *testing.T) {
	b := newBench(t, "")
	records := b.Env.Records
	b.Env.Records = syncing{records}
	volume := b.deleted(data)
	b.removes("before the setting has arrived")
	b.Apply(defaults.ClusterKey, "metadata: {annotations: {"+adopted+"}}")
	b.Env.Records = records
	b.Settle(time.Minute)
	if b.removes("after it has"); b.shown(volume).State != storage.VolumeDeleted {
		t.Errorf("shown as %+v", b.shown(volume))
	}
}

// purging is a replica that has forgotten all claims, and that they were deleted.
type purging struct{ step.Records }

func (purging) Keys() []state.Key { return nil }

func TestANoteOutlivesTheTombstone(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	b.Env.Records = purging{b.Env.Records}
	b.boot()
	if v := b.shown(volume); v.Claim != data || v.State != storage.VolumeDeleted {
		t.Fatalf("shown as %+v", v)
	}
	_, err := b.undelete(volume)
	b.must(err)
	if claim := b.storage.Locate(data).Claim; claim.Request != "3Gi" || metadata(claim.Object, "labels")["app"] != "db" {
		t.Errorf("the claim is back as %v", claim.Object)
	}
}

func TestAnUnmountedDiskEndsNoWait(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	b.volumes = []string{}
	b.list()
	b.Settle(time.Hour)
	b.volumes = []string{volume}
	b.list()
	if v := b.shown(volume); v.Deleted.Left != 23*time.Hour || !v.Deleted.Bound {
		t.Errorf("shown as %+v", v.Deleted)
	}
}

func TestATightDiskTakesTheOldestOneAtATime(t *testing.T) {
	b := newBench(t, adopted)
	young := b.claim(data, "")
	b.claim(parttest.Key(state.Claims, "bound"), "")
	old := b.deleted(parttest.Key(state.Claims, "old"))
	b.Settle(time.Minute)
	b.Delete(data)
	sample := func(free int64) {
		b.Env.Host.Spare.Volumes = pressure.Gauge{Free: free << 20, Total: 100 << 30}
		b.Sampled()
		b.Settle(0)
	}
	sample(2048)
	b.removes("with enough room")
	if list := b.Take(); len(list) != 2 || list[0].Name != old || list[1].Name != young || b.Take() != nil {
		t.Errorf("the shell may remove %v, want %s and then %s", list, old, young)
	}
	sample(2047)
	sample(2047)
	b.removes("with too little", old)
	b.carryOut()
	sample(2047)
	b.removes("before a sample can show what that has freed")
	b.Settle(5 * time.Second)
	sample(2047)
	b.removes("if it was not enough", young)
	b.carryOut()
	b.Settle(5 * time.Second)
	sample(0)
	if b.removes("when only bound data is left"); b.Facts("VolumeRemovedEarly") != 2 {
		t.Errorf("%d Events", b.Facts("VolumeRemovedEarly"))
	}
}

func TestANamespacePushesOutOnlyItsOwn(t *testing.T) {
	b := newBench(t, adopted)
	b.deleted(data)
	for i := range waitingMax + 1 {
		volume := "pvc-" + crdt.UID{3, byte(i >> 8), byte(i)}.String()
		b.volumes = append(b.volumes, volume)
		b.put(volume, note{Claim: state.MakeKey(state.Claims, "ci", fmt.Sprint("c", i)), Deleted: true, Since: b.running()})
		b.Env.Now += time.Second
	}
	b.list()
	b.removes("with one too many", b.volumes[1])
}

func TestARemovalGoesOnAfterAFailureAndACrash(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	b.must(b.Remove(volume))
	clear(b.orders)
	b.storage.Discarded(volume, &runtime.Error{Err: errors.New("busy")})
	b.Settle(0)
	b.removes("just after a failure")
	b.Settle(time.Hour)
	b.removes("after the pause", volume)
	b.boot()
	b.removes("after a crash", volume)
	if _, err := b.undelete(volume); !errors.Is(err, step.ErrStays) {
		t.Errorf("undeleting what is half removed: %v", err)
	}
}

func TestUndeletingStopsThePodsAndSurvivesACrash(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.claim(data, "")
	b.mounted[volume] = true
	b.Delete(data)
	done, err := b.undelete(volume)
	b.must(err)
	oldPod, newPod := mountsOf(data), mountsOf(data)
	oldPod.Has = map[string]string{"v": volume}
	b.boot()
	b.Settle(100 * time.Hour)
	b.removes("while the old pod runs")
	if st := b.storage; !st.Misplaced(oldPod) || !st.Arriving(newPod) || st.Lost(st.Locate(data).Claim) || b.Remove(volume) == nil {
		t.Error("the old pod must stop, a new one must wait, and the volume must count as the claim's data")
	}
	clear(b.mounted)
	b.volumes = []string{}
	if b.list(); !b.storage.Lost(b.storage.Locate(data).Claim) {
		t.Error("the claim is not lost while its disk is unmounted")
	}
	b.volumes = []string{volume}
	b.list()
	b.carryOut()
	if got, err := b.storage.VolumeOf(newPod, &newPod.Uses[0]); got != done.Volume || err != nil || b.storage.Arriving(newPod) || !slices.Equal(b.volumes, []string{got}) {
		t.Errorf("a new pod gets %q (%v) of %v, want %s", got, err, b.volumes, done.Volume)
	}
}

func TestALaterClaimGetsTheDataOnlyOnRequestAndKeepsItsOwn(t *testing.T) {
	b := newBench(t, adopted)
	old := b.deleted(data)
	newer := b.claim(data, "")
	if newer == old || b.shown(old).State != storage.VolumeDeleted {
		t.Fatalf("the later claim has %s, and the deleted volume is %+v", newer, b.shown(old))
	}
	done, err := b.undelete(old)
	b.must(err)
	b.carryOut()
	b.Settle(100 * time.Hour)
	if b.removes("long after"); done.Replaced.Volume != newer || b.shown(newer).State != storage.VolumeUnused {
		t.Fatalf("replaced %+v, shown as %+v", done.Replaced, b.shown(newer))
	}
	back, err := b.undelete(newer)
	b.must(err)
	if b.carryOut(); b.shown(back.Volume).State != storage.VolumeBound || b.shown(done.Volume).State != storage.VolumeUnused {
		t.Errorf("after going back: %+v", b.Describe(b.storage.List(b.InUse)))
	}
}

func TestDataKeepsTheUIDsOfItsClaims(t *testing.T) {
	b := newBench(t, adopted)
	volume := b.deleted(data)
	want := b.shown(volume).Deleted.UIDs
	for _, renamed := range []bool{true, false} { // the claim is deleted again after the renaming, or during it
		done, err := b.undelete(volume)
		b.must(err)
		volume, want = done.Volume, append(want, b.storage.Locate(data).Claim.UID.String())
		if renamed {
			b.carryOut()
		}
		b.Delete(data)
		b.carryOut()
		if d := b.shown(volume).Deleted; !slices.Equal(d.UIDs, want) || !d.Bound || d.Left != 24*time.Hour {
			t.Errorf("shown as %+v, want the UIDs %v", d, want)
		}
	}
}

func TestWhatCannotBeUndeleted(t *testing.T) {
	b := newBench(t, adopted)
	others, bound := b.deleted(parttest.Key(state.Claims, "other")), b.claim(parttest.Key(state.Claims, "bound"), "")
	stray := "pvc-" + crdt.UID{9}.String()
	b.volumes = append(b.volumes, stray)
	own := b.deleted(data)
	for volume, want := range map[string]string{others: "belongs to default/other", bound: "already", stray: "does not remember", "pvc-none": "has no volume"} {
		if _, err := b.undelete(volume); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", volume, err, want)
		}
	}
	if _, err := b.Undelete(Undeletion{Volume: own, Claim: data, UID: crdt.UID{7}}); !errors.Is(err, step.ErrBehind) {
		t.Errorf("for a claim that this node has not heard of: %v", err)
	}
	b.Apply(data, "spec: {volumeName: photos}")
	b.Settle(0)
	if _, err := b.undelete(own); err == nil || !strings.Contains(err.Error(), "PersistentVolume that you define") {
		t.Errorf("for a claim of a user's own volume: %v", err)
	}
	b.removes("after refusals")
}

func TestAudit(t *testing.T) {
	for want, fault := range map[string]func(*bench, string){
		"nothing ends the wait": func(b *bench, _ string) { b.dueAt = 0 },
		"the setting is":        func(b *bench, _ string) { b.setting = time.Hour },
		"out of date":           func(b *bench, volume string) { delete(b.notes, volume) },
		"names the heir":        func(b *bench, volume string) { b.storage.SetHeir(volume, "other") },
	} {
		b := newBench(t, adopted)
		volume := b.deleted(data)
		parttest.Plant(t, b.Audit, want, func() { fault(b, volume) })
	}
}
