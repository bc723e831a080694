// Package replicated decides which node is the primary of each replicated volume, and where its copies are.
//
// A primary holds a note in its own database. As long as it has pinned no copy, nobody else can become the primary, so it needs
// nobody's consent, also for a new term after a reboot. That is how a volume works on one or two nodes. With three voters it
// pins the copies that are current and lists them in a register, from which they may promote themselves:
//
//	P2  The primary stops waiting for a copy only once its removal from the register is chosen.
//	P3  It waits for a copy before it proposes to add it.
//	P4  Only a copy in the register may promote itself, to the next term. That empties the list.
//	P6  A change is refused if the register has a later term, and always writes, so that no earlier proposal can be chosen after it.
//
// P1 and P5 are in node/disk/mirror, and P7 in waiver.go. No rule depends on a clock. A forced promotion breaks none of them: it renames an image,
// which makes it the first of another volume, and leaves all other images as they are.
package replicated

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core/internal/agreement/votes"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/plan"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/run"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
	"holon/node/core/internal/workload"
	"holon/node/core/replica"
	"holon/node/disk"
)

// Keeper has the replicated volumes of this node.
type Keeper struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog
	votes    *votes.Votes
	storage  *storage.Storage
	plan     *plan.Planner
	run      *run.Runner
	changes  step.Cursor

	engine   disk.Report
	reported bool
	claims   []*state.Claim // see bound
	volumes  map[string]*volume
	serial   uint64 // of the last order or attempt
	plans    uint64 // counts the changes after which the scheduler may answer otherwise

	stale  bool // claims is
	due    bool
	dueAt  step.Instant
	untold bool // the orders have changed since Take
	disks  state.Disks
	strays []Stray
}

// volume is one that this node has an image of, or is to have.
type volume struct {
	name string
	note note
	// waived is the term from which this node will not take over; 0: none.
	waived uint64
	order  disk.Order
	state  disk.State
	// These are what the last look has found; see state.Image.
	primary     bool
	asksWaivers bool
	waits       string
	cramped     string // why it does not grow

	asking   bool // the voters
	retryAt  step.Instant
	lead     lead
	watch    watch
	mending  mending
	sickness sickness
	survey   survey
}

// New reads the notes. seed is another one at every start.
func New(c *workload.Cluster, st *storage.Storage, pl *plan.Planner, rn *run.Runner, seed uint64, load replica.Load) (*Keeper, error) {
	k := &Keeper{
		env: c.Env, roster: c.Roster, statuses: c.Statuses, catalog: c.Catalog, votes: c.Votes, storage: st, plan: pl, run: rn,
		volumes: map[string]*volume{}, serial: seed, stale: true,
	}
	return k, cmp.Or(k.load(load), k.loadWaivers(load))
}

func (k *Keeper) volume(name string) *volume {
	if k.volumes[name] == nil {
		k.volumes[name] = &volume{name: name}
	}
	return k.volumes[name]
}

// Reported takes what the engine says. Until it has, nothing is ordered, and pods are left as they are.
func (k *Keeper) Reported(r disk.Report) {
	k.engine, k.reported, k.due = r, true, true
	for name, v := range k.volumes {
		if v.state.Volume != "" && !slices.ContainsFunc(r.Volumes, func(s disk.State) bool { return s.Volume == name }) {
			v.state, v.order = disk.State{}, disk.Order{} // an order goes with its image, so a copy that was removed needs a new one
		}
	}
	for _, s := range r.Volumes {
		k.volume(s.Volume).state = s
	}
}

// Follow reads the journal.
func (k *Keeper) Follow() {
	const concerns = step.StatusHeard | step.ReachChanged | step.MemberChanged | step.VotersChanged | step.PodsListed | step.ReportChanged | step.ContextGrew | step.PlanMade
	for ch := range k.env.Journal.Read(&k.changes) {
		k.stale = k.stale || ch.Is(step.StorageChanged)
		k.plans += uint64(step.Count(ch.Is(step.PlanMade | step.StorageChanged)))
		k.due = k.due || k.stale || ch.Is(step.HostChanged) || len(k.volumes) > 0 && ch.Is(concerns)
	}
}

// Step looks at all volumes if anything has changed that concerns one.
func (k *Keeper) Step() {
	if k.Follow(); !k.reported || k.env.Passive {
		return
	}
	if k.due || k.dueAt != 0 && k.env.Now >= k.dueAt {
		k.review()
	}
	if k.dueAt != 0 {
		k.env.Wake(k.dueAt)
	}
}

// bound lists the claims that are bound to replicated volumes.
func (k *Keeper) bound() []*state.Claim {
	if k.Follow(); k.stale {
		k.claims, k.stale = k.replicated(), false
	}
	return k.claims
}

func (k *Keeper) replicated() (claims []*state.Claim) {
	for key := range k.storage.Claims() {
		if claim := k.storage.Locate(key).Claim; claim.Replicated() {
			claims = append(claims, claim)
		}
	}
	slices.SortFunc(claims, func(a, b *state.Claim) int { return cmp.Compare(a.Key, b.Key) })
	return claims
}

