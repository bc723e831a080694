package waves

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/crdt/state"
)

func TestACommitSoaksInTheCanaryFirst(t *testing.T) {
	w := newWorld(t, 2, 20)
	w.push("v2", 9*time.Minute)
	w.want(0, 2, "v1", "v2")
	w.want(2, 22, "v1")
	w.wantRelease(state.SiteUpdating, `the wave "wave=canary" has 0 of the 1 sites that must be current for 10m0s`)
	w.run(8 * time.Minute)
	w.want(0, 22, "v1", "v2")
	w.wantRelease(state.SiteCurrent, "")
	w.wantSite(21, state.SiteCurrent)
}

func TestACalmFleetWritesNothing(t *testing.T) {
	w := newWorld(t, 2, 20)
	w.writes = 0
	w.shops[0].dark, w.shops[9].dark = true, true
	w.run(time.Hour)
	w.restart()
	w.run(time.Hour)
	w.wantSite(9, state.SiteSilent)
	w.wantRelease(state.SiteCurrent, "")
	if w.writes > 0 {
		t.Errorf("%d writes", w.writes)
	}
}

func TestABadCommitStopsAtTheCanary(t *testing.T) {
	for commit, why := range map[string]string{
		crashes: "shop000 says: it keeps crashing", cuts: "shop000 has not been heard since soon after it took the commit",
	} {
		for _, soak := range []string{"0s", "10m"} {
			t.Run(commit+"/"+soak, func(t *testing.T) {
				w := newWorld(t, 1, 20)
				w.release.Spec.Waves[0].Soak = soak
				w.push(commit, time.Hour)
				w.restart()
				w.run(time.Hour)
				w.want(1, 21, "v1")
				w.wantRelease(state.ReleaseHalted, "commit "+commit+` has failed in the wave "wave=canary": `+why)
			})
		}
	}
}

// One canary is enough to open the next wave, but not while the other may be falling silent or the hub cannot know.
func TestOneGoodCanaryDoesNotOutvoteALostOne(t *testing.T) {
	w := newWorld(t, 2, 20)
	w.release.Spec.Waves[0].Soak = "2m"
	w.push("v2", 90*time.Second)
	w.want(0, 2, "v1", "v2")
	w.shops[1].dark = true
	w.run(10 * time.Minute)
	w.restart()
	w.run(10 * time.Minute)
	w.want(2, 22, "v1")

	w.shops[1].Spec.Hold = true
	w.run(5 * time.Minute)
	w.want(2, 22, "v1", "v2")
}

func TestAMendGoesOnAndTheBadCommitNever(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.push(crashes, 20*time.Minute)
	w.wantSite(0, state.SiteFailed)
	w.push("v1", 20*time.Minute) // a rollback is a new serial
	w.want(0, 1, "v1", crashes, "v1")
	w.want(1, 21, "v1")
	w.wantRelease(state.SiteCurrent, "")
}

func TestDarkSitesStopNothingAndSkipWhatTheyMissed(t *testing.T) {
	w := newWorld(t, 10, 90)
	w.release.Spec.Waves[0].MinCurrent, w.release.Spec.Waves[1].AtOnce = new(intstr.FromInt32(10)), 10
	for i := 0; i < 100; i += 10 {
		w.shops[i].dark = true // just now, so that they are offered the commit before they are known to be silent
	}
	w.push("v2", time.Hour)
	w.push("v3", time.Hour)
	if v2, v3 := w.having("v2"), w.having("v3"); v2 != 90 || v3 != 90 {
		t.Fatalf("%d have run v2 and %d v3, want 90", v2, v3)
	}
	w.wantRelease(state.SiteCurrent, "")
	w.shops[0].dark, w.shops[10].dark = false, false
	w.run(5 * time.Minute)
	w.want(0, 1, "v1", "v3")
	w.want(10, 11, "v1", "v3")
}

func TestAnOfferDoesNotOutliveItsWave(t *testing.T) {
	for name, end := range map[string]func(*world){
		"halted":       func(*world) {},
		"release held": func(w *world) { w.release.Spec.Hold = true },
		"site held":    func(w *world) { w.shops[1].Spec.Hold = true },
		"relabelled":   func(w *world) { w.shops[1].Labels = nil },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 2, 2)
			w.shops[1].dark = true
			commit := hangs
			if name == "halted" {
				commit = crashes
			}
			w.push(commit, 10*time.Minute)
			if order := w.shops[1].Status.Orders.Newest(); order.Release("till").Commit != commit {
				t.Fatal("the test is not staged: no order waits for the dark site")
			}
			end(w)
			w.noVoters, w.shops[1].dark = true, false
			w.run(10 * time.Minute)
			w.want(1, 4, "v1")
		})
	}
}

