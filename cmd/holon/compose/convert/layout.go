package convert

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1/onhost"
)

// Data describes what a plan does with the project's data: which paths it has, what has to be copied, and which claims can go.
type Data struct {
	// Questions are what should be asked of each node before the plan is made again, with the answers as Options.Surveys.
	Questions map[string]onhost.SurveyRequest
	Paths     []Path
	Unmatched []string // the paths of Options.Paths that no service mounts

	// Volume is the claim of the project's volume if that is new, and Contents are what it has once the plan is carried out.
	Volume   *unstructured.Unstructured
	Contents []Content
	Moves    []Move
	// Empty names the volumes that start without data, and Kept those that have some of their own, although Docker has too.
	Empty, Kept []string
	// Users are the workloads that have data which is to move. Unheld says that one of them has no claim for it.
	Users  Live
	Unheld bool
	// Shown are the paths of all stores. Those of Arriving are among them, and must wait until their data has moved.
	Shown, Arriving []state.ShownPath
	// Spent are the claims that have served their purpose once the plan is carried out.
	Spent Live
	// Stale are the claims whose data does not count. The plan is made as if they were gone, so they must go first.
	Stale Live

	// Holds are the lines that keep services on their machine under --replicated, and Held all services that they keep.
	Holds []Note
	Held  []string
}

// Path is a bind mount, for users.
type Path struct {
	Name     string // as the file has it
	Node     string
	Path     string // on that node
	Kind     string // AsData, AsLibrary or AsShared; else it has no claim
	Why      string
	Claim    string
	New      bool // this plan is the first to have it
	Missing  bool
	Gathered bool // it is in the project's volume
	// Mode is set if the claim exists, and has to get this backup mode; AsData stands for none in particular.
	Mode string
	onhost.Size
}

// layout is the state of binds.go, stores.go, gather.go and holds.go during a conversion.
type layout struct {
	stores       []*store
	contents     []Content
	binds        []*bind
	uses         map[[2]string]use // by service and target
	destinations map[*bind]*store
	renewed      map[string]bool   // the volumes that this plan has given a directory
	held         map[string]bool   // by service
	policy       map[string]string // for the backups of the project's volume
	moves        []Move
	questions    map[string]onhost.SurveyRequest
	data         Data
}

// layOut decides about all data before the first service is converted, because services share it.
func (c *converter) layOut() {
	c.layout = layout{
		contents: c.Cluster.Live.Contents(), uses: map[[2]string]use{}, destinations: map[*bind]*store{}, renewed: map[string]bool{},
		held: map[string]bool{}, policy: map[string]string{}, questions: map[string]onhost.SurveyRequest{},
	}
	c.readStores()
	c.sortBinds()
	c.reviewPaths()
	c.findHolds()
}

// finishData completes a plan whose services are converted.
func (c *converter) finishData(plan *Plan, stale Live) {
	d := &c.data
	d.Questions, d.Held, d.Stale = c.questions, sortedKeys(c.held), stale
	d.Moves = slices.DeleteFunc(c.moves, func(m Move) bool { return !slices.ContainsFunc(m.users, c.selects) })
	var workloads Live // as they will be
	for i := range plan.Services {
		workloads = append(workloads, plan.Services[i].Workload)
	}
	others := c.Cluster.Live.Workloads().Without(workloads)
	if c.Cluster.RemovesOrphans {
		others = others.Without(others.Orphans(c.project))
	}
	volume := c.projectVolume()
	if volume == nil && slices.ContainsFunc(workloads, func(o *unstructured.Unstructured) bool { return mountsClaim(templateOf(o), c.projectClaim()) }) {
		d.Volume = c.projectVolumeClaim(d.Moves)
		volume = d.Volume
	}
	if volume != nil {
		d.Contents = contentsWith(c.Cluster.Live.Contents(), workloads)
	}
	c.reviewMoves(others)
	c.findSpent(slices.Concat(others, workloads))
	c.listPaths()
	plan.Data = *d
}

