package core

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/clock"
	"holon/node/core/pod"
	"holon/node/core/podspec"
	"holon/node/network"
	"holon/runtime"
)

const (
	orderRetryMax = pod.RetryMax
	configError   = pod.ConfigError
	graceDefault  = 30 * time.Second
	// A run that waits for its image is ordered again after a while, which doubles, and
	// at once when the image has Arrived. It holds up nothing else meanwhile.
	pullingFirst = 500 * time.Millisecond
	pullingMax   = 5 * time.Second
)

// startsMax bounds the starts under way at once, so that a storm of stand-ins
// does not stall a small node. Stops do not count: each may take its whole grace
// period, and what is to start must not wait for them. A node that came back from
// a power cut waited so, with its own pods, for stand-ins that it had begun again.
const startsMax = 8

// runner makes the containers of this node follow the slots: it admits runs in
// the order of their age against the node's own room, orders what is missing,
// restarts what died and stops what has no slot any more.
//
//	wanted -> admitted -> ensure ordered -> running -> (exited -> restart)* -> stopping -> gone
//	       -> refused (typed reason; the workload's scheduler looks elsewhere)
//
// A node may have a thousand runs, and each of them changes a dozen times while it
// starts. So what one change costs does not depend on how many there are, but for
// the sums of admission: every set below names the runs that one stage has to look
// at, and AuditRuns says what must be in them between two Steps.
type runner struct {
	runs map[state.RunID]*run
	of   map[crdt.UID]map[state.RunID]*run // the same, by workload; orphans under none
	seen map[state.RunID]runtime.Status
	// strangers are seen and have no run.
	strangers map[state.RunID]bool
	outside   map[state.RunID]bool // runs that are not admitted
	unsure    map[crdt.UID]bool    // workloads whose wanted runs may have changed
	stirred   map[state.RunID]bool // runs for which there may be something to order
	blocked   map[state.RunID]bool // those of them that wait until fewer starts are under way
	held      map[crdt.UID]bool    // sets that wait until other nodes let go of their slots
	pausing   map[state.RunID]bool // all that wait for a time, and some that did
	lastSeen  Instant              // when the runtime was observed last; 0: never since boot
	draining  bool                 // this node goes down: slots shall move away, nothing starts
	stopping  bool                 // everything here stops, wanted or not
	shutdown  shutdownPhase        // of the machine
	sweepAt   Instant              // when strangers are looked at again
	next      Instant              // when the next pause ends; 0: nothing pauses. Known unless toRun is due
	starting  int                  // Ensure and Restart orders under way
	probing   map[state.RunID]bool // runs with a container to be probed
	probes    int                  // attempts under way
	probeAt   Instant              // when the next attempt is due; 0: none is
	kept      kept
	moves     moves
}

// run is one run that this node executes, or shall, or still does.
type run struct {
	id       state.RunID
	slot     state.Slot
	workload *state.Workload // as it was when the run was last wanted
	revision string
	template *corev1.PodTemplateSpec
	given    struct{ from, made *corev1.PodTemplateSpec } // see madeFrom

	needs  needs
	claims map[string]string // as it was ordered, see runtime.Status.Claims

	wanted   bool
	ours     bool // its slot belongs here; else it is wanted until its successor elsewhere is ready
	evicted  bool // is ended before its time, as this node lacks what it uses
	kept     bool // has ended for good, and stays for its log: a Job's
	admitted bool
	refused  string
	message  string

	busy    bool            // an order is under way
	ensured Instant         // when Ensure was ordered last
	asked   []bool          // which of its containers were to begin by that
	due     map[string]bool // those that have not been seen to begin since
	patient Instant         // until then they may take to start; 0: nobody waits for that
	retryAt Instant
	failed  int           // orders failed in a row
	pulling time.Duration // the wait for its image before this one; 0: it has not waited
	arrived bool          // while an order is under way, which may not have seen it
	reason  string
	memory  pod.Memory
	stopped bool    // a stop was ordered
	created string  // RFC 3339, display only
	stale   bool    // its files may not be what its ConfigMaps and Secrets say
	renewAt Instant // when its tokens are to be made anew; 0: it has none, or they are due
	back    Instant // since when the slot's home has been ready again; 0: it is not
}

