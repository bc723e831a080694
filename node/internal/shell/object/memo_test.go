package object

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/node/api/cache"
)

func TestAMemoDecodesOnlyWhatHasChanged(t *testing.T) {
	version := func(rv uint64, value string) cache.Object {
		return cache.Object{RV: rv, Source: cache.Decoded{"metadata": map[string]any{}, "data": map[string]any{"value": value}}}
	}
	var memo Memo[corev1.ConfigMap, *corev1.ConfigMap]
	before, err := memo.Typed([]cache.Object{version(1, "stays"), version(2, "old"), version(3, "goes")})
	if err != nil {
		t.Fatal(err)
	}
	after, err := memo.Typed([]cache.Object{version(1, "stays"), version(4, "new")})
	if err != nil || after[0] != before[0] || after[1].Data["value"] != "new" || len(memo.last) != 2 {
		t.Errorf("got %v, and %d are kept: %v", after, len(memo.last), err)
	}
	if same, err := memo.One(new(version(1, "stays"))); err != nil || same != before[0] {
		t.Errorf("one that is known was decoded again: %v", err)
	}
	if newer, err := memo.One(new(version(5, "newer"))); err != nil || newer.Data["value"] != "newer" {
		t.Errorf("got %v for one that has changed: %v", newer, err)
	}
}
