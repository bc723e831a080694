package votes

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/p2p"
	"holon/p2p/quorum"
)

// Who votes is decided from this node's view of the members, which may be wrong. That can only choose a poor voter:
// a change takes effect by a majority of the present ones.

const (
	// replaceAfter is how long a voter is out of reach before another member takes its place.
	replaceAfter = 10 * time.Minute
	// steerAgain is the pause between tries at a change that has not come about.
	steerAgain = time.Second
)

// candidate is a member, or a voter that was one.
type candidate struct {
	Voter
	seat    quorum.Seat
	zone    string
	witness bool
	resigns bool
	silent  bool // for long
}

// look describes the voters, and changes them if that is this node's job.
func (v *Votes) look() {
	c := v.machine.Config()
	if c.Era != v.era {
		v.env.Journal.Note(step.ReportChanged)
	}
	v.era, v.looked, v.due = c.Era, v.env.Now, false
	next := View{Voters: v.describe(c.Voters), Next: v.describe(c.Next), Recoveries: c.Era.Generation, Calm: v.machine.Calm(), InReach: v.QuorumWithout()}
	wanted := v.wanted
	v.wanted = wish{} // it lasts only if every look renews it
	switch {
	case v.roster.Evicted() || !v.roster.Settled():
		v.lookAgainSoon()
	case len(c.Voters) == 0:
		next.Awaits = v.found()
	case next.InReach && v.steers(&next):
		for _, name := range v.roster.LiveNodes() { // word of the last change may have been lost
			v.tell(name)
		}
		seats := v.choose(&c)
		if !c.Joint() && sameSeats(seats, c.Voters) {
			seats = v.followZones(seats, wanted)
		}
		if c.Joint() || !sameSeats(seats, c.Voters) {
			v.machine.Steer(v.env.Now, seats)
			v.lookAgainSoon()
		}
	}
	if v.machine.Config().Era != v.era {
		v.env.Wake(v.env.Now)
	}
	v.publish(next)
}

func (v *Votes) lookAgainSoon() {
	v.looked = v.env.Now - lookAgain + steerAgain
	v.env.Wake(v.env.Now + steerAgain)
}

func (v *Votes) publish(next View) {
	if reflect.DeepEqual(next, v.view) {
		return
	}
	if was, is := names(v.view.Voters), names(next.Voters); was != is && was != "" && v.steers(&next) {
		v.env.Info("", "VotersChanged", "the voters are now %s; they were %s", is, was)
	}
	v.view = next
	v.env.Journal.Note(step.VotersChanged)
}

func names(voters []Voter) string {
	list := make([]string, len(voters))
	for i := range voters {
		list[i] = voters[i].Name
	}
	return strings.Join(list, ", ")
}

func (v *Votes) ownSeat() quorum.Seat {
	return quorum.Seat{Node: quorum.ID(v.cfg.Peer), Disk: v.cfg.Replica.String()}
}

