package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"holon/crdt"
	"holon/crdt/state"
	"holon/p2p"
)

// levels are what the members understand of workloads (state.Level). A node passes over
// fields that came after it, and any node may be the scheduler of a workload; so what
// somebody would misread runs nowhere until he has been updated or has left.
type levels struct {
	// of is the last word of each peer. It is on disk: who is out of reach when this node
	// boots comes back as he was.
	of map[p2p.PeerID]int
	// waiting are the objects that wait, with the level that they wait for.
	waiting map[state.Key]int
	since   Instant // since when one of them need not any more; 0: all do
}

func newLevels() levels { return levels{of: map[p2p.PeerID]int{}, waiting: map[state.Key]int{}} }

// heardLevel keeps what a peer says of itself.
func (c *Core) heardLevel(peer p2p.PeerID, level int) {
	level = max(level, state.FirstLevel)
	if c.levels.of[peer] == level {
		return
	}
	c.levels.of[peer] = level
	c.changed(aNode)
	maps.DeleteFunc(c.levels.of, func(peer p2p.PeerID, _ int) bool { return c.members.byPeer[peer] == nil })
	text, err := cbor.Marshal(c.levels.of)
	if err != nil {
		panic(fmt.Sprintf("core: levels do not encode: %v", err)) // strings and numbers
	}
	c.persist(diskLevels, text)
}

// levelOf is what a node understands, as far as is known; 0: nothing is.
func (c *Core) levelOf(node string) int {
	if node == c.cfg.Node {
		return c.cfg.Level
	}
	b := c.members.byName[node]
	if b == nil {
		return 0
	}
	return c.levels.of[b.peer]
}

// tooOld names the members that would misread what needs a level, sorted.
func (c *Core) tooOld(level int) (nodes []string) {
	for peer := range c.belonging() {
		if b := c.members.byPeer[peer]; peer != c.cfg.Peer && c.levels.of[peer] < level {
			nodes = append(nodes, b.Name)
		}
	}
	if c.cfg.Level < level {
		nodes = append(nodes, c.cfg.Node)
	}
	slices.Sort(nodes)
	return nodes
}

// await adds to a write of a workload that it waits, or waits no longer.
func (c *Core) await(key state.Key, live *crdt.Object, delta map[string][]byte) error {
	if old := c.tooOld(state.VolumesLevel); key.Resource() == state.Volumes && live == nil && len(old) > 0 {
		return fmt.Errorf("%w: PersistentVolumes are not supported by the version of holon on %s, which would start their pods with "+
			"empty volumes; update it there first, see holon status", ErrInvalid, strings.Join(old, ", "))
	}
	if key.Resource() == state.NetworkPolicies && live == nil {
		if old := c.tooOld(state.PoliciesLevel); len(old) > 0 {
			return fmt.Errorf("%w: NetworkPolicies are not supported by the version of holon on %s, which would start their pods "+
				"unprotected; update it there first, see holon status", ErrInvalid, strings.Join(old, ", "))
		}
	}
	if !state.Plans(key.Resource()) {
		return nil
	}
	level, fields := state.LevelOf(key.Resource(), state.Written(live, delta).Registers)
	if level > 0 {
		if old := c.tooOld(level); len(old) > 0 {
			c.fact(true, key, "AwaitsUpdate", "%s: not supported by the version of holon on %s; this takes effect once it is updated "+
				"there", strings.Join(fields, ", "), strings.Join(old, ", "))
			return state.Await(key, live, delta, level)
		}
	}
	if state.Awaits(live) > 0 {
		state.Awaited(delta)
	}
	return nil
}

// follow keeps which objects wait.
func (l *levels) follow(key state.Key, rec *crdt.Record) {
	delete(l.waiting, key)
	if rec == nil {
		return
	}
	if level := state.Awaits(rec.Live()); level > 0 {
		l.waiting[key] = level
	}
}

// tickLevels lets those run that everybody understands now. Nodes take turns by name, so
// that mostly one of them writes it.
func (c *Core) tickLevels() {
	l := &c.levels
	var due []state.Key
	for _, key := range sortedKeys(l.waiting) {
		if len(c.tooOld(l.waiting[key])) == 0 {
			due = append(due, key)
		}
	}
	if len(due) == 0 || c.cfg.Passive {
		l.since = 0
		return
	}
	if l.since == 0 {
		l.since = c.now
	}
	turn := l.since + c.turnDelay()
	if c.now < turn {
		c.wake(turn)
		return
	}
	for _, key := range due {
		delta := map[string][]byte{}
		state.Awaited(delta)
		if err := c.set(key, c.replica.Record(key).Live().UID, delta); err != nil {
			c.fact(true, key, "NotWritten", "cannot record that all members support this now: %v", err)
			l.since = c.now + c.cfg.RankDelay
			return
		}
		c.fact(false, key, "Understood", "all members support this now")
	}
	l.since = 0
}

// Awaiting is an object that waits until some members are updated.
type Awaiting struct {
	Key   state.Key
	Nodes []string
}

// awaiting lists what waits for whom.
func (c *Core) awaiting() (list []Awaiting) {
	for _, key := range sortedKeys(c.levels.waiting) {
		list = append(list, Awaiting{key, c.tooOld(c.levels.waiting[key])})
	}
	return list
}