func TestAtOnceBoundsTheDamage(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.release.Spec.Waves = []state.Wave{{AtOnce: 3, MaxFailed: new(intstr.FromInt32(0))}}
	for _, commit := range []string{hangs, crashes} {
		if w.push(commit, time.Hour); w.having(commit) != 3 {
			t.Errorf("%d sites have run a commit that %s, want 3", w.having(commit), commit)
		}
	}
}

func TestAHaltedCommitStaysHaltedWhileItsMendSoaks(t *testing.T) {
	w := newWorld(t, 1, 20)
	w.release.Spec.Waves[1].AtOnce = 1
	w.push("v2", 17*time.Minute)
	w.shops[0].commit.Commit = crashes // late, after the next wave has opened
	w.run(2 * time.Minute)
	before := w.having("v2")
	w.push("v3", 9*time.Minute)
	if after := w.having("v2"); before < 2 || before > 10 || after != before {
		t.Errorf("%d sites had the commit when it was halted, and %d have it now", before, after)
	}
	if w.run(2 * time.Hour); w.having("v3") != 21 {
		t.Errorf("%d sites have the mend", w.having("v3"))
	}
}

func TestANewLabelRollsNothingBack(t *testing.T) {
	w := newWorld(t, 2, 2)
	w.push(hangs, 5*time.Minute)
	w.shops[0].Labels, w.shops[0].Spec.Values = nil, map[string]string{"A": "1"}
	w.run(time.Hour)
	w.want(0, 1, "v1", hangs)
	if w.shops[0].order.Values["A"] != "1" {
		t.Errorf("its order is %+v", w.shops[0].order)
	}
}

func TestWithoutVotersNothingAdvances(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.noVoters = true
	w.push("v2", time.Hour)
	w.want(0, 3, "v1")
	w.wantRelease(state.SiteWaiting, "the hub's voters have not approved its commit yet")
}

func TestAnEmptyCanaryOpensNothing(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.release.Spec.Waves[0].Selector = "wave=canray"
	w.push("v2", time.Hour)
	w.want(0, 3, "v1")
	w.wantRelease(state.SiteUpdating, `the wave "wave=canray" has no site that follows the release, is heard and is not held`)
}

func TestARestoredHubWaitsForAPerson(t *testing.T) {
	w := newWorld(t, 1, 3)
	restore := w.backup()
	w.push("v2", 30*time.Minute)
	w.shops[3].dark = true
	restore()
	for i := range 50 { // which takes the hub's serial past that of the sites
		w.release.Spec.Commit = "v1" + string(rune('a'+i%2))
		w.run(tick)
	}
	w.shops[3].dark = false
	w.push("v1", time.Hour)
	w.want(0, 4, "v1", "v2")
	if w.wantSite(3, state.SiteHeld); !w.fleet().Sites[3].Ahead {
		t.Error("it is not shown as ahead")
	}

	w.release.Spec.Commit, w.in.Ledger = "v3", w.in.Ledger.Confirmed(time.Unix(1e9, 0))
	w.run(30 * time.Minute)
	w.want(0, 4, "v1", "v2", "v3")
}

func TestASiteThatLiesAboutItsSerialHoldsOnlyItself(t *testing.T) {
	w := newWorld(t, 2, 2)
	w.shops[0].order.Serial, w.shops[0].commit.Serial = 1<<62, 1<<62
	w.run(time.Minute)
	w.in.Ledger = w.in.Ledger.Confirmed(time.Unix(1e9, 0))
	w.push("v2", 30*time.Minute)
	w.want(1, 4, "v1", "v2")
	if w.wantSite(0, state.SiteHeld); w.in.Ledger.Serial > 1<<50 {
		t.Errorf("the hub's serial is %d", w.in.Ledger.Serial)
	}
}

func TestAHubThatHasJustStartedCallsNobodySilent(t *testing.T) {
	w := newWorld(t, 1, 1)
	w.shops[1].dark = true
	w.restart()
	w.run(3 * time.Minute)
	w.wantSite(1, state.SiteCurrent)
	w.run(time.Minute)
	w.wantSite(1, state.SiteSilent)
}
