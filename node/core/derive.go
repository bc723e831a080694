package core

import (
	"cmp"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/rollout"
)

// derived makes API objects of the view and remembers which exist, so that those
// that cease to are taken back.
type derived struct {
	workloads map[crdt.UID]bool
	objects   map[crdt.UID]map[state.Key]bool // what each workload shows; false: another does, of that name
	nodes     map[string]madeNode             // that are shown
	standings map[string]standing             // of nodes, as the sheets know them
	view      *View                           // published last
	// specs keeps what is dear to make and rarely changes, by workload and revision.
	specs map[crdt.UID]map[string]madeSpec
	// made says of what each object was made that is shown now: what would look
	// the same is not shown again. Pods are in pods, Nodes in nodes, the rest in made.
	made map[state.Key]any
	pods map[state.Key]madePod
	// lastRuns are the runs that last bore the names of StatefulSets' pods that are gone.
	lastRuns map[state.Key]state.RunID
	// progress is that of Deployments.
	progress map[crdt.UID]rollout.Progress
	// dismissed are runs that a user does not want to see end.
	dismissed map[state.RunID]bool
	volumes   map[state.Key]state.Key // the PersistentVolume that is shown of each claim
}

// shownAs reports whether an object other than a pod is already shown as made of now, and remembers that it will be.
func (d *derived) shownAs(key state.Key, now any) bool {
	if before, ok := d.made[key]; ok && before == now {
		return true
	}
	d.made[key] = now
	return false
}

// lastRunsMax bounds lastRuns. An entry is needed only until late reports are in.
const lastRunsMax = 4096

// takeBack says that an object is no more.
func (c *Core) takeBack(key state.Key) {
	if face := c.derived.pods[key].face; face.Workload != nil && face.Workload.Set() {
		if len(c.derived.lastRuns) >= lastRunsMax {
			clear(c.derived.lastRuns)
		}
		c.derived.lastRuns[key] = face.Run
	}
	delete(c.derived.made, key)
	delete(c.derived.pods, key)
	c.out.Derived = append(c.out.Derived, Derived{Key: key})
}

func newDerived() derived {
	return derived{
		workloads: map[crdt.UID]bool{}, objects: map[crdt.UID]map[state.Key]bool{}, nodes: map[string]madeNode{},
		specs: map[crdt.UID]map[string]madeSpec{}, made: map[state.Key]any{}, pods: map[state.Key]madePod{},
		lastRuns: map[state.Key]state.RunID{}, progress: map[crdt.UID]rollout.Progress{}, dismissed: map[state.RunID]bool{},
		volumes: map[state.Key]state.Key{}, standings: map[string]standing{},
	}
}

// derive publishes the faces of what has changed since the last time.
func (c *Core) derive() {
	d := &c.derived
	if !c.todo.has(toShow) && len(c.index.keys) == 0 {
		return
	}
	due := d.workloads
	if c.todo.has(toShowAll) {
		for uid := range c.index.workloads {
			due[uid] = true
		}
		for uid := range c.index.crons {
			due[uid] = true
		}
		for uid := range d.objects {
			due[uid] = true
		}
	}
	c.outdateSheets()
	for _, uid := range sortedUIDs(due) {
		c.deriveWorkload(uid)
	}
	c.deriveBudgets(due)
	c.deriveServices()
	c.deriveNamespaces()
	c.deriveClaims()
	c.deriveSnapshots()
	c.deriveAutoscalers()
	nodes, news := c.dueNodes(), c.todo.has(toShowAll)
	for _, name := range nodes {
		news = c.deriveNode(name) || news
	}
	if news || c.index.services.api.Name == "" || c.index.keys[apiNamespace] {
		c.serveAPI()
	}
	c.publishView(nodes)
	c.todo.take(toShow | toShowAll)
	d.workloads, c.index.keys = map[crdt.UID]bool{}, map[state.Key]bool{}
}

// publishView says what this node believes. Unless a member may have changed, only the statuses of some nodes are new.
func (c *Core) publishView(nodes []string) {
	d := &c.derived
	if d.view == nil || c.todo.has(toShowAll|toPlan) {
		d.view = c.view()
	} else {
		next := *d.view
		if b := c.sched.booking.view; b != nil {
			next.Majority, next.CountedThere = b.Majority, c.countedThere()
		}
		if len(nodes) > 0 {
			next.Members = slices.Clone(next.Members)
		}
		for _, name := range nodes {
			if at, ok := slices.BinarySearchFunc(next.Members, name, func(m MemberView, name string) int { return cmp.Compare(m.Name, name) }); ok {
				next.Members[at].Status = c.statusOf(name)
			}
		}
		c.summarize(&next)
		d.view = &next
	}
	c.out.View = d.view
}

func (c *Core) publish(key state.Key, value map[string]any, token uint64) {
	c.out.Derived = append(c.out.Derived, Derived{Key: key, Value: value, Token: token})
}

// deriveWorkload shows a workload and all that follows from it, and takes back what no longer does.
func (c *Core) deriveWorkload(uid crdt.UID) {
	w := c.index.workloads[uid]
	if sh := c.index.sheets[uid]; sh != nil {
		c.updateSheet(w, sh)
		return
	}
	c.forgetSpecs(uid)
	shown := map[state.Key]bool{}
	switch j := c.index.crons[uid]; {
	case j != nil:
		c.deriveCron(j, shown)
	case w == nil:
		c.serve(uid, nil, nil)
		c.deriveLeftovers(uid, shown)
	case w.OneName() || w.Job != nil:
		c.deriveWhole(w, shown)
	default:
		c.beginSheet(w, shown)
	}
	for _, key := range sortedKeys(c.derived.objects[uid]) {
		if !shown[key] {
			c.withdraw(uid, key)
		}
	}
	c.derived.objects[uid] = shown
	if len(shown) == 0 {
		delete(c.derived.objects, uid)
		delete(c.derived.progress, uid)
	}
}

// deriveWhole shows a workload that has no sheet: a bare Pod has one slot, and the pods of a StatefulSet or Job depend on each other.
func (c *Core) deriveWhole(w *state.Workload, shown map[state.Key]bool) {
	pods := c.podFaces(w, c.shownRuns(w.UID))
	for i := range pods {
		c.derivePod(w, &pods[i], shown)
	}
	c.serve(w.UID, w, pods)
	switch {
	case w.Job != nil:
		c.deriveJob(w, shown)
	case w.Set():
		c.deriveSet(w, shown)
	}
	c.explain(w, c.explainSlots(w))
}

// withdraw takes back an object that a workload no longer has, unless another one shows an object of that name.
func (c *Core) withdraw(uid crdt.UID, key state.Key) {
	if heir, ok := c.index.byKey[key]; c.derived.objects[uid][key] && (!ok || heir == uid) {
		c.takeBack(key)
	}
	delete(c.derived.objects[uid], key)
}