func (v *Votes) describe(voters []quorum.Voter) (list []Voter) {
	for _, one := range voters {
		list = append(list, v.judge(one.Seat).Voter)
	}
	slices.SortFunc(list, func(a, b Voter) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// judge says how a seat stands.
func (v *Votes) judge(seat quorum.Seat) candidate {
	peer := p2p.PeerID(seat.Node)
	name := v.roster.NameOf(peer)
	c := candidate{Voter: Voter{Name: name}, seat: seat, zone: v.catalog.Zone(name)}
	m, member := v.roster.Member(name)
	s := v.roster.Statuses.Of(name)
	switch {
	case peer == v.cfg.Peer:
		c.Lost, c.resigns, c.witness = seat != v.ownSeat(), v.resigns, v.env.Host.Witness
	case !member: // its record is on its way
		return c
	case m.Peer != peer || m.Left || m.ShutOut:
		c.Lost = true
	case v.roster.Statuses.Believed(name):
		c.Lost, c.resigns, c.witness = s.Replica.String() != seat.Disk, s.Votes.Resigns, s.Witness
	}
	there := !c.Lost && v.roster.Live(name)
	c.InReach = there && (peer == v.cfg.Peer || !s.DiskFails()) // a vote has to be stored
	c.silent = !there && v.env.Now >= m.Since+replaceAfter
	return c
}

// QuorumWithout reports whether enough voters would be in reach without some nodes.
func (v *Votes) QuorumWithout(lose ...string) bool {
	return v.machine.Config().Quorum(func(s quorum.Seat) bool {
		c := v.judge(s)
		return c.InReach && !slices.Contains(lose, c.Name)
	})
}

// steers reports whether this node is the first voter in reach. If two think so, they only get in each other's way.
func (v *Votes) steers(view *View) bool {
	at := slices.IndexFunc(view.Voters, func(one Voter) bool { return one.InReach })
	return at >= 0 && view.Voters[at].Name == v.env.Node
}

// able lists the members that could begin to vote now.
func (v *Votes) able() (list []candidate) {
	for _, name := range v.roster.LiveNodes() {
		m, _ := v.roster.Member(name)
		seat := v.ownSeat()
		if s := v.roster.Statuses.Of(name); name != v.env.Node {
			if !v.roster.Statuses.Believed(name) || s.Level < state.QuorumLevel || s.DiskFails() {
				continue
			}
			seat = quorum.Seat{Node: quorum.ID(m.Peer), Disk: s.Replica.String()}
		}
		if c := v.judge(seat); c.InReach && !c.resigns {
			list = append(list, c)
		}
	}
	return list
}

// sizeFor is how many of some members vote. An even number would survive no more failures than one less, and need more to be there.
func sizeFor(members int) int { return min(max(members-1, 0)/2*2+1, quorum.VotersMax) }

// choose says who should vote, but for followZones. Voters stay unless they are lost, resign or have long been silent,
// and the silent ones stay until somebody can take their place.
func (v *Votes) choose(c *quorum.Config) []quorum.Seat {
	var present []quorum.Seat
	var reached, away, silent []candidate
	members := len(v.roster.Nodes())
	for _, one := range c.Voters {
		present = append(present, one.Seat)
		switch c := v.judge(one.Seat); {
		case c.resigns:
			members--
		case c.Lost:
		case c.InReach:
			reached = append(reached, c)
		case c.silent:
			silent = append(silent, c)
		default:
			away = append(away, c)
		}
	}
	chosen := slices.Concat(reached, away)
	spare := slices.DeleteFunc(v.able(), func(c candidate) bool { return slices.Contains(present, c.seat) })
	chosen = append(addSpread(chosen, spare, sizeFor(members)), silent...)
	size := sizeFor(min(len(chosen), members))
	if len(chosen) == 0 || size < len(present) && members >= len(present) {
		return present // a member will be able to fill the gap
	}
	if chosen = chosen[:size]; 2*countInReach(chosen) <= size {
		return present
	}
	return seatsOf(chosen)
}

// addSpread fills up with spare members: first those from zones with the fewest voters, and of them witnesses.
func addSpread(chosen, spare []candidate, size int) []candidate {
	for len(chosen) < size && len(spare) > 0 {
		slices.SortStableFunc(spare, func(a, b candidate) int {
			return cmp.Or(countIn(chosen, a.zone)-countIn(chosen, b.zone), step.Count(b.witness)-step.Count(a.witness))
		})
		chosen, spare = append(chosen, spare[0]), spare[1:]
	}
	return chosen
}

func countInReach(list []candidate) (n int) {
	for i := range list {
		n += step.Count(list[i].InReach)
	}
	return n
}

func seatsOf(list []candidate) (seats []quorum.Seat) {
	for i := range list {
		seats = append(seats, list[i].seat)
	}
	return seats
}

func sameSeats(seats []quorum.Seat, voters []quorum.Voter) bool {
	return len(seats) == len(voters) && !slices.ContainsFunc(voters, func(v quorum.Voter) bool { return !slices.Contains(seats, v.Seat) })
}

// found makes this node the first voter if it is the oldest member, and all members say that they know of none. So no two
// sides of a split do that. It returns the members that it waits for.
func (v *Votes) found() (awaits []string) {
	own, _ := v.roster.Member(v.env.Node)
	oldest := true
	for _, name := range v.roster.Nodes() {
		m, _ := v.roster.Member(name)
		oldest = oldest && own.Born.Compare(m.Born) <= 0
		if v.roster.Levels.Of(name) < state.QuorumLevel || !v.roster.Statuses.Believed(name) || v.roster.Statuses.Of(name).Votes.Epoch != 0 {
			awaits = append(awaits, name)
		}
	}
	switch {
	case !oldest || len(awaits) > 0:
	case v.roster.Majority() && (v.roster.Alone() || v.env.Records.Met() || len(v.roster.Nodes()) == 1):
		v.machine.Found(v.env.Now, []quorum.Seat{v.ownSeat()})
	default:
		v.lookAgainSoon()
	}
	return awaits
}

// Recover replaces voters that have no majority in reach with members that are, and returns their names. It also founds
// the voters of a cluster that waits in vain for a member. Only a person may decide that: even a node that knows of no other
// member may merely have just joined (seed 183 of the kind agreement).
func (v *Votes) Recover(dryRun bool) ([]string, error) {
	able := v.able()
	switch old := v.roster.Levels.TooOld(state.QuorumLevel); {
	case !v.roster.Settled() || len(able) == 0:
		return nil, fmt.Errorf("%w: this node has just started or is leaving; try again, or ask another node", step.ErrInvalid)
	case v.QuorumWithout():
		return nil, fmt.Errorf("%w: a majority of the voters (%s) is in reach, so there is nothing to recover; lost ones are replaced by themselves",
			step.ErrInvalid, names(v.view.Voters))
	case len(v.view.Voters) == 0 && len(old) > 0:
		return nil, fmt.Errorf("%w: there are no voters yet, because holon is too old on %s; update it there, or remove the node",
			step.ErrInvalid, strings.Join(old, ", "))
	}
	chosen := addSpread(nil, able, sizeFor(len(able)))
	var list []string
	for _, c := range chosen {
		list = append(list, c.Name)
	}
	if slices.Sort(list); !dryRun {
		v.machine.Recover(v.env.Now, seatsOf(chosen))
		v.env.Warn("", "VotersRecovered", "an administrator has made %s the voters", strings.Join(list, ", "))
	}
	return list, nil
}

// Resign has this node's vote given to another member, or with false no longer. It reports whether that is done, or cannot be.
func (v *Votes) Resign(on bool) (done bool) {
	if v.resigns != on {
		v.resigns, v.due = on, true
		v.env.Journal.Note(step.ReportChanged)
	}
	votes := slices.ContainsFunc(v.view.Voters, func(one Voter) bool { return one.Name == v.env.Node && !one.Lost })
	return !on || !votes || !v.view.InReach || len(v.able()) == 0
}
