package images

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/scheduler"
)

// keeper is a live node that may have images. It has no labels unless the cluster follows zones.
type keeper struct {
	scheduler.Node
	draining bool
}

// zone is empty for the nodes without one, which count as one zone.
func (k *keeper) zone() string { return k.Labels[corev1.LabelTopologyZone] }

// imageUse is the pods that run from an image.
type imageUse struct {
	ref  string // the shortest way in which they write it, which most nodes understand
	on   map[string]bool
	ties []func() *corev1.PodSpec
}

// spare says that so many of some nodes should have an image.
type spare struct {
	among   []string
	copies  int
	keepers []string // those of them that may fetch it
	node    string   // the one of them that runs it, if any
}

// spares says where an image should be besides the nodes that run it:
//
//   - On a second node of each zone where one runs it, so that a stand-in needs no link between zones.
//   - In a second zone, if it runs in one and a pod could run in another.
//   - Failing both, on any second node.
func (u *imageUse) spares(nodes []keeper) (all []spare) {
	running := map[string][]string{}
	var zones []string
	for i := range nodes {
		if k := &nodes[i]; u.on[k.Name] {
			if running[k.zone()] == nil {
				zones = append(zones, k.zone())
			}
			running[k.zone()] = append(running[k.zone()], k.Name)
		}
	}
	add := func(copies int, counts func(*keeper) bool) {
		s := spare{copies: copies}
		for i := range nodes {
			if k := &nodes[i]; counts(k) {
				s.among = append(s.among, k.Name)
				if u.on[k.Name] {
					s.node = k.Name
				} else if !k.draining {
					s.keepers = append(s.keepers, k.Name)
				}
			}
		}
		if len(s.keepers) > 0 {
			all = append(all, s)
		}
	}
	for _, zone := range zones {
		if len(running[zone]) == 1 {
			add(2, func(k *keeper) bool { return k.zone() == zone })
		}
	}
	if len(zones) == 1 && slices.ContainsFunc(nodes, func(k keeper) bool { return k.zone() != zones[0] }) {
		var specs []*corev1.PodSpec
		for _, ties := range u.ties {
			specs = append(specs, ties())
		}
		add(1, func(k *keeper) bool { return k.zone() != zones[0] && slices.ContainsFunc(specs, k.Matches) })
	}
	if len(u.on) == 1 && len(all) == 0 {
		add(2, func(*keeper) bool { return true })
	}
	return all
}
