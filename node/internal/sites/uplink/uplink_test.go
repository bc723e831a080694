package uplink

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

var (
	first, second = strings.Repeat("1", 40), strings.Repeat("2", 40)
	began         = time.Unix(1e9, 0).UTC()
)

func orderOf(serial int64, release, commit string) state.SiteOrder {
	return state.SiteOrder{Site: "shop", Serial: serial, Releases: []state.ReleaseCommit{{Release: release, Serial: serial, Commit: commit}}}
}

func uplinkWith(order state.SiteOrder) *state.Uplink {
	return &state.Uplink{ObjectMeta: metav1.ObjectMeta{UID: "u"}, Status: state.UplinkStatus{Orders: state.SiteOrders{"n1": order}}}
}

// till has applied the first commit.
func till() *state.GitSource {
	g := &state.GitSource{ObjectMeta: metav1.ObjectMeta{Namespace: "git", Name: "till", UID: "g"}, Spec: state.GitSourceSpec{Release: "till", Commit: first}}
	run := state.GitRun{
		Began: 1, Ended: true, Complete: true, Line: g.Spec.Line(), Spec: g.Spec.Digest(), Commit: state.GitCommit{ID: first}, Time: began.Format(time.RFC3339),
	}
	g.Status.Nodes = map[string]state.GitReport{"n1": {Seq: 1, Run: run}}
	return g
}

func TestASerialNeverFalls(t *testing.T) {
	have := orderOf(5, "till", second)
	for name, order := range map[string]state.SiteOrder{
		"older": orderOf(4, "till", first), "the same": orderOf(5, "till", first), "no commit": orderOf(6, "till", "--upload-pack=x"),
		"bad values": {Serial: 6, Values: map[string]string{"a b": ""}},
	} {
		if _, err := taken(have, &order, nil); err == nil {
			t.Errorf("an order that is %s is taken", name)
		}
	}

	// This node has the source as the next order left it, and not that order.
	g := till()
	g.Annotations = map[string]string{orderAnnotation: "u/6"}
	if next, changes := ordered(g, uplinkWith(have)); changes {
		t.Errorf("the source is put back to %s", next.Commit)
	}
	g.Annotations[orderAnnotation] = "of-a-former-uplink/6"
	if next, _ := ordered(g, uplinkWith(have)); next.Commit != second {
		t.Errorf("after a new join the source stays at %s", next.Commit)
	}
}

func TestWhatAnOrderDoesNotNameStays(t *testing.T) {
	sources := []*state.GitSource{till()}
	next, err := taken(orderOf(5, "till", first), &state.SiteOrder{Serial: 6, Values: map[string]string{"A": "1"}}, sources)
	if spec, _ := ordered(till(), uplinkWith(next)); err != nil || spec.Commit != first || spec.Values.Map()["A"] != "1" {
		t.Errorf("%+v, %v", spec, err)
	}
	own := till()
	own.Spec.Release = ""
	for _, g := range []*state.GitSource{till(), own} {
		if spec, changes := ordered(g, uplinkWith(orderOf(6, "", second))); changes {
			t.Errorf("a source of the release %q becomes %+v", g.Spec.Release, spec)
		}
	}
}

func factsOf(t *testing.T, g *state.GitSource, objects ...cache.Object) *facts {
	value, err := kinds.ToMap(g)
	c := cache.New(1, 1, nil)
	objects = append(objects, cache.Object{Key: cache.Key{Resource: state.GitSources, Namespace: g.Namespace, Name: g.Name}, Source: cache.Decoded(value)})
	if err != nil || c.Apply(objects, nil) != nil {
		t.Fatal(err)
	}
	return &facts{uplink: uplinkWith(orderOf(5, "till", first)), cache: c.Now(), now: began.Add(time.Hour)}
}

func workload(resource, source string, status map[string]any) cache.Object {
	meta := map[string]any{"name": "web", "namespace": "shop", "labels": map[string]any{state.GitLabel: state.GitMark(source, resource, "shop", "web")}}
	value := map[string]any{"kind": state.Builtin().Look(resource).Kind, "metadata": meta, "status": status}
	return cache.Object{Key: cache.Key{Resource: resource, Namespace: "shop", Name: "web"}, Source: cache.Decoded(value)}
}

