package node

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
)

func (m *member) nodeKey() cache.Key { return cache.Key{Resource: state.Nodes, Name: m.id.Name} }

// setLabel is 'holon label node', and removes the label if value is nil.
func (m *member) setLabel(key string, value any) {
	m.rewrite(m.nodeKey(), func(node map[string]any) {
		if cache.MetaMap(node, "labels")[key] = value; value == nil {
			delete(cache.MetaMap(node, "labels"), key)
		}
	})
}

func TestWhoeverChangedALabelLastHasTheSay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		m := c.nodes[0]
		restart := func(given map[string]string, zone, disk any) (wrote bool) {
			t.Helper()
			before := m.document()[state.MakeKey(state.Nodes, "", "n1")].Live().Registers
			m.down()
			m.up()
			if err := m.Introduce(t.Context(), false, given); err != nil {
				t.Fatal(err)
			}
			o, _ := m.cfg.Cache.Get(m.nodeKey())
			if have := cache.MetaMap(o.Value(), "labels"); have["zone"] != zone || have["disk"] != disk {
				t.Fatalf("started with %v it has %v, want zone %v and disk %v", given, have, zone, disk)
			}
			for path, register := range m.document()[state.MakeKey(state.Nodes, "", "n1")].Live().Registers {
				wrote = wrote || register.Dot != before[path].Dot
			}
			return wrote
		}
		both := map[string]string{"zone": "a", "disk": ""}
		restart(both, "a", "")
		if restart(both, "a", "") || restart(nil, "a", "") {
			t.Error("a start that changes nothing has written the Node")
		}
		m.setLabel("zone", "b")
		m.setLabel("disk", nil)
		restart(both, "b", nil)
		if told := m.log.lines("holon label node n1 zone=a --overwrite"); len(told) != 1 {
			t.Errorf("the log says %q", told)
		}
		restart(map[string]string{"zone": "c"}, "c", nil)
		restart(both, "a", nil)
	})
}

func TestSpareImagesFollowTheZones(t *testing.T) {
	imageCluster(t, 4, func(t *testing.T, c *cluster) {
		first := c.nodes[0]
		choose := func(choice defaults.Choice) {
			first.rewrite(cache.Key{Resource: state.Namespaces, Name: defaults.ClusterRecord}, func(ns map[string]any) {
				cache.MetaMap(ns, "annotations")[defaults.FollowZones.Annotation()] = string(choice)
			})
		}
		first.image.Add("app:1", []byte("built here"))
		web := policyOf("app:1", "Never", 1)
		podOf(web)["nodeSelector"] = map[string]any{"fit": "yes"}
		first.setLabel("fit", "yes")
		if err := first.create(state.Deployments, "web", web); err != nil {
			t.Fatal(err)
		}
		c.await("another node keeps it", func() bool { return len(c.having("app:1")) == 2 })
		two := c.having("app:1")
		rest := slices.DeleteFunc(slices.Clone(c.nodes), func(m *member) bool { return slices.Contains(two, m.id.Name) })
		settles := func(why string, copies int, on *member) {
			t.Helper()
			time.Sleep(3 * keepTurn)
			if have := c.having("app:1"); len(have) != copies || !slices.Contains(have, on.id.Name) {
				t.Fatalf("%s: %v have it", why, have)
			}
		}
		choose(defaults.Declined)
		first.setLabel(corev1.LabelTopologyZone, "shop")
		rest[0].setLabel(corev1.LabelTopologyZone, "shop")
		rest[1].setLabel(corev1.LabelTopologyZone, "office")
		settles("without the default", 2, first)
		choose(defaults.Adopted)
		settles("its zone needs a second copy", 3, rest[0])
		rest[1].setLabel("fit", "yes")
		settles("its pod could run in another zone", 4, rest[1])
	})
}
