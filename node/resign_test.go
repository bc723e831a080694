package node

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
)

func (m *member) isOnlyVoter() bool {
	q := m.view.Load().Quorum
	return q.InReach && len(q.Next) == 0 && len(q.Voters) == 1 && q.Voters[0].Name == m.id.Name
}

func TestAnEvictionTakesTheLastVoteAlong(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, nodes)
			defer c.close()
			n := c.nodes[1]
			c.await("the voters are chosen", func() bool {
				q := n.view.Load().Quorum
				return q.InReach && len(q.Next) == 0 && len(q.Voters) == 2*nodes-3 && n.view.Load().Counted == nodes
			})
			if nodes == 3 {
				c.nodes[2].down()
				c.nodes = c.nodes[:2]
				c.await("the third is missed", func() bool { return decides(&n.view.Load().Quorum, "n1") })
			}
			must(t, n.EvictMember(t.Context(), "n1", holonv1.MemberEviction{HandOver: true}))
			c.await("n2 is the voter", n.isOnlyVoter)
			c.await("n1 counts no more", func() bool { return n.view.Load().Counted == nodes-1 })
		})
	}
}

func TestALoneNodeNamesTheCommandAfterAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		n := c.nodes[0]
		c.await("it votes", n.isOnlyVoter)
		n.down()
		n.machine = Machine{"machine-id": "elsewhere"}
		n.up()
		n.down() // a restart must not make it forget
		n.up()
		asks := func() bool {
			s := n.view.Load().Members[0].Status
			return s != nil && slices.ContainsFunc(s.Conditions, func(c state.Condition) bool { return strings.Contains(c.Message, "'holon node moved n1'") })
		}
		c.await("it names the command", asks)
		if lacks := n.view.Load().Quorum.Lacks(); strings.Contains(lacks, "cannot reach") {
			t.Errorf("it needs %s", lacks)
		}
		c.await("the move is accepted", func() bool { _, err := n.ask(t.Context(), core.AcceptMove{}); return err == nil })
		c.await("it votes again, and asks no longer", func() bool { return n.isOnlyVoter() && !asks() })
	})
}