func newRunner() runner {
	return runner{
		runs: map[state.RunID]*run{}, of: map[crdt.UID]map[state.RunID]*run{}, seen: map[state.RunID]runtime.Status{},
		strangers: map[state.RunID]bool{}, outside: map[state.RunID]bool{}, unsure: map[crdt.UID]bool{}, stirred: map[state.RunID]bool{},
		blocked: map[state.RunID]bool{}, pausing: map[state.RunID]bool{}, probing: map[state.RunID]bool{}, held: map[crdt.UID]bool{},
		moves: moves{}, kept: kept{removing: map[string]bool{}, failed: map[string]bool{}},
	}
}

// pod is the pod of a run as it is now.
func (n *runner) pod(r *run) pod.Pod {
	return pod.Pod{Template: r.template, Seen: n.seen[r.id].Containers, Memory: &r.memory}
}

// put adds a run, or gives one that is here its slot.
func (n *runner) put(r *run, s state.Slot) {
	if n.runs[r.id] == nil {
		n.runs[r.id], n.outside[r.id] = r, true
		delete(n.strangers, r.id)
	} else {
		dropPart(n.of, r.slot.ID.Workload, r.id)
	}
	r.slot = s
	setPart(n.of, s.ID.Workload, r.id, r)
	n.stirred[r.id] = true
}

// has reports whether a run of a slot is here.
func (n *runner) has(slot state.SlotID) bool {
	for _, r := range n.of[slot.Workload] {
		if r.slot.ID == slot {
			return true
		}
	}
	return false
}

func (n *runner) drop(r *run) {
	delete(n.runs, r.id)
	dropPart(n.of, r.slot.ID.Workload, r.id)
	for _, set := range []map[state.RunID]bool{n.outside, n.stirred, n.blocked, n.pausing, n.probing} {
		delete(set, r.id)
	}
	if _, here := n.seen[r.id]; here {
		n.strangers[r.id] = true
	}
}

// observed takes what the runtime sees. It is the whole truth about containers:
// what is not in it does not run.
func (c *Core) observed(ev Observed) {
	n, before, pods := &c.runner, c.runner.seen, ev.Pods
	c.listed(ev.Volumes)
	n.seen, n.strangers = make(map[state.RunID]runtime.Status, len(pods)), map[state.RunID]bool{}
	for i := range pods {
		id := state.RunID(pods[i].ID)
		n.seen[id] = pods[i]
		r := n.runs[id]
		if r == nil {
			n.strangers[id] = true
			if slot, err := state.ParseSlotID(pods[i].Slot); err == nil {
				n.unsure[slot.Workload] = true // it may be one that is kept
			}
			continue
		}
		r.created = pods[i].CreatedAt
		c.tellBegun(r, pods[i].Containers)
		was, ok := before[id]
		if !ok && pods[i].Claims != nil {
			n.unsureOf(&pods[i])
		}
		if !ok || !slices.Equal(was.Containers, pods[i].Containers) {
			n.stirred[id] = true
		}
	}
	for id := range before {
		if _, here := n.seen[id]; !here && n.runs[id] != nil {
			n.stirred[id], n.unsure[n.runs[id].slot.ID.Workload] = true, true // it may have to start elsewhere now
		}
		if pod := before[id]; n.seen[id].ID == "" && pod.Claims != nil {
			n.unsureOf(&pod)
		}
	}
	c.unsettleHeld() // one of theirs may have begun here in a former life
	n.lastSeen = c.now
	c.changed(podsHere)
	if n.draining {
		c.changed(lastPodsHere)
	}
}

// unsureOf has the slot of a pod with claims judged again that has come or gone: its data may not
// count any more, and as long as it was here its successor was not wanted.
func (n *runner) unsureOf(pod *runtime.Status) {
	if slot, err := state.ParseSlotID(pod.Slot); err == nil {
		n.unsure[slot.Workload] = true
	}
}

