package testnet

import (
	"errors"
	"maps"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
	"holon/runtime/runtimetest"
)

// relocationsFeature: people move the data of claims.
var relocationsFeature = feature{
	name:  "relocations",
	needs: []string{"volumes"},
	tune:  func(h *history) { h.slowTo(300 * time.Millisecond) },
	rises: []string{"VolumesMoved"},
	join: func(w *World) role {
		w.cargo.played = true
		return role{operate: w.cargo.moveSome, often: 8}
	},
}

// cargo is what the volumes of the world hold, as far as moves are concerned: a pod that runs keeps
// adding to a count, and a pass copies the count that it finds when it begins.
type cargo struct {
	part
	writes map[shelf]int
	staged map[shelf]consignment
	moving map[shelf]uint64 // the move that each volume is part of
}

// shelf is a volume on one machine. A machine that has lost its disk has another host.
type shelf struct {
	host   *runtimetest.Host
	volume string
}

type consignment struct {
	from      shelf
	writes    int
	confirmed bool
}

func newCargo(p part) *cargo {
	return &cargo{p, map[shelf]int{}, map[shelf]consignment{}, map[shelf]uint64{}}
}

// moveSome asks a node to move the data of a claim, and sometimes cancels that.
func (c *cargo) moveSome(n *Node) {
	key, ok := c.w.volumes.someClaim(n)
	if !ok {
		return
	}
	claim, err := state.DecodeClaim(key, n.seen[key])
	at := slices.IndexFunc(c.w.nodes, func(o *Node) bool { return err == nil && o.name == claim.Node && o.up && !o.paused })
	if at < 0 {
		return
	}
	var op core.Op = core.MoveVolume{Claim: key}
	switch k := c.rng.IntN(10); {
	case k == 0:
		op = core.CancelMove{Claim: key}
	case k < 6:
		op = core.MoveVolume{Claim: key, To: c.anyNode().name}
	}
	c.w.nodes[at].ask(op, func(core.Ack) {})
}

// write has each pod that runs write into its volumes.
func (c *cargo) write(n *Node, pods []runtime.Status) {
	for i := range pods {
		for _, volume := range pods[i].Claims {
			if alive(&pods[i]) {
				c.writes[shelf{n.host, volume}]++
			}
		}
	}
}

// moves reports whether a volume of a run is on its way from a node.
func (c *cargo) moves(n *Node, spec *runtime.Spec) bool {
	for _, volume := range runtime.ClaimsOf(spec.Volumes) {
		if c.moving[shelf{n.host, volume}] != 0 {
			return true
		}
	}
	return false
}

func (c *cargo) stagedOn(n *Node) (names []string) {
	for s := range c.staged {
		if s.host == n.host {
			names = append(names, s.volume)
		}
	}
	slices.Sort(names)
	return names
}

// carryOut does what a shell does with an order, a little later.
func (c *cargo) carryOut(n *Node, o core.Relocation) {
	boot := n.boot
	later := func(most time.Duration, do func()) {
		c.w.after(time.Duration(1+c.rng.Int64N(int64(most))), func() { n.guarded(boot, do) })
	}
	answer := func(err error) {
		ev := core.Relocated{Order: o}
		if err != nil {
			ev.Failure = err.Error()
		}
		n.observe()
		n.step(ev)
	}
	switch o.Kind {
	case core.ForgetMove:
		maps.DeleteFunc(c.moving, func(s shelf, move uint64) bool { return s.host == n.host && move == o.Move })
	case core.SendVolumes:
		found := map[string]int{}
		for _, v := range o.Volumes {
			found[v.Name], c.moving[shelf{n.host, v.Name}] = c.writes[shelf{n.host, v.Name}], o.Move
		}
		later(1200*time.Millisecond, func() {
			err := c.deliver(n, o, found)
			later(50*time.Millisecond, func() { answer(err) })
		})
	default:
		later(20*time.Millisecond, func() { answer(c.tidy(n, o)) })
	}
}

// deliver ends a pass at its target.
func (c *cargo) deliver(n *Node, o core.Relocation, found map[string]int) error {
	at := slices.IndexFunc(c.w.nodes, func(to *Node) bool { return to.name == o.To && to.up && !to.paused && c.w.net.open(n, to) })
	if at < 0 || c.storms() && c.rng.IntN(12) == 0 { // on a stage, only what the test does goes wrong
		return errors.New("the stream has broken")
	}
	to := c.w.nodes[at]
	for _, v := range o.Volumes {
		c.staged[shelf{to.host, v.Staged}] = consignment{shelf{n.host, v.Name}, found[v.Name], o.Last}
	}
	to.observe()
	return nil
}

func (c *cargo) tidy(n *Node, o core.Relocation) error {
	here := shelf{n.host, o.Volume}
	switch o.Kind {
	case core.CommitVolume:
		return c.commit(n, here)
	case core.UnstageVolume:
		c.auditUnstage(n, here)
		delete(c.staged, here)
		return nil
	case core.RetireVolume:
		if err := n.host.RemoveVolume(c.w.now, o.Volume); err != nil {
			return err
		}
		return n.host.MakeVolume(c.w.now, o.Volume+state.MovedSuffix)
	}
	return n.host.RemoveVolume(c.w.now, o.Volume)
}

// commit judges a move by D4: the target has every write, so the source has run no pod since the last pass began.
func (c *cargo) commit(n *Node, staged shelf) error {
	got, volume := c.staged[staged], state.Unstaged(staged.volume)
	if err := n.host.MakeVolume(c.w.now, volume); err != nil {
		return err
	}
	if lost := c.writes[got.from] - got.writes; (!got.confirmed || lost != 0) && c.w.Counts.RollbacksSeen+c.w.Counts.RollbacksUnseen == 0 {
		c.w.violate("anytime: the move of %s to %s loses %d writes (confirmed: %v) (D4)", got.from.volume, n.name, lost, got.confirmed)
	}
	c.w.Counts.VolumesMoved++
	c.writes[shelf{n.host, volume}] = got.writes
	delete(c.staged, staged)
	return nil
}

// auditUnstage judges the removal of a staged volume by D5: no node has handed a claim over to it, unless the
// claim has been deleted or has moved on since.
func (c *cargo) auditUnstage(n *Node, staged shelf) {
	uid, _ := state.ClaimOfVolume(staged.volume)
	key := c.w.deletions.keys[uid]
	var all *crdt.Record
	for _, other := range c.w.nodes {
		all = crdt.Join(all, other.newest[key])
	}
	claim, err := state.DecodeClaim(key, all)
	if err != nil || claim == nil || claim.UID != uid || c.w.deletions.deleted(uid) {
		return
	}
	if claim.Node == n.name && claim.Staged() == staged.volume || !claim.Moved() && c.staged[staged].confirmed && claim.LaterRound(state.Unstaged(staged.volume)) != 0 {
		c.w.violate("anytime: %s removes staged volume %s, which its source may have handed over (D5)", n.name, staged.volume)
	}
}

// noneStaged looks for staged volumes that outlived their claims.
func (c *cargo) noneStaged() {
	for _, n := range c.w.nodes {
		for _, name := range c.stagedOn(n) {
			c.w.violate("finally: %s still keeps staged volume %s", n.name, name)
		}
	}
}
