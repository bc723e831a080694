package node

import (
	"testing"
	"testing/synctest"

	"holon/node/internal/kube/route/released"
)

// A feature that left out a row would lose a released route, and a part that left the backend a released interface.
func TestTheFeaturesBringEveryReleasedRoute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		b := c.nodes[0].Backend().(*backend)
		brought := map[string]bool{}
		for _, row := range b.Routes() {
			brought[row.Pattern()] = true
		}
		rows := released.Of(b)
		if len(rows) != 36 {
			t.Errorf("the backend implements the interfaces of %d routes, and release 0.3.0 had 36", len(rows))
		}
		for _, row := range rows {
			if !brought[row.Pattern()] {
				t.Errorf("no feature brings %s", row.Pattern())
			}
		}
	})
}
