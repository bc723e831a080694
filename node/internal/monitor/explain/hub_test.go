package explain

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
)

func TestOnlyThoseWhoMayListSitesLearnOfAHub(t *testing.T) {
	c := cache.New(1, 1, nil)
	feed := view.Feed{Sections: []view.Section{hubSection(c)}}
	told := func(mayListSites bool) string {
		reader := feed.Reader(func(r view.Right) bool { return (r == view.ListRight(state.Sites, "")) == mayListSites })
		return string(reader.Next(time.Time{}).Sections["hub"]["cluster"])
	}
	if got := told(true); got != "" {
		t.Errorf("a cluster that is no hub tells %s", got)
	}
	for _, step := range []struct{ resource, want string }{
		{state.Releases, `{"releases":1,"sites":0}`},
		{state.Sites, `{"releases":1,"sites":1}`},
	} {
		object := cache.Object{Key: cache.Key{Resource: step.resource, Name: "a"}, Source: cache.Decoded{"metadata": map[string]any{"name": "a"}}}
		if err := c.Apply([]cache.Object{object}, nil); err != nil {
			t.Fatal(err)
		}
		if got, others := told(true), told(false); got != step.want || others != "" {
			t.Errorf("with %s: %q, and %q to others; want %s and nothing", step.resource, got, others, step.want)
		}
	}
}
