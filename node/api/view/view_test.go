package view

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
)

func TestAReaderGetsWhatChangedAndWhatItMaySee(t *testing.T) {
	c, summaries, allowed := cache.New(1, 1, nil), 0, "a"
	key := func(namespace string) cache.Key {
		return cache.Key{Resource: state.Pods, Namespace: namespace, Name: "x"}
	}
	put := func(namespace string, n int) {
		c.Apply([]cache.Object{{Key: key(namespace), Source: cache.Decoded{"n": n}}}, nil)
	}
	feed := Feed{Sections: []Section{Objects("pods", c, state.Pods, func(o cache.Object) any { summaries++; return o.Value()["n"] })}}
	reader := feed.Reader(func(r Right) bool { return r == ListRight(state.Pods, allowed) })
	want := func(sections string) {
		t.Helper()
		if got, _ := json.Marshal(reader.Next(time.Time{}).Sections); string(got) != sections {
			t.Errorf("got %s, want %s", got, sections)
		}
	}
	put("a", 1)
	put("b", 2)
	want(`{"pods":{"a/x":1}}`)
	put("b", 3)
	want(`{}`)
	allowed = "b"
	want(`{"pods":{"a/x":null,"b/x":3}}`)
	c.Apply(nil, []cache.Key{key("b")})
	want(`{"pods":{"b/x":null}}`)
	if summaries != 3 {
		t.Errorf("%d summaries of 3 versions", summaries)
	}
}

func TestAStreamGathersABurstAndThenOnlyBeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), heartbeat+time.Second)
		defer cancel()
		var signal Signal
		go func() {
			for range 10 {
				time.Sleep(time.Millisecond)
				signal.Raise()
			}
		}()
		w, rounds := httptest.NewRecorder(), 0
		Stream(w, httptest.NewRequestWithContext(ctx, "GET", "/", nil), signal.Changed, func() (any, bool) {
			rounds++
			return rounds, rounds == 2
		})
		if got := w.Body.String(); got != "1\n2\n\n" || rounds != 3 {
			t.Errorf("%q in %d rounds", got, rounds)
		}
	})
}

func TestAnAbsenceBeginsWithTheSilence(t *testing.T) {
	var h History
	for second, state := range []string{"unreachable", "alive", "suspect", "alive", "suspect", "unreachable", "unreachable", "alive"} {
		h.NoteMember(time.Unix(int64(second), 0), "n2", state)
	}
	if spans := h.spans(); len(spans) != 1 || spans[0].From.Unix() != 4 || spans[0].Until.Unix() != 7 {
		t.Errorf("%+v", spans)
	}
}

func TestOnlyFinishedStandInsAreForgotten(t *testing.T) {
	var h History
	for i := range state.SlotIndex(2 * spansMax) {
		h.NoteStandIns(time.Unix(int64(i), 0), Ref{Name: "web"}, map[state.SlotIndex]string{0: "n1", 1 + i: "n2"})
	}
	if got, first := len(h.spans()), h.standing[Ref{Name: "web"}][0]; got != spansMax+2 || first.From.Unix() != 0 {
		t.Errorf("%d spans; of slot 0: %+v", got, first)
	}
	if h.NoteStandIns(time.Now(), Ref{Name: "web"}, nil); len(h.standing) > 0 {
		t.Errorf("left: %v", h.standing)
	}
}
