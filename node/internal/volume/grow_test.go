package volume

import (
	"testing"

	"holon/node/internal/volume/gauge"
)

func TestAVolumeGrowsBeforeItIsFull(t *testing.T) {
	const gib = 1 << 30
	for name, c := range map[string]struct{ size, free, inodesFree, spare, want int64 }{
		"with room, it stays":         {8 * gib, 3 * gib, 90, 100 * gib, 8 * gib},
		"it grows by half":            {8 * gib, 1 * gib, 90, 100 * gib, 12 * gib},
		"a small one grows early":     {1 * gib, gib / 3, 90, 100 * gib, 2 * gib},
		"inodes count":                {8 * gib, 7 * gib, 10, 100 * gib, 12 * gib},
		"it leaves half of the spare": {8 * gib, 1 * gib, 90, 2 * gib, 9 * gib},
		"a full disk gives nothing":   {8 * gib, 0, 90, 1 << 20, 8 * gib},
		"nor does an overfull one":    {8 * gib, 0, 90, -gib, 8 * gib},
	} {
		reading := gauge.Reading{Capacity: c.size, Available: c.free, Inodes: 100, InodesFree: c.inodesFree}
		if got := grown(c.size, reading, c.spare); got != c.want {
			t.Errorf("%s: %d MiB, want %d", name, got>>20, c.want>>20)
		}
	}
}
