package cache

import (
	"fmt"
	"testing"
)

func TestDerivedStatus(t *testing.T) {
	c, key := New(1, 1, nil), Key{"ingresses", "shop", "web"}
	write := func(spec string) error {
		return c.Apply([]Object{{Key: key, Source: Decoded{"spec": spec, "status": map[string]any{"kept": 1}}}}, nil)
	}
	derive := func() error { return c.SetStatuses(map[Key]map[string]any{key: {"at": 2}}) }
	last := c.RV()
	expect := func(err error, want string, changed bool) {
		t.Helper()
		o, _ := c.Get(key)
		if got := fmt.Sprint(o.Value()); err != nil || got != want || changed != (c.RV() != last) {
			t.Errorf("%s, want %s; resourceVersion %d after %d: %v", got, want, c.RV(), last, err)
		}
		last = c.RV()
	}
	expect(write("a"), "map[spec:a status:map[kept:1]]", true)
	expect(derive(), "map[spec:a status:map[at:2 kept:1]]", true)
	expect(derive(), "map[spec:a status:map[at:2 kept:1]]", false)
	expect(write("b"), "map[spec:b status:map[at:2 kept:1]]", true)
	expect(c.SetStatuses(nil), "map[spec:b status:map[kept:1]]", true)
	expect(derive(), "map[spec:b status:map[at:2 kept:1]]", true)
	expect(c.Apply(nil, []Key{key}), "map[]", true)
	expect(write("c"), "map[spec:c status:map[kept:1]]", true)
}
