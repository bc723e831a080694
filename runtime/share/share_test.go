package share

import (
	"slices"
	"testing"
	"time"
)

// guests are named SERVICE CLIENT NUMBER, by one character each. Those with a capital for their client are idle.
func TestWhoMakesRoom(t *testing.T) {
	for name, c := range map[string]struct {
		seated   []string
		newcomer string
		evicted  []string // one of them; none: it is refused
	}{
		"a busy client is refused more":             {[]string{"wa1", "wa2", "wa3", "wa4"}, "wa5", nil},
		"its own idle connection goes":              {[]string{"wa1", "wA2", "wa3", "wa4"}, "wa5", []string{"wA2"}},
		"another's idle connection does not":        {[]string{"wa1", "wa2", "wa3", "wB1"}, "wa5", nil},
		"another client gets its share":             {[]string{"wa1", "wa2", "wa3", "wB1"}, "wc1", []string{"wa1", "wa2", "wa3"}},
		"of which the idle one goes first":          {[]string{"wa1", "wa2", "wA3", "wa4"}, "wb1", []string{"wA3"}},
		"equals do not displace each other":         {[]string{"wa1", "wb1", "wc1", "wd1"}, "we1", nil},
		"unless one is idle":                        {[]string{"wa1", "wb1", "wC1", "wd1"}, "we1", []string{"wC1"}},
		"a full Service takes nothing from another": {[]string{"wa1", "wa2", "wa3", "wa4", "xA1"}, "wa5", nil},
		"another Service gets its share":            {[]string{"wa1", "wb1", "wb2", "wc1", "xa1", "yA1"}, "za1", []string{"wb1", "wb2"}},
	} {
		table, evicted := Table[byte, byte]{Max: 6, PerService: 4}, []string(nil)
		take := func(name string) func() {
			idle := time.Duration(0)
			if name[1] < 'a' {
				idle = time.Hour
			}
			leave, _ := table.Take(name[0], name[1]|0x20, Guest{
				Idle: func() time.Duration { return idle }, Patience: time.Minute, Evict: func() { evicted = append(evicted, name) },
			})
			return leave
		}
		var leaves []func()
		for _, guest := range c.seated {
			leaves = append(leaves, take(guest))
		}
		leave := take(c.newcomer)
		if (leave == nil) != (c.evicted == nil) || len(evicted) != min(len(c.evicted), 1) || leave != nil && !slices.Contains(c.evicted, evicted[0]) {
			t.Errorf("%s: admitted: %t, evicted: %v", name, leave != nil, evicted)
		}
		if leave != nil {
			leaves = append(leaves, leave)
		}
		for _, leave := range leaves { // also the evicted one
			leave()
		}
		if table.Len() != 0 || len(table.services) != 0 {
			t.Errorf("%s: %d seats stay taken", name, table.Len())
		}
	}
}

// A resolver asks each question from a new port. That must not cost the same machine its one long flow.
func TestABusyGuestOutlastsAFlood(t *testing.T) {
	table, now := Table[int, int]{Max: 100, PerService: 100}, 0
	table.Take(0, 0, Guest{Idle: func() time.Duration { return 0 }, Evict: func() { t.Fatal("evicted by number", now) }})
	for ; now < 10000; now++ {
		came := now
		if leave, _ := table.Take(0, 0, Guest{Idle: func() time.Duration { return time.Duration(now - came) }, Evict: func() {}}); leave == nil {
			t.Fatal("refused")
		}
	}
	if table.Len() != table.Max {
		t.Errorf("%d seats are taken", table.Len())
	}
}
