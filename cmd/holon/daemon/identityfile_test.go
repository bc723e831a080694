package daemon

import (
	"testing"

	"holon/node"
)

func TestOneKindOfKeyDoesNotUndoTheOther(t *testing.T) {
	whole, err := NewIdentity("n1", true)
	must(t, err)
	f := &identityFile{dir: t.TempDir(), identity: whole}
	f.identity.ClusterPrivate, f.identity.DataKeys = nil, nil
	must(t, f.saveClusterKey(whole.ClusterPrivate))
	for _, save := range []func() error{
		func() error { return f.saveDataKeys(whole.DataKeys) },
		func() error { return f.saveClusterKey(whole.ClusterPrivate) },
	} {
		must(t, save())
		got, err := node.LoadIdentity(f.dir)
		must(t, err)
		if !got.ClusterPrivate.Equal(whole.ClusterPrivate) || len(got.DataKeys) != 1 {
			t.Errorf("the file has %d bytes of the cluster key, and %d data keys", len(got.ClusterPrivate), len(got.DataKeys))
		}
	}
}
