package testnet

import (
	"math/rand/v2"
	"time"

	"holon/crdt"
	"holon/crdt/state"
)

// part is what each member of the cast has: its world, and a random stream of its own, so that a change in one disturbs the
// others less.
type part struct {
	w   *World
	rng *rand.Rand
	// played: the history has this part's feature. Rules hold whether it has or not; this is for what a feature adds to others.
	played bool
}

// storms reports whether the part may make trouble: its feature is played, and it is not calm yet.
func (p *part) storms() bool { return p.played && p.w.stormy }

func (p *part) anyNode() *Node { return p.w.nodes[p.rng.IntN(len(p.w.nodes))] }

// cast are the clients, the shells and the rules of a world, by what they are about.
type cast struct {
	auditor  *auditor
	verdict  *verdict
	members  *members
	sides    sides
	clocks   *clocks
	returns  *returns
	updates  *updates
	receipts *receipts

	basics    *basics
	templates *templates
	policies  *policies
	standbys  *standbys
	sets      *sets
	jobs      *jobs
	crons     *crons
	probes    *probes
	inits     *inits
	pressure  *pressure
	scaling   *scaling
	handovers *handovers
	lives     *lives
	operators *operators
	snapshots *snapshots

	addresses  *hostAddresses
	services   *services
	clusterIPs *clusterIPs
	subnets    *subnets
	balancers  *balancers
	lan        *lan // nil without Config.LAN

	electorate *electorate
	agreement  *agreement
	guards     *guards // nil without Config.Votes
	rivals     *rivals // likewise

	volumes    *volumes
	deletions  *deletions
	written    *written
	cargo      *cargo
	trash      *trash
	restores   *restores
	archive    *archive
	replicated *replicated
	ties       *ties
	sickness   *sickness
	engines    *engines // nil without Config.Disks
}

func newCast(w *World, as func(name string) part) cast {
	c := cast{
		auditor:  &auditor{part: as("auditor"), bare: map[crdt.UID]bool{}, homes: map[state.SlotID]map[string]bool{}},
		verdict:  &verdict{as("verdict")},
		members:  &members{as("members")},
		sides:    sides{w: w},
		clocks:   &clocks{part: as("clocks")},
		returns:  &returns{part: as("returns"), doubled: map[*Node]time.Duration{}},
		updates:  &updates{as("updates")},
		receipts: &receipts{w: w},

		basics:    &basics{part: as("basics")},
		templates: &templates{as("templates")},
		policies:  &policies{as("policies")},
		standbys:  &standbys{as("standbys")},
		sets:      newSets(as("sets")),
		jobs:      &jobs{as("jobs"), map[state.RunID]crdt.UID{}},
		crons:     &crons{part: as("crons"), early: map[state.Key]bool{}, timed: map[crdt.Dot]timed{}},
		probes:    &probes{part: as("probes"), ails: map[ailment]bool{}},
		inits:     newInits(as("inits")),
		pressure:  &pressure{part: as("pressure")},
		scaling:   newScaling(as("scaling")),
		handovers: &handovers{as("handovers")},
		lives:     &lives{part: as("lives"), dead: map[string]bool{}, losers: map[crdt.UID]bool{}},
		operators: newOperators(as("operators")),
		snapshots: &snapshots{part: as("snapshots"), full: map[*Node]bool{}, copying: map[*Node]bool{}},

		addresses:  &hostAddresses{as("addresses")},
		services:   &services{as("services")},
		clusterIPs: newClusterIPs(as("clusterIPs")),
		subnets:    &subnets{as("subnets")},
		balancers:  &balancers{as("balancers")},

		electorate: &electorate{as("electorate")},
		agreement:  &agreement{as("agreement")},

		volumes:    &volumes{part: as("volumes"), away: map[awayRun]time.Duration{}, unwanted: map[string]bool{}},
		deletions:  newDeletions(as("deletions")),
		written:    &written{as("written")},
		cargo:      newCargo(as("cargo")),
		trash:      newTrash(as("trash")),
		restores:   newRestores(as("restores")),
		archive:    newArchive(as("archive")),
		replicated: &replicated{part: as("replicated")},
		ties:       &ties{part: as("ties")},
		sickness:   &sickness{part: as("sickness")},
	}
	if w.cfg.LAN {
		c.lan = newLAN(as("lan"))
	}
	if w.cfg.Votes {
		c.guards, c.rivals = newGuards(as("guards")), newRivals(as("rivals"))
	}
	if w.cfg.Disks {
		c.engines = newEngines(as("engines"))
	}
	return c
}
