package resume

import (
	"testing"

	"holon/internal/intent"
	"holon/internal/power"
)

func TestWhatANodeDoesWithARecord(t *testing.T) {
	held := &intent.Record{Holder: intent.Holder{ID: "a"}}
	silent := &intent.Record{Holder: intent.Holder{ID: "a", Silent: true}}
	moving := &intent.Record{Unfinished: []intent.Intent{{Verb: intent.Move}}}
	for name, c := range map[string]struct {
		facts
		want action
	}{
		"the command is there":           {facts{Record: held, stopped: 1}, wait},
		"it has gone":                    {facts{Record: held, stopped: 1, unchanged: intent.Patience}, start},
		"it has gone with its machine":   {facts{Record: held, stopped: 1, unchanged: intent.Patience, split: true}, start},
		"the old container still runs":   {facts{Record: held, stopped: 1, unchanged: intent.Patience, ending: true}, markSilent},
		"it may be on the other side":    {facts{Record: held, unchanged: forgetAfter, split: true}, wait},
		"it may come back":               {facts{Record: silent, unchanged: intent.Patience}, wait},
		"it has left nothing":            {facts{Record: silent, unchanged: forgetAfter}, forget},
		"only a person can end the move": {facts{Record: moving, unchanged: forgetAfter}, wait},
	} {
		if got := decide(c.facts); got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
	switching := &intent.Record{Unfinished: moving.Unfinished, Switching: true}
	if !mayStart(moving, power.ForMove) || mayStart(switching, power.ForMove) || mayStart(held, power.ForMove) || mayStart(moving, power.ForRollback) {
		t.Error("a node may start only on data that is known to count")
	}
}
