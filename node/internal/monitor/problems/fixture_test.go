package problems

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

var noon = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

func stamp(ago time.Duration) string { return noon.Add(-ago).Format(time.RFC3339) }

// cluster is what n1 knows of three healthy nodes, until a test breaks something.
type cluster struct {
	t testing.TB
	Input
	store  *cache.Cache
	slots  map[state.Key][]core.SlotExplanation
	finder Finder
	due    time.Time
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{t: t, store: cache.New(1, 1, func(uint64) error { return nil }), slots: map[state.Key][]core.SlotExplanation{}}
	c.Input = Input{
		Now: noon, Node: "n1", Healths: &Healths{}, View: &core.View{Majority: true, Counted: 3, CountedThere: 3},
		Why: func(k state.Key) []core.SlotExplanation { return c.slots[k] }, StateSince: func(string) time.Time { return noon.Add(-time.Minute) },
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		c.View.Members = append(c.View.Members, core.MemberView{Name: name, State: "alive", Status: &state.NodeStatus{Node: name}})
	}
	return c
}

func (c *cluster) node(n int) *core.MemberView { return &c.View.Members[n-1] }

func (c *cluster) kill(n int) {
	c.node(n).State = "unreachable"
	c.View.CountedThere--
	c.View.Majority = c.View.CountedThere > 1
}

type fields = map[string]any

func (c *cluster) put(resource, namespace, name string, value fields) {
	c.apply(cache.Object{Key: cache.Key{Resource: resource, Namespace: namespace, Name: name}, Source: cache.Decoded(value)})
}

func (c *cluster) apply(objects ...cache.Object) {
	c.t.Helper()
	if err := c.store.Apply(objects, nil); err != nil {
		c.t.Fatal(err)
	}
}

// run is a pod as a test describes it.
type run struct {
	slot    int
	node    string
	lost    bool
	status  *state.RunStatus
	pending string // the scheduler's reason
}

func containerIn(c state.ContainerStatus) *state.RunStatus {
	c.Name, c.Image = "main", "shop:2"
	return &state.RunStatus{Phase: state.Running, Ready: c.Ready, Created: stamp(time.Minute), Containers: []state.ContainerStatus{c}}
}

func serving() *state.RunStatus {
	return containerIn(state.ContainerStatus{State: "running", Ready: true, Started: stamp(time.Hour)})
}

func waits(reason, message string) *state.RunStatus {
	return containerIn(state.ContainerStatus{State: "waiting", Reason: reason, Message: message, Last: state.Termination{ExitCode: 3, Reason: "Error"}})
}

// workload shows pods as the core does.
func (c *cluster) workload(resource, name string, value fields, runs ...run) {
	key := state.MakeKey(resource, "shop", name)
	c.slots[key] = nil
	objects := []cache.Object{{Key: object.APIKey(key), Source: cache.Decoded(object.Copy(value))}}
	for i, r := range runs {
		id := state.SlotID{Index: state.SlotIndex(r.slot)}
		face := state.PodFace{
			Workload: &state.Workload{Key: key, Namespace: "shop", Name: name}, Slot: id, Name: fmt.Sprint(name, "-", i), Node: r.node, NodeLost: r.lost,
			Status: r.status, Why: r.pending,
		}
		face.Run = state.RunID(face.Name)
		for _, m := range c.View.Members {
			if m.Status.Runs = slices.DeleteFunc(m.Status.Runs, func(s state.RunStatus) bool { return s.Run == face.Run }); m.Name == r.node && r.status != nil {
				m.Status.Runs = append(m.Status.Runs, *r.status)
				m.Status.Runs[len(m.Status.Runs)-1].Run = face.Run
			}
		}
		shown, err := face.Value()
		if err != nil {
			c.t.Fatal(err)
		}
		objects = append(objects, cache.Object{
			Key:    cache.Key{Resource: state.Pods, Namespace: "shop", Name: face.Name},
			Source: object.Pod{Decoded: shown, Ref: &core.PodRef{Workload: key, Slot: id, Run: face.Run, Node: r.node}},
		})
		if r.slot == len(c.slots[key]) {
			c.slots[key] = append(c.slots[key], core.SlotExplanation{Slot: state.Slot{ID: id}})
		}
		if r.pending != "" {
			c.slots[key][r.slot].Pending, c.slots[key][r.slot].Reasons = true, []string{r.pending}
		}
	}
	c.apply(objects...)
}

func (c *cluster) find() (list []view.Problem) {
	c.Cache = c.store.Now()
	c.Healths.Note(c.Now, c.View)
	list, c.due = c.finder.Find(c.Input)
	return list
}

// has expects one problem for each line, in that order. A line gives pieces of its text between " ... ".
func (c *cluster) has(lines ...string) {
	c.t.Helper()
	var got []string
	for _, p := range c.find() {
		got = append(got, fmt.Sprintf("%s %s <%s> %s | %s | %s | %s", p.Severity, p.ID, p.CausedBy, p.Summary, p.Cause, p.Next, p.Command))
	}
	ok := len(got) == len(lines)
	for i := 0; ok && i < len(lines); i++ {
		rest := got[i]
		for piece := range strings.SplitSeq(lines[i], " ... ") {
			var found bool
			_, rest, found = strings.Cut(rest, piece)
			ok = ok && found
		}
	}
	if !ok {
		c.t.Errorf("the problems are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(lines, "\n"))
	}
}