// ordered takes the outcome of an order.
func (c *Core) ordered(ev Ordered) {
	n := &c.runner
	if ev.Order.Kind == Discard {
		c.discarded(ev)
		return
	}
	if !ev.Order.Kind.Ends() {
		n.starting = max(n.starting-1, 0)
		maps.Copy(n.stirred, n.blocked)
		n.blocked = map[state.RunID]bool{}
	}
	c.changed(podsHere)
	r := n.runs[state.RunID(ev.Order.Run)]
	if r == nil {
		return
	}
	arrived := r.arrived
	r.busy, r.arrived = false, false
	n.stirred[r.id], n.unsure[r.slot.ID.Workload] = true, true
	if ev.Order.Kind == Update {
		if ev.Err != nil {
			c.filesFailed(r, ev.Err)
		}
		return
	}
	if ev.Err == nil {
		r.failed, r.pulling, r.reason, r.message, r.retryAt = 0, 0, "", "", 0
		if ev.Order.Kind == Stop {
			c.podEnded(r)
			if pod := n.seen[r.id]; pod.Claims != nil {
				n.unsureOf(&pod)
			}
			delete(n.seen, r.id)
			n.drop(r)
		}
		return
	}
	if ev.Err.Kind == runtime.Pulling { // no failure
		r.reason, r.message = string(ev.Err.Kind), ev.Err.Err.Error()
		if !arrived {
			r.pulling = min(max(2*r.pulling, pullingFirst), pullingMax)
			r.retryAt = c.now + r.pulling
		}
		return
	}
	r.pulling = 0
	r.failed++
	r.retryAt = c.now + pod.RetryAfter(ev.Err.Kind, r.failed)
	r.reason, r.message = string(ev.Err.Kind), ev.Err.Error()
	if kind := ev.Err.Kind; (ev.Order.Kind == Ensure || ev.Order.Kind == Provision) && elsewhere(kind, r) {
		r.refused, r.admitted, n.outside[r.id] = string(kind), false, true
	}
	if ev.Order.Kind == Stop {
		r.stopped = false
	}
	c.fact(true, r.about(), pod.FailureEvent(ev.Err.Kind, r.failed), "%s", r.message)
}

// tellBegun tells of the containers that have begun since they were ordered. What a former
// daemon has begun was told by that.
func (c *Core) tellBegun(r *run, containers []runtime.ContainerStatus) {
	if len(r.due) == 0 {
		return
	}
	for i := range containers {
		if s := &containers[i]; r.due[s.Name] && !s.StartedAt.IsZero() {
			delete(r.due, s.Name)
			c.fact(false, r.about(), "Started", "started container %s on %s", s.Name, c.cfg.Node)
		}
	}
}

// arrived ends the wait of a run for its image. An order under way may still say that
// it waits.
func (c *Core) arrived(id runtime.RunID) {
	n := &c.runner
	r := n.runs[state.RunID(id)]
	switch {
	case r == nil:
	case r.busy:
		r.arrived = true
	case r.pulling != 0:
		r.pulling, r.retryAt = 0, 0
		n.stirred[r.id] = true
		c.changed(aWait)
	}
}

func (r *run) about() state.Key {
	if r.workload == nil {
		return ""
	}
	return state.MakeKey(state.Pods, r.workload.Namespace, podName(r.workload, r.slot.ID, r.revision, r.id))
}

// podName is the name of the pod that shows a run.
func podName(w *state.Workload, slot state.SlotID, revision string, id state.RunID) string {
	switch {
	case w.Bare():
		return w.Name
	case w.Job != nil:
		return jobPodName(w, slot, id)
	case w.Set():
		return state.SetPodName(w.Name, slot.Index)
	case w.Daemon(), w.Plain():
		return state.PodName(w.Name, id)
	}
	return state.PodName(w.Name+"-"+revision, id)
}

// podUID is the UID of the Pod object that shows a run: the object's own for a
// bare pod.
func podUID(w *state.Workload, slot state.SlotID, run state.RunID) string {
	if w.Bare() {
		return w.ObjectUID.String()
	}
	return state.PodUID(slot, run).String()
}

// reconcile compares what shall run here with what does, and orders the
// difference. It comes back when a back-off, a retry or another pause ends.
func (c *Core) reconcile() {
	if c.cfg.Passive {
		return
	}
	n := &c.runner
	c.unsettleRuns(c.index.touched) // by what this plan has written
	if n.next != 0 && c.now >= n.next {
		c.endPauses()
	}
	if c.todo.take(toRun) {
		c.wantRuns()
		c.admit()
		stirred := n.stirred
		n.stirred = map[state.RunID]bool{}
		for _, id := range sortedKeys(stirred) {
			c.drive(n.runs[id])
		}
		c.sweepOrphans()
		c.sweepVolumes()
		c.bringBack()
		c.endPauses()
	}
	if n.next != 0 {
		c.wake(n.next)
	}
	if n.probeAt != 0 && c.now >= n.probeAt {
		c.probe()
	}
	if n.probeAt != 0 {
		c.wake(n.probeAt)
	}
}

