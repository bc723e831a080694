package suites

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestOnlyWhatShowsNoConcurrencyEscapesTheRaceDetector(t *testing.T) {
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		"starts/a.go":      `func f() { go f() }`,
		"locks/a.go":       `import "sync/atomic"`,
		"tested/a_test.go": `import "net/http/httptest"`,
		"uses/a.go":        `import "holon/starts"`,
		"drives/a_test.go": `import "holon/uses"`,
		"calm/a.go":        `import "holon/tested"`,
	} {
		tree[name] = &fstest.MapFile{Data: []byte("package p; " + text)}
	}
	packages, err := Read(tree)
	if left := slices.DeleteFunc(packages, raced); err != nil || len(left) != 1 || left[0].Dir != "calm" || !unraced(left[0]) {
		t.Errorf("not raced: %v, %v", left, err)
	}
}
