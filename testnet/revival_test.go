package testnet

import (
	"errors"
	"testing"
	"time"

	"holon/crdt/state/valid"
	"holon/node/core"
)

// breaks fails the disk under a node's image until the function that it returns is called.
func (v vault) breaks(n *Node) (mend func()) {
	v.t.Helper()
	image := v.engines.on(n).images[v.volume(n).Name]
	image.broken = v.now
	v.within(10*time.Second, "the image on "+n.name+" fails", func() bool { return image.label.Failed != "" })
	return func() { image.passes = v.now }
}

func TestAnImageComesBackFromAPassingError(t *testing.T) {
	for name, c := range map[string]struct {
		nodes          int
		policy         map[string]any
		primary, spare bool
	}{
		"the only one":               {1, map[string]any{valid.CopiesAnnotation: "1"}, true, false},
		"the copy of a pair":         {2, nil, false, true},
		"the primary of a pair":      {2, nil, true, false},
		"a primary, manual failover": {3, map[string]any{valid.FailoverAnnotation: "manual"}, true, false},
		"all of them":                {2, nil, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVault(t, c.nodes, c.policy)
			primary, spare, _ := v.cast()
			before := v.volume(primary).Name
			id := func(n *Node) string { return v.engines.on(n).images[before].label.ID }
			var mends []func()
			var spareID string
			if c.spare {
				spareID, mends = id(spare), append(mends, v.breaks(spare))
			}
			if c.primary {
				mends = append(mends, v.breaks(primary))
			}
			v.Run(5 * time.Second)
			for _, mend := range mends {
				mend()
			}
			v.commits(time.Minute, primary)
			v.stands(time.Minute, primary, core.VolumeHealthy, "")
			if v.volume(primary).Name != before || c.spare && id(spare) == spareID {
				t.Errorf("it is another volume, or its copy has kept its seat: %+v", v.volume(primary))
			}
		})
	}
}

func TestARepairHasTheVolumeUnmountedUntilItEnds(t *testing.T) {
	v := newVault(t, 3, nil)
	primary, spare, _ := v.cast()
	ask := func(n *Node, op core.Op) (ack core.Ack) {
		n.ask(op, func(a core.Ack) { ack = a })
		v.Run(100 * time.Millisecond)
		return ack
	}
	op := core.ConvertVolume{Rebinding: core.Rebinding{Claim: simClaim(0), Repairs: true}, Replicated: true, Stop: true}
	if err := ask(spare, op).Err; !errors.Is(err, core.ErrStays) {
		t.Errorf("the repair of a copy: %v", err)
	}
	for began := v.now; !ask(primary, op).Converting.Stopped; {
		if v.now > began+time.Minute {
			t.Fatal("the volume is never unmounted")
		}
	}
	flushes := v.Counts.Flushes
	if v.stands(time.Second, spare, core.VolumeWaiting, "being repaired"); v.engines.on(primary).written(v.volume(primary).Name) {
		t.Error("a pod still has the volume")
	}
	if v.Run(time.Minute); v.Counts.Flushes != flushes || v.Counts.Failovers != 0 {
		t.Error("the volume has been used meanwhile")
	}
	ask(primary, core.EndConversion{Claim: simClaim(0)})
	v.commits(time.Minute, primary)
}
