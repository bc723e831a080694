package core

import (
	"testing"

	"holon/crdt/state"
)

// A slot that moves during a surge offers its new home both revisions. A full one refuses both, in the order of their IDs.
func TestRefusingTheFormerRevisionHidesNothing(t *testing.T) {
	for _, order := range [][2]string{{"former", "present"}, {"present", "former"}} {
		x := newFleet(t, 2, 1, false)
		s := x.index.slots[x.uid][0]
		s.Run = state.Run{Revision: "present", Prev: "former"}
		x.index.slots[x.uid][0] = s
		x.say(s.Home.Node, state.Resources{}, []state.RunStatus{
			{Slot: s.ID, Run: "a", Revision: order[0], Refused: "OutOfpods"}, {Slot: s.ID, Run: "b", Revision: order[1], Refused: "OutOfpods"},
		})
		x.noteRefusals()
		if _, refused := x.refusedBy(s.ID, s.Home.Node); !refused {
			t.Errorf("the refusals of %v leave the slot with %s", order, s.Home.Node)
		}
	}
}