func TestTheStateOfASource(t *testing.T) {
	ready := map[string]any{"replicas": int64(1), "updatedReplicas": int64(1), "availableReplicas": int64(1)}
	job := func(condition string) map[string]any {
		return map[string]any{"conditions": []any{map[string]any{"type": condition, "status": "True"}}}
	}
	down := func(change func(*view.Problem, *facts)) func(*facts) {
		return func(f *facts) {
			p := view.Problem{ID: "deployments/shop/web", Severity: view.Critical, Object: view.Ref{Resource: state.Deployments, Namespace: "shop", Name: "web"}}
			change(&p, f)
			f.problems = []view.Problem{p}
		}
	}
	says := func(reason string) func(*state.GitSource) {
		return func(g *state.GitSource) {
			g.Status.Nodes["n2"] = state.GitReport{Seq: 2, Spec: g.Spec.Digest(), Reason: reason}
		}
	}
	well, unready := workload(state.Deployments, "g", ready), workload(state.Deployments, "g", nil)
	for name, c := range map[string]struct {
		want   string
		object cache.Object
		source func(*state.GitSource)
		facts  func(*facts)
	}{
		"rolled out":           {state.SiteCurrent, well, nil, nil},
		"not yet":              {state.SiteUpdating, unready, nil, nil},
		"another's is not":     {state.SiteCurrent, workload(state.Deployments, "other", nil), nil, down(func(*view.Problem, *facts) {})},
		"a Job runs":           {state.SiteUpdating, workload(state.Jobs, "g", nil), nil, nil},
		"a Job is complete":    {state.SiteCurrent, workload(state.Jobs, "g", job("Complete")), nil, nil},
		"a Job has failed":     {state.SiteFailed, workload(state.Jobs, "g", job("Failed")), nil, nil},
		"crashes, ready now":   {state.SiteFailed, well, nil, down(func(*view.Problem, *facts) {})},
		"its link is dead":     {state.SiteFailed, well, nil, down(func(p *view.Problem, _ *facts) { p.ID, p.Reason = p.ID+"/LinkDead", "LinkDead" })},
		"another trouble":      {state.SiteCurrent, well, nil, down(func(p *view.Problem, _ *facts) { p.ID += "/StandbyFailed" })},
		"its node is down":     {state.SiteUpdating, unready, nil, down(func(p *view.Problem, _ *facts) { p.CausedBy = "node/n2" })},
		"may be mending it":    {state.SiteUpdating, unready, nil, down(func(_ *view.Problem, f *facts) { f.now = began.Add(time.Second) })},
		"cannot be fetched":    {state.SiteUpdating, well, says(state.GitFetchFailed), nil},
		"cannot be read":       {state.SiteFailed, well, says(state.GitReadFailed), nil},
		"suspended":            {state.SiteHeld, well, func(g *state.GitSource) { g.Spec.Suspend = true }, nil},
		"has no order":         {state.SiteWaiting, well, nil, func(f *facts) { f.uplink = uplinkWith(state.SiteOrder{}) }},
		"has not got the next": {state.SiteUpdating, well, nil, func(f *facts) { f.uplink = uplinkWith(orderOf(6, "till", second)) }},
	} {
		g := till()
		if c.source != nil {
			c.source(g)
		}
		f := factsOf(t, g, c.object)
		if c.facts != nil {
			c.facts(f)
		}
		if got := f.sources()[0]; got.State != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

func TestTheReportOfAnySitePassesTheHub(t *testing.T) {
	f, apps := factsOf(t, till()), make([]holonv1.App, 500)
	for i := range apps {
		apps[i].Name = fmt.Sprint(i, strings.Repeat("<", 300))
		f.problems = append(f.problems, view.Problem{Severity: view.Warning, Reason: "Init:Error", Summary: "a\n\x1b\xff" + strings.Repeat("é<", 300)})
	}
	r, _ := f.report(apps)
	if err := r.Check(); err != nil || len(encode(r)) > state.SiteReportBytesMax {
		t.Errorf("%d bytes: %v", len(encode(r)), err)
	}
	if len(r.Sources) != 1 || len(r.Problems) == 0 || int(r.Omitted) != 1000-len(r.Apps)-len(r.Problems) {
		t.Errorf("%d sources, %d problems, %d apps, %d omitted", len(r.Sources), len(r.Problems), len(r.Apps), r.Omitted)
	}
	f.now = f.now.Add(time.Hour)
	if later, _ := f.report(apps); !reflect.DeepEqual(r, later) {
		t.Error("the report changes with the time")
	}
}

func TestTheLastBackupIsTheOldest(t *testing.T) {
	app := func(answer holonv1.Answer, at *time.Time) holonv1.App {
		return holonv1.App{BackedUp: holonv1.Verdict{Answer: answer}, LastBackup: at}
	}
	apps := []holonv1.App{app(holonv1.Moot, nil), app(holonv1.Yes, new(began.Add(time.Hour))), app(holonv1.No, &began)}
	if got, never := lastBackup(apps), lastBackup(append(apps, app(holonv1.No, nil))); got != began.Format(time.RFC3339) || never != "" {
		t.Errorf("%q, and with one that has none %q", got, never)
	}
}