// endPauses ends the pauses that are over, and finds when the next one will be.
func (c *Core) endPauses() {
	n := &c.runner
	n.next = 0
	pause := func(until *Instant) (over bool) {
		next := *until
		if next != 0 && next <= c.now {
			*until, next, over = 0, c.now, true
		}
		if n.next = sooner(n.next, next); over {
			c.changed(aWait)
		}
		return over
	}
	pause(&n.sweepAt)
	pause(&n.kept.retryAt)
	for id := range n.pausing {
		r := n.runs[id]
		over := pause(&r.retryAt)
		over = pause(&r.patient) || over
		if pause(&r.renewAt) {
			r.stale, over = true, true
		}
		for _, until := range r.memory.Pauses() {
			over = pause(until) || over
		}
		if over {
			n.stirred[id] = true
		}
		if !r.pauses() {
			delete(n.pausing, id)
		}
	}
}

func (r *run) pauses() bool {
	return r.retryAt != 0 || r.patient != 0 || r.renewAt != 0 ||
		slices.ContainsFunc(r.memory.Pauses(), func(until *Instant) bool { return *until != 0 })
}

func (c *Core) order(r *run, o Order) {
	o.Run = runtime.RunID(r.id)
	r.busy = true
	if !o.Kind.Ends() {
		c.runner.starting++
	}
	c.out.Run = append(c.out.Run, o)
}

// drive gives the next order for one run, if there is one.
func (c *Core) drive(r *run) {
	n := &c.runner
	_, here := n.seen[r.id]
	c.watchContainers(r)
	defer func() {
		if r.pauses() && n.runs[r.id] == r {
			n.pausing[r.id] = true
		}
	}()
	switch {
	case r.busy || r.retryAt > c.now:
	case r.kept:
		if !here {
			n.drop(r)
			c.changed(ownWord)
		} else {
			c.endLast(r) // what a Job's verdict does not wait for
		}
	case !r.wanted && !here && !r.stopped && !r.admitted:
		n.drop(r)
		c.changed(ownWord)
	case !r.wanted || r.evicted:
		r.stopped = true
		c.changed(ownWord)
		c.fact(false, r.about(), "Killing", "stopping slot %d of %s on %s", r.slot.ID.Index, r.workload.Key, c.cfg.Node)
		c.order(r, c.stopOf(r))
	case n.shutdown == halting:
		c.halt(r)
	case !r.admitted:
	case c.killCondemned(r):
	case n.pod(r).Over():
		if !c.endLast(r) {
			c.ended(r)
		}
	case here && (c.renumber(r) || c.makeAnew(r)):
	case n.starting >= startsMax:
		n.blocked[r.id] = true
	case !here || c.incomplete(r):
		c.ensure(r)
	case c.ended(r):
	case r.stale:
		c.updateFiles(r)
	default:
		c.restartExited(r)
	}
}

// ensureAgain is how long an ordered container may take to start before the pod
// is ordered again: a crash may have come between.
const ensureAgain = 2 * time.Second

// incomplete reports whether a container whose turn it is is missing or has never
// started although it was ordered a while ago.
func (c *Core) incomplete(r *run) bool {
	if r.patient = 0; len(c.runner.pod(r).Missing()) == 0 {
		return false
	}
	if due := r.ensured + ensureAgain; r.ensured != 0 && c.now < due && slices.Equal(r.asked, c.runner.pod(r).Begun()) {
		c.wake(due)
		r.patient = due
		return false
	}
	return true
}

// grace is how long a run may take to end.
func (r *run) grace() time.Duration {
	if r.evicted {
		return evictedGrace
	}
	return grace(r.template)
}

func grace(template *corev1.PodTemplateSpec) time.Duration {
	if s := template.Spec.TerminationGracePeriodSeconds; s != nil {
		return time.Duration(*s) * time.Second
	}
	return graceDefault
}