func (k *Keeper) review() {
	for _, claim := range k.bound() {
		if slices.Contains(claim.Custody.Nodes(), k.env.Node) {
			k.volume(claim.Volume)
		}
	}
	k.due, k.dueAt = false, 0
	images := map[string]storage.Image{}
	var cutOff []*state.Claim
	for _, name := range step.SortedKeys(k.volumes) {
		v := k.volumes[name]
		k.look(v)
		if claim := k.storage.ClaimOf(name); claim != nil && claim.Volume == name {
			k.remember(v, claim)
			if v.lead.hold.frozen {
				cutOff = append(cutOff, claim)
			}
		}
		mounted := v.state.Mount == disk.Mounted && (v.order.Mount || v.order.Volume == "")
		images[name] = storage.Image{Usable: v.state.Usable(), Mounted: mounted, Waits: v.waits, Renamed: v.watch.forced}
		if v.state.Volume == "" && v.note.isZero() && v.waived == 0 && v.order.Role == disk.Idle && !v.asking && !v.watch.forced {
			delete(k.volumes, name)
		}
	}
	k.storage.SetImages(images)
	k.run.Suspend(cutOff)
	if disks := k.describe(); !reflect.DeepEqual(disks, k.disks) {
		k.disks = disks
		k.env.Journal.Note(step.ReportChanged)
	}
	k.votes.Collect()
}

// look does what is due for one volume.
func (k *Keeper) look(v *volume) {
	claim := k.storage.ClaimOf(v.name)
	switch v.primary, v.asksWaivers, v.waits, v.cramped = false, false, "", ""; {
	case claim == nil && !k.storage.Deleted(v.name):
		k.awaitClaim(v)
	case claim == nil || claim.Volume != v.name:
		v.watch = watch{}
		k.retire(v)
	case v.watch.forced:
		k.force(v, claim)
	case k.leads(v, claim):
		k.lead(v, claim)
	default:
		v.lead = lead{}
		if k.follow(v, claim); k.leftBehind(v, claim) {
			v.waits = k.movedWords()
		}
	}
}

// order says what a volume is to be.
func (k *Keeper) order(v *volume, o disk.Order) {
	o.Volume, o.Serial, o.Seat, o.Revive = v.name, v.order.Serial, k.database(), k.revival(v)
	if !reflect.DeepEqual(o, v.order) {
		k.serial++
		o.Serial = k.serial
		v.order, k.untold = o, true
	}
}

// obeyed reports whether the engine's state is under the last order.
func (v *volume) obeyed() bool { return v.state.Serial == v.order.Serial }

// policy returns a claim's replica policy. If the claim sets no failover delay, the cluster's default is used.
func (k *Keeper) policy(claim *state.Claim) valid.ReplicaPolicy {
	p := claim.Policy()
	_, named := claim.Annotations()[valid.StandInDelayAnnotation]
	if !named && !k.roster.Sparing() && k.catalog.Follows(defaults.QuickFailover) {
		p.Delay = valid.QuickFailoverDelay
	}
	return p
}

func (k *Keeper) database() string { return k.env.Records.ID().String() }

func (k *Keeper) seat(v *volume) string { return disk.Seat(k.database(), v.state.ID) }

func (k *Keeper) peers(nodes []string) (peers []disk.Peer) {
	for _, node := range nodes {
		p := disk.Peer{Node: node}
		if s := k.statuses.Of(node); s != nil {
			p.Address, p.Key = s.Disks.Address, s.Disks.Key
		}
		peers = append(peers, p)
	}
	return peers
}

// Take returns all orders if one has changed since the last call, and else nil.
func (k *Keeper) Take() []disk.Order {
	if !k.untold {
		return nil
	}
	orders := []disk.Order{}
	for _, name := range step.SortedKeys(k.volumes) {
		if o := k.volumes[name].order; o.Volume != "" {
			orders = append(orders, o)
		}
	}
	k.untold = false
	return orders
}

// reached reports whether an instant has come, and else asks for a look then.
func (k *Keeper) reached(at step.Instant) bool {
	if k.env.Now < at {
		k.dueAt = step.Sooner(k.dueAt, at)
	}
	return k.env.Now >= at
}

// lookAgain is for what happens outside of Step.
func (k *Keeper) lookAgain() {
	k.due = true
	k.env.Wake(k.env.Now)
}

// pollEvery is for what no entry of the journal announces.
const pollEvery = 250 * time.Millisecond

// informed reports whether this node has heard what happened while it was down, as far as anybody can tell it.
func (k *Keeper) informed() bool {
	is := k.roster.Settled() && k.run.Observed() && (k.env.Records.Met() || len(k.roster.LiveNodes()) == 1)
	return is || k.reached(k.env.Now+pollEvery)
}

// Mounted counts the volumes that are not unmounted yet.
func (k *Keeper) Mounted() (n int) {
	for _, v := range k.volumes {
		n += step.Count(v.state.Mount != disk.Unmounted)
	}
	return n
}

// Audit compares the claims with those of the storage, and the orders with the notes.
func (k *Keeper) Audit(say step.Say) {
	if !k.stale && !slices.Equal(k.claims, k.replicated()) {
		say("the claims with replicated volumes are not those of the storage")
	}
	for name, v := range k.volumes {
		if v.order.Role == disk.Primary && v.note.Term == 0 && !k.due {
			say("%s is ordered to be the primary without a note", name)
		}
	}
}

func without(nodes []string, node string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == node })
}
