package scale

import (
	"fmt"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
)

// Report is what this node says of the autoscalers that it acts for.
func (c *Controller) Report() (list []state.Scaled) {
	for _, uid := range step.SortedUIDs(c.acts) {
		if by := c.acts[uid]; by.said.UID == uid && len(list) < state.ScaledMax {
			list = append(list, by.said)
		}
	}
	return list
}

// said is what the live nodes say of the autoscalers that they act for.
func (c *Controller) said() map[crdt.UID]*state.Scaled {
	said := map[crdt.UID]*state.Scaled{}
	for _, node := range c.roster.LiveNodes() {
		if s := c.statuses.Of(node); s != nil {
			for i := range s.Scaled {
				said[s.Scaled[i].UID] = &s.Scaled[i]
			}
		}
	}
	return said
}

func (c *Controller) inputs(a *state.Autoscaler, said map[crdt.UID]*state.Scaled) string {
	return fmt.Sprintf("%d %+v", c.env.Token(a.Key), said[a.UID])
}

func (c *Controller) show() {
	for _, key := range c.deleted {
		if c.byKey[key] == nil {
			c.board.RetractIfShown(key)
		}
	}
	if c.showDue, c.deleted = false, nil; len(c.byKey) == 0 {
		return
	}
	said := c.said()
	for _, key := range step.SortedKeys(c.byKey) {
		if a := c.byKey[key]; c.board.Outdated(key, c.inputs(a, said)) {
			c.board.Publish(key, state.AutoscalerFace(a, said[a.UID]), c.env.Token(key))
		}
	}
}