func (c *Core) ensure(r *run) {
	if c.awaitsSubnet() {
		r.retryAt = c.now + turnPause
		return
	}
	if until := c.unpaired(r); until > c.now {
		r.retryAt = until
		return
	}
	if volume := c.unmade(r); volume != "" {
		c.order(r, Order{Kind: Provision, Volume: volume})
		return
	}
	err := c.dataHere(r)
	if err == nil {
		err = c.bind(r)
	}
	o := Order{Kind: Ensure}
	if err == nil {
		err = c.specify(r, &o)
	}
	if err != nil {
		if r.message != err.Error() {
			c.fact(true, r.about(), configError, "%v", err)
		}
		r.reason, r.message, r.retryAt = configError, err.Error(), c.now+orderRetryMax
		c.changed(ownWord)
		return
	}
	p := c.runner.pod(r)
	r.ensured, r.asked, r.stale, r.claims = c.now, p.Begun(), false, runtime.ClaimsOf(o.Spec.Volumes)
	r.due = p.Missing()
	c.renewIn(r, c.tokenAge(r))
	c.order(r, o)
}

// restartExited starts a container that has exited and whose policy wants it back, once
// its back-off is over.
func (c *Core) restartExited(r *run) {
	seen, waits := c.runner.pod(r).NextRestart(c.now)
	if waits {
		c.changed(ownWord)
	}
	if seen == nil {
		return
	}
	o := Order{Kind: Restart, Container: seen.Name, Attempt: seen.Attempt + 1}
	err := c.dataHere(r)
	if err == nil {
		err = c.specify(r, &o)
	}
	if err != nil {
		r.reason, r.message, r.retryAt = configError, err.Error(), c.now+orderRetryMax
		return
	}
	c.fact(true, r.about(), "Restarting", "container %s exited with code %d; starting it again (attempt %d)", seen.Name, seen.ExitCode, seen.Attempt+1)
	c.order(r, o) // one at a time; the next outcome comes back here
}

// specify adds to an order what the runtime makes a pod from, as the records say now.
func (c *Core) specify(r *run, o *Order) (err error) {
	pod := c.podOf(r)
	if o.Spec, o.Sealed, err = pod.Spec(); err != nil {
		return err
	}
	credentials, absent := pod.PullSecrets()
	o.Sealed, o.NoPullSecret = append(o.Sealed, credentials...), absent
	return nil
}

func (c *Core) podOf(r *run) *podspec.Pod {
	return &podspec.Pod{
		Workload: r.workload, Template: c.madeFrom(r), Slot: r.slot.ID, Run: r.id, Created: r.created, Begun: c.runner.pod(r).Begun(),
		Name: podName(r.workload, r.slot.ID, r.revision, r.id), UID: podUID(r.workload, r.slot.ID, r.id),
		Node: podspec.Node{
			Name: c.cfg.Node, HostIP: c.host.HostIP, Allocatable: c.host.Allocatable, RootCA: c.cfg.RootCA, DNS: c.host.dns(), Network: c.podNetwork(),
			Resolver: c.host.Resolver,
		},
		Sources: sources{c, r},
	}
}

// sources answer what podspec asks about other objects for a run.
type sources struct {
	c *Core
	r *run
}

func (s sources) Record(key state.Key) *crdt.Record { return s.c.replica.Record(key) }

func (s sources) Volume(use *state.ClaimUse) (string, error) { return s.c.volumeOf(s.r, use) }

func (s sources) Marks() (labels, annotations map[string]any) {
	face := s.c.podFace(s.r.workload, s.r.slot.ID, s.c.cfg.Node, &state.RunStatus{Run: s.r.id, Revision: s.r.revision, Slot: s.r.slot.ID})
	return face.Marks(map[string]any{})
}

func (s sources) Services(namespace string) []network.Service { return s.c.servicesHere(namespace) }

func (s sources) API() network.Service { return s.c.apiHere() }

func (s sources) Timed() bool { return s.c.timed() }

// timed reports whether the time is known by which tokens end.
func (c *Core) timed() bool {
	t, ok := c.ClusterTime(c.now)
	return ok && t.UnixMilli() >= clock.First
}
