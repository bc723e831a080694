package explain

import (
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
)

// hubSection tells those who may list sites that the cluster is a hub. The fleet itself is too large for a view.
func hubSection(c *cache.Cache) view.Section {
	return view.Section{
		Name: "hub",
		Basis: func() any {
			now := c.Now()
			return [2]cache.Mark{now.Mark(state.Sites), now.Mark(state.Releases)}
		},
		Build: func(view.Entries) view.Entries {
			now := c.Now()
			sites, releases := len(now.List(state.Sites, "")), len(now.List(state.Releases, ""))
			if sites+releases == 0 {
				return nil
			}
			return view.Entries{"cluster": view.NewEntry(view.ListRight(state.Sites, ""), map[string]int{"sites": sites, "releases": releases})}
		},
	}
}
