package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"holon/node/network"
	"holon/node/network/agent"
)

// failingPath takes no update while it is broken.
type failingPath struct{ broken atomic.Bool }

func (p *failingPath) Apply(context.Context, network.Update) ([]network.Problem, error) {
	if p.broken.Load() {
		return nil, errors.New("the network agent does not begin")
	}
	return nil, nil
}

func TestPodsAvoidANodeWhoseNetworkFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var path failingPath
		path.broken.Store(true)
		c := newClusterOf(t, 2, func(m *member) {
			if m.id.Name == "n2" {
				// Virtual time stands still while a goroutine waits at a real socket, so this keeps the node from opening its own.
				must(t, os.MkdirAll(filepath.Join(m.dir, agent.FarSocketName, "taken"), 0o700))
				m.configure = func(cfg *Config) { cfg.Network = &path }
			}
		})
		defer c.close()
		told := func() bool {
			status, _ := c.nodes[0].Status(t.Context())
			return slices.ContainsFunc(status.Sentences, func(line string) bool {
				return strings.HasPrefix(line, "n2 reports NetworkUnavailable") && strings.HasSuffix(line, "does not begin")
			})
		}
		c.await("the other node says why", told)
		c.runWeb(4)
		if got := c.nodes[1].ordered(); len(got) > 0 {
			t.Errorf("the node without a network runs %d pods", len(got))
		}
		path.broken.Store(false)
		c.await("it is over", func() bool { return !told() })
	})
}
