package testnet

import (
	"testing"
	"time"

	"holon/node/core"
)

// A primary that was away until the others had forgotten a deletion only finds that the claim is gone. It keeps the data, but must not
// keep it mounted: nobody could remove the image, and the node would wait for it at every shutdown.
func TestAPrimaryUnmountsAVolumeWhoseClaimHasVanished(t *testing.T) {
	for name, takenOver := range map[string]bool{"still the primary": false, "deposed meanwhile": true} {
		t.Run(name, func(t *testing.T) {
			v := vault{newStageOf(t, Config{Nodes: 3, Votes: true, Disks: true, FloorEvery: time.Second})}
			v.absentSoon()
			v.fill(nil)
			primary, spare, _ := v.cast()
			volume := v.volume(primary).Name

			v.crash(primary, false) // its disk process goes on
			if v.net.isolate(primary); takenOver {
				v.commits(time.Minute, spare)
			}
			spare.remove(database)
			spare.remove(simClaim(0))
			v.within(time.Minute, "the deletion is forgotten", func() bool { return spare.seen[simClaim(0)] == nil })
			v.net.heal()
			primary.start()
			v.Run(time.Minute)

			if mounted, images := primary.core.View().Mounted, len(v.engines.on(primary).images); mounted != 0 || images != 1 {
				t.Fatalf("%d of %d images are mounted; want 0 of 1", mounted, images)
			}
			v.ask(primary, core.RemoveVolume{Name: volume})
			v.within(time.Minute, "a user removes the image", func() bool { return len(v.engines.on(primary).images) == 0 })
		})
	}
}
