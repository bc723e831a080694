package host

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestADiskIsSlowOnlyIfMostSyncsAreForAMinute(t *testing.T) {
	took := map[rune]time.Duration{'.': time.Millisecond, 's': time.Second, 'S': 5 * time.Second, 'X': stuckSync}
	for name, c := range map[string]struct {
		syncs   string // two seconds apart
		changes int    // of the verdict
	}{
		"a busy machine":         {strings.Repeat("sSs.", 100), 0},
		"a bad quarter minute":   {strings.Repeat("s", 15) + "......", 0},
		"a few, however slow":    {"SSSSSSSSS", 0},
		"a slow disk":            {strings.Repeat("s", 21), 1},
		"with some fast syncs":   {strings.Repeat("s", 30) + strings.Repeat("..ssssss", 50), 1},
		"a disk that recovers":   {strings.Repeat("s", 30) + ".......", 2},
		"one that has got stuck": {"X...", 1},
	} {
		var s syncs
		now, changes := time.Hour, 0
		for _, r := range c.syncs {
			next := s.after(now, now+took[r])
			if next.slow != s.slow {
				changes++
			}
			s, now = next, now+took[r]+2*time.Second
		}
		if changes != c.changes {
			t.Errorf("%s: the verdict has changed %d times, want %d", name, changes, c.changes)
		}
	}
}

func TestASyncThatDoesNotEndIsToldOfMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, began := NewMonitor(MonitorConfig{}), time.Now()
		now := func() time.Duration { return time.Since(began) }
		var told []bool
		look := func() { told = append(told, len(m.Current().Troubles) > 0) }
		m.TimeSync(now, func() error {
			look()
			time.Sleep(2 * stuckSync)
			look()
			return nil
		})
		look()
		for range scoreMost {
			m.TimeSync(now, func() error { return nil })
		}
		if look(); !slices.Equal(told, []bool{false, true, true, false}) {
			t.Errorf("at its start, in it, after it and after fast ones, the disk is slow: %v", told)
		}
	})
}
