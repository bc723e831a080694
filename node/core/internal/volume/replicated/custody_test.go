package replicated

import (
	"slices"
	"testing"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/agreement/fences"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/gc"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/run"
	"holon/node/core/internal/storage"
	"holon/node/disk"
	"holon/p2p/quorum"
)

// released is a volume whose claim is deleted while a pod may still write to it. Its copy is on n1, and n0 is the one voter.
type released struct {
	*parttest.Node
	t      *testing.T
	st     *storage.Storage
	volume string
	origin uint64 // of the voters
}

func emptyDisk(string, func(string, []byte) error) error { return nil }

func newReleased(t *testing.T) *released {
	n := parttest.New(t, 2)
	v, err := votes.New(n.Env, n.Roster, n.Catalog, votes.Config{Peer: "p0", Replica: n.Env.Records.ID(), Votes: true}, emptyDisk)
	if err != nil {
		t.Fatal(err)
	}
	st := storage.New(n.Env, n.Roster, n.Catalog, nil)
	n.Cluster.Votes, n.Readers[state.Claims], n.Parts = v, st.ReadClaim, []parttest.Part{v}
	n.Idle()
	v.Machine().Found(n.Env.Now, []quorum.Seat{{Node: "p0", Disk: n.Env.Records.ID().String()}})
	n.Settle(0)

	key := parttest.Key(state.Claims, "data")
	n.Apply(key, "spec: {storageClassName: replicated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}")
	volume := state.FoundedBy(st.Locate(key).Claim.NextVolume(), "p0")
	n.Delete(key)
	return &released{n, t, st, volume, v.Machine().Config().Era.Origin}
}

// register has the voter store a value, unless that is nil, and returns what it has then.
func (x *released) register(next *register) (r register) {
	x.t.Helper()
	change := func(now quorum.Value, _ *quorum.Value) quorum.Value {
		if next != nil {
			now.Data = state.EncodeRegister(next)
		}
		return now
	}
	x.Cluster.Votes.Update(registerName(x.volume), change, func(chosen quorum.Value, err error) {
		if err == nil {
			r, err = decodeRegister(chosen.Data)
		}
		if err != nil {
			x.t.Fatal(err)
		}
	})
	x.Settle(0)
	return r
}

// primary makes a keeper that leads a term, and has pinned the copy with the voters of an origin.
func (x *released) primary(term, origin uint64) *Keeper {
	pl := plan.New(x.Cluster, gc.New(x.Env, x.Roster, x.Catalog), x.st, plan.Config{})
	rn := run.New(x.Cluster, x.st, pl, fences.New(x.Env, x.Roster, x.Cluster.Votes, nil), nil, run.Config{})
	k, err := New(x.Cluster, x.st, pl, rn, 0, func(prefix string, each func(string, []byte) error) error {
		if prefix != notePrefix {
			return nil
		}
		return each(notePrefix+x.volume, state.EncodeRegister(note{Term: term, Pinned: []string{"n1"}, Origin: origin}))
	})
	if err != nil {
		x.t.Fatal(err)
	}
	return k
}

// goesOnAlone has the engine report a keeper's image, and tells whether it is then ordered to acknowledge writes without copies.
func (x *released) goesOnAlone(k *Keeper, term uint64, mount disk.Mount) (alone bool) {
	k.Reported(disk.Report{Volumes: []disk.State{{Volume: x.volume, Label: disk.Label{ID: "a", Term: term}, Leads: true, Mount: mount}}})
	for range 3 { // to ask, to act on the answer, and one to spare
		k.Step()
		x.Settle(time.Second)
		alone = alone || slices.ContainsFunc(k.Take(), func(o disk.Order) bool { return o.Role == disk.Primary && len(o.Peers) == 0 })
	}
	return alone
}

// The copy may not have heard that the claim is gone.
func TestAReleasedVolumeGoesOnAloneOnlyOnceNoCopyCanTakeOver(t *testing.T) {
	x := newReleased(t)
	x.register(&register{Term: 1, Current: []string{"the seat of n1"}})
	if !x.goesOnAlone(x.primary(1, x.origin), 1, disk.Mounted) {
		t.Error("its pod cannot write any more")
	}
	if r := x.register(nil); len(r.Current) > 0 {
		t.Errorf("%v may still take over", r.Current)
	}
}

// The former primary was cut off, and asks the voters only after its successor has let the volume go.
func TestTheTermOfATakeoverOutlivesTheVolume(t *testing.T) {
	x := newReleased(t)
	x.register(&register{Term: 2, Taken: true})
	successor := x.primary(2, x.origin)
	if !x.goesOnAlone(successor, 2, disk.Mounted) || x.goesOnAlone(successor, 2, disk.Unmounted) {
		t.Fatal("the successor does not serve its pod and then stop")
	}
	if x.goesOnAlone(x.primary(1, x.origin), 1, disk.Mounted) {
		t.Error("the former primary goes on alone")
	}
}

// Voters that were recovered do not know whether the copy has taken over. Nor does a node that has lost its image since.
func TestOnlyAnIntactCopyVouchesForItsPrimaryAfterARecovery(t *testing.T) {
	for _, test := range []struct {
		name    string
		image   state.Image
		vouches bool
	}{
		{"intact", state.Image{Term: 1, Usable: true}, true},
		{"of a later term", state.Image{Term: 2, Usable: true}, false},
		{"of an earlier term", state.Image{Usable: true}, false},
		{"being built again", state.Image{Term: 1}, false},
	} {
		x := newReleased(t)
		test.image.Volume = x.volume
		x.Say("n1", state.NodeStatus{Disks: state.Disks{Images: []state.Image{test.image}}})
		if got := x.goesOnAlone(x.primary(1, x.origin+1), 1, disk.Mounted); got != test.vouches {
			t.Errorf("beside a copy that is %s, the primary goes on alone: %v", test.name, got)
		}
	}
}

// The claim may come back, and without the note a person would then have to promote the image.
func TestAPrimaryKeepsItsNoteWhileItsClaimIsMissing(t *testing.T) {
	x := newReleased(t)
	x.volume = state.FoundedBy("pvc-"+crdt.UID{7}.String(), "p0")
	k := x.primary(1, x.origin)
	v := k.volumes[x.volume]
	k.order(v, disk.Order{Role: disk.Primary, Term: 1, Mount: true})
	if x.goesOnAlone(k, 1, disk.Unmounted); v.order.Role != disk.Idle || v.note.Term != 1 {
		t.Errorf("the order is %+v and the note %+v", v.order, v.note)
	}
}
