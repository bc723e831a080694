package images

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/scheduler"
)

func TestWhereSpareCopiesGo(t *testing.T) {
	// A letter is a node's zone, and a capital runs the image. The nodes are named 0, 1 and so on.
	for _, c := range []struct{ why, zones, tie, want string }{
		{"one zone", "Aaa", "", "2 of 012"},
		{"two nodes run it", "AAa", "", ""},
		{"beside it and apart", "Aabb", "", "2 of 01, 1 of 23"},
		{"all its nodes are in one zone", "AAabc", "", "1 of 34"},
		{"each zone needs no other", "AaBbc", "", "2 of 01, 2 of 23"},
		{"alone in its zone", "Abc", "", "1 of 12"},
		{"tied to its zone", "Aabb", "a", "2 of 01"},
		{"tied, and alone", "Abb", "a", "2 of 012"},
		{"alone", "A", "", ""},
	} {
		selector := map[string]any{}
		if c.tie != "" {
			selector[corev1.LabelTopologyZone] = c.tie
		}
		u := imageUse{on: map[string]bool{}}
		u.ties = append(u.ties, tiesOf(map[string]any{"spec": map[string]any{"nodeSelector": selector}}))
		var nodes []keeper
		for i, zone := range strings.Split(c.zones, "") {
			name, lower := fmt.Sprint(i), strings.ToLower(zone)
			nodes = append(nodes, keeper{Node: scheduler.Node{Name: name, Labels: map[string]string{corev1.LabelTopologyZone: lower}}})
			if zone != lower {
				u.on[name] = true
			}
		}
		var got []string
		for _, s := range u.spares(nodes) {
			got = append(got, fmt.Sprint(s.copies, " of ", strings.Join(s.among, "")))
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("%s: %s needs %q, want %q", c.why, c.zones, text, c.want)
		}
	}
}