// reviewMoves refuses the moves that one transfer cannot make, or that would leave a container behind on the old data.
func (c *converter) reviewMoves(others Live) {
	for i := range c.data.Moves {
		m := &c.data.Moves[i]
		note := func(format string, args ...any) {
			c.note(Note{Path: []string{"services", m.users[0], "volumes"}, Text: fmt.Sprintf(format, args...), Fatal: true})
		}
		volume := c.Namespace + "/" + c.projectClaim()
		switch node := c.gatherNode(); {
		case c.Returns && m.Node != c.Node.Name:
			note("%s is on %s now; first run 'holon volume move %s/%s %s', or add --node %[2]s", m.Name, m.Node, c.Namespace, m.Leaves, c.Node.Name)
		case m.To.Claim == c.projectClaim() && m.Node != node && c.projectVolume() != nil:
			note("%s is on %s, and the project's volume on %s; first run 'holon volume move %s %[2]s'", m.Name, m.Node, node, volume)
		case m.To.Claim == c.projectClaim() && m.Node != node:
			note("%s is on %s, and the project on %s; first run 'holon volume move %s/%s %[3]s', or add --node %[2]s", m.Name, m.Node, node, c.Namespace, m.Leaves)
		}
		if left := c.Cluster.find("PersistentVolumeClaim", m.Leaves); left != nil && c.Cluster.Others.UserOf(left) != "" {
			note("%s is not of this project, and would stay on the old data of %s; delete it first", c.Cluster.Others.UserOf(left), m.Name)
		}
		for _, o := range c.Cluster.Live.Workloads() {
			template := templateOf(o)
			direct := m.From.Path != "" && slices.ContainsFunc(template.Spec.Volumes, func(v corev1.Volume) bool {
				return v.HostPath != nil && state.Within(v.HostPath.Path, path.Join(m.From.Path, m.File))
			})
			c.data.Unheld = c.data.Unheld || direct && !m.Docker
			if !direct && !mountsClaim(template, m.Leaves) {
				continue
			}
			c.data.Users = append(c.data.Users.Without(Live{o}), o)
			if Find(others, o) != nil {
				note("%s would stay on the old data of %s; run this for all services and profiles, or take it down first", o.GetLabels()[ServiceLabel], m.Name)
			}
		}
	}
}

// findSpent lists the claims that no workload will use, and that have nothing which is not elsewhere too.
func (c *converter) findSpent(workloads Live) {
	for _, claim := range slices.Concat(c.Cluster.Live, c.Cluster.Others).Claims() {
		left := slices.ContainsFunc(c.data.Moves, func(m Move) bool { return m.Leaves == claim.GetName() })
		if claim == c.projectVolume() {
			left = c.Returns && !slices.ContainsFunc(c.data.Contents, func(content Content) bool { return !content.Released })
		}
		if at := slices.IndexFunc(c.stores, func(st *store) bool { return st.claim == claim }); at >= 0 && !c.stores[at].inVolume() {
			left = left || !c.mayNeed(c.stores[at])
		}
		if left && workloads.UserOf(claim) == "" {
			c.data.Spent = append(c.data.Spent, claim)
		}
	}
}

// mayNeed reports whether a service of the file, in any profile, would mount a store that lies at its path.
func (c *converter) mayNeed(st *store) bool {
	if !c.Defaults.Has(defaults.ClaimBindMounts) || slices.ContainsFunc(c.binds, func(b *bind) bool { return b.store == st }) {
		return true
	}
	for name := range c.project.DisabledServices {
		if slices.ContainsFunc(c.writtenMounts(name), func(m mount) bool { return st.below(c.bindSource(&m), c.bindSource(&m)) != "" }) {
			return true
		}
	}
	return false
}

func (c *converter) listPaths() {
	d := &c.data
	show := func(st *store) state.ShownPath {
		return state.ShownPath{Path: st.Path, Claim: st.name, SubPath: st.subPath(""), Node: st.Node}
	}
	for _, content := range d.Contents {
		if shown := show(&store{Content: content, name: c.projectClaim()}); content.Path != "" {
			if d.Shown = append(d.Shown, shown); !slices.ContainsFunc(c.stores, func(st *store) bool { return st.Dir == content.Dir }) {
				d.Arriving = append(d.Arriving, shown)
			}
		}
	}
	for _, st := range c.stores {
		if !st.gathered && Find(d.Spent, st.claim) == nil {
			d.Shown = append(d.Shown, show(st))
		}
	}
	for _, b := range c.binds {
		if b.kind == asSystem || !slices.ContainsFunc(b.users, c.selects) {
			continue
		}
		p := Path{Name: c.short(b.written), Node: b.node, Path: b.written, Kind: b.kind, Why: b.why, Size: b.info.Size}
		if st := c.destinations[b]; st != nil {
			p.Claim, p.New, p.Gathered = st.name, st != b.store || st.claim == nil, st.gathered
			p.Missing = b.info.Kind == onhost.PathMissing && !b.store.inVolume()
			if st.claim == nil && !st.gathered {
				d.Shown = append(d.Shown, show(st))
			} else if !st.gathered && (b.kind == AsLibrary) != (valid.BackupPolicyOf(st.claim.GetAnnotations()).Mode == valid.BackupNone) {
				p.Mode = b.kind
			}
		}
		d.Paths = append(d.Paths, p)
	}
	slices.SortFunc(d.Paths, func(a, b Path) int { return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Node, b.Node)) })
	d.Paths = slices.Compact(d.Paths)
	slices.SortFunc(d.Shown, func(a, b state.ShownPath) int { return strings.Compare(a.Path, b.Path) })
}

// hasData reports whether the project has anything that lies on its node.
func (c *converter) hasData() bool {
	return c.Defaults.Has(defaults.ClaimBindMounts) && slices.ContainsFunc(c.binds, func(b *bind) bool { return b.store != nil })
}
