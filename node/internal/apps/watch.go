package apps

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/apps/links"
	"holon/node/internal/apps/members"
	"holon/node/internal/apps/verdict"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
)

const (
	watchEvery = time.Minute
	// While all is well, survival is judged only in every so many rounds, since that asks every node for its images.
	calmRounds = 5
	// A finding is a problem once it has been made in so many rounds in a row. Copies of volumes and images take minutes.
	deadRounds, frailRounds = 3, 10
)

// The reasons of the troubles.
const (
	linkDead         = "LinkDead"
	noLongerSurvives = "NoLongerSurvives"
)

var survivorsKey = cache.Key{Resource: state.ConfigMaps, Namespace: defaults.ClusterRecord, Name: holonv1.SurvivorsRecord}

// watcher looks at all applications once a minute, if its node is the first by name that is in reach and has this feature.
type watcher struct {
	node     *feature.Node
	judge    *Judge
	troubles func([]state.Trouble)
	streaks  streaks
}

func (w *watcher) run(ctx context.Context) {
	for round := 0; host.Sleep(ctx, watchEvery); round++ {
		now, v := w.node.Cache.Now(), w.node.View()
		if !adoption.Cluster(now).Has(defaults.WatchApplications) || slices.Index(v.Speaking(state.AppsLevel), w.node.Name) != 0 {
			w.streaks = nil
			w.troubles(nil)
			continue
		}
		apps := members.Of(now)
		ways, tried := w.judge.tryLinks(ctx, apps, watchEvery/2)
		found := deadLinks(apps, ways, tried)
		// While a member is away, its problem says enough.
		if (round%calmRounds == 0 || w.streaks.has(noLongerSurvives)) && !slices.ContainsFunc(v.Members, isAway) {
			found = append(found, w.frail(ctx, now, apps, ways)...)
		}
		var lasting []state.Trouble
		w.streaks, lasting = w.streaks.next(found)
		w.troubles(lasting)
	}
}

func isAway(m core.MemberView) bool { return m.State != "left" && !m.InReach() }

// deadLinks leaves out those without ready pods, whose workloads have a problem already.
func deadLinks(apps []members.App, ways [][]links.Link, tried [][]links.Result) (found []state.Trouble) {
	for i := range apps {
		for at := range ways[i] {
			if l, r := &ways[i][at], tried[i][at]; r.Answer == holonv1.No && len(l.Pods) > 0 {
				found = append(found, state.Trouble{
					Reason: linkDead, About: state.MakeKey(l.From.Resource, l.From.Namespace, l.From.Name),
					Text: fmt.Sprintf("The pods of %s are ready, but %s does not answer: %s", apps[i].Name, l.URL(), r.Why),
				})
			}
		}
	}
	return found
}

// frail finds the applications that used to survive and no longer would, and keeps the record of those that do.
func (w *watcher) frail(ctx context.Context, now *cache.State, apps []members.App, ways [][]links.Link) (found []state.Trouble) {
	c, record := w.judge.cluster(ctx, apps, usualAge), now.Find(survivorsKey)
	var before map[string]any
	if record != nil {
		before, _ = record.Value()["data"].(map[string]any)
	}
	after := map[string]any{}
	for i := range apps {
		a, v := &apps[i], verdict.Survives(c, &apps[i], ways[i])
		key := holonv1.SurvivorKey(a.Namespace, a.Name)
		if v.Answer != holonv1.Yes && before[key] == nil {
			continue
		}
		if after[key] = "survives"; v.Answer == holonv1.No {
			r, first := v.Reasons[0], a.Workloads[0].Key
			found = append(found, state.Trouble{
				Reason: noLongerSurvives, About: state.MakeKey(first.Resource, first.Namespace, first.Name),
				Text: fmt.Sprintf("%s would not survive the loss of %s: %s. To mend it: %s", a.Name, strings.Join(r.Nodes, " or "), r.Why, r.Mend),
			})
		}
	}
	if !maps.Equal(before, after) {
		if err := w.remember(ctx, record, after); err != nil {
			w.node.Log.Warn("cannot record which applications survive the loss of a machine", "error", err)
		}
	}
	return found
}

func (w *watcher) remember(ctx context.Context, record *cache.Object, data map[string]any) error {
	m := holonv1.Mutation{Key: survivorsKey, New: map[string]any{"metadata": map[string]any{}}}
	if record != nil {
		m.Old = record.Value()
		m.UID, m.New = cache.UIDOf(m.Old), object.Copy(m.Old)
	}
	m.New["data"] = data
	_, err := w.node.Mutate(ctx, m)
	return err
}

// streaks counts in how many rounds in a row each finding has been made.
type streaks map[finding]int

type finding struct {
	reason string
	about  state.Key
}

func (s streaks) next(found []state.Trouble) (next streaks, lasting []state.Trouble) {
	next = streaks{}
	for _, t := range found {
		f, rounds := finding{t.Reason, t.About}, deadRounds
		if t.Reason == noLongerSurvives {
			rounds = frailRounds
		}
		if next[f] = s[f] + 1; next[f] >= rounds {
			lasting = append(lasting, t)
		}
	}
	return next, lasting
}

func (s streaks) has(reason string) bool {
	for f := range s {
		if f.reason == reason {
			return true
		}
	}
	return false
}
