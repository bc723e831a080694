package datadir

import (
	"slices"
	"testing"
)

// A machine that leaves and joins again, twice, knows every name that it has had.
func TestFormerNames(t *testing.T) {
	dir := t.TempDir()
	if got := FormerNames(dir, "c"); got != nil {
		t.Errorf("a new machine was called %v", got)
	}
	for _, life := range []struct {
		name string
		want []string
	}{{"box2", []string{"box2"}}, {"box7", []string{"box2", "box7"}}, {"box2", []string{"box2", "box7"}}} {
		id, err := Found(life.name, newNodeKey(t), true)
		if err != nil {
			t.Fatal(err)
		}
		id.Cluster, id.FormerNames = "c", FormerNames(dir, "c")
		if err := id.Save(dir); err != nil {
			t.Fatal(err)
		}
		if err := Retire(dir); err != nil {
			t.Fatal(err)
		}
		if got := FormerNames(dir, "c"); !slices.Equal(got, life.want) {
			t.Errorf("after a life as %s the names are %v, want %v", life.name, got, life.want)
		}
		if got := FormerNames(dir, "another"); got != nil {
			t.Errorf("in another cluster the machine was called %v", got)
		}
	}
}

func newNodeKey(t *testing.T) []byte {
	t.Helper()
	key, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}
