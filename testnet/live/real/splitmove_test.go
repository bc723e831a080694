package real

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// A command on the smaller side of a split gives up its move, and one on the larger side makes it. The first must have deleted
// nothing that the second has filled.
func TestAMoveThatASplitHasEndedDestroysNothing(t *testing.T) {
	t.Parallel()
	y := newTallyOf(t, 3)
	far := y.nodes[2]
	y.do("holon compose up")
	y.open()
	y.until("the cluster has three voters", "n1, n2, n3", holon(far, "events", "-A"))
	var split sync.Once
	c := newCutter(t, far, filepath.Join(y.dir, "cut"), -1, func(body string) string {
		if strings.Contains(body, `"finish":true`) {
			split.Do(func() {
				if err := y.fabric.Partition(t.Context(), []string{"n1", "n2", y.visitor.Name}, []string{far.Name}); err != nil {
					t.Error(err)
				}
			})
		}
		return body
	})
	defer c.drop()
	t.Log(y.do("! holon --socket " + c.socket + " " + replicate))
	y.kept()
	y.do("holon " + replicate)
	y.kept()
	y.run(far, "annotate", "namespace", "tally", "last=word")
	y.check(y.fabric.Heal(t.Context()))
	y.until("the sides have merged", "word", holon(y.host, "get", "namespace", "tally", "-o", "yaml"))
	y.do("holon get -n tally pvc tally-replicated && holon compose restart")
	y.kept()
}
