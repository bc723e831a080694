package api

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/node/api/kinds"
)

// A name under holon.dev/ that means nothing is said once, when it is written.
func TestUnknownAnnotationsAreWarnedAbout(t *testing.T) {
	s := &Server{}
	value := map[string]any{"metadata": map[string]any{"name": "a", "annotations": map[string]any{"holon.dev/standin": "allow"}}}
	for _, c := range []struct {
		old  map[string]any
		said int
	}{
		{nil, 1},
		{map[string]any{"metadata": map[string]any{"name": "a"}}, 1},
		{value, 0},
	} {
		warn := &warnings{header: map[string][]string{}}
		var old runtime.Object
		if c.old != nil {
			old = &corev1.ConfigMap{}
		}
		sent := &corev1.ConfigMap{}
		if err := kinds.IntoGo(value, sent); err != nil {
			t.Fatal(err)
		}
		sent.Namespace = "default"
		if _, err := s.prepare(kinds.Builtin().Of("", "v1", "configmaps"), sent, old, c.old, warn); err != nil {
			t.Fatal(err)
		}
		if len(warn.said) != c.said {
			t.Errorf("after %v: %q", c.old, warn.said)
		}
	}
}
