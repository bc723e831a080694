package uplink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/internal/rollout"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/internal/shell/object"
)

// mendPatience is how long a problem from before a commit is not held against it. The commit may be the one that mends it.
const mendPatience = time.Minute

// sources lists those of releases first, since the waves go by them.
func (f *facts) sources() (list []state.SiteSource) {
	order := f.uplink.Status.Orders.Newest()
	for _, g := range sourcesIn(f.cache) {
		summary := g.Summary()
		s := state.SiteSource{Name: g.Namespace + "/" + g.Name, Release: g.Spec.Release, Serial: order.Release(g.Spec.Release).Serial, Commit: summary.Run.Commit.ID}
		s.State, s.Message = f.stateOf(g, &summary, s.Serial > 0)
		s.Message = state.SiteText(s.Message)
		list = append(list, s)
	}
	slices.SortStableFunc(list, func(a, b state.SiteSource) int { return cmp.Compare(min(len(b.Release), 1), min(len(a.Release), 1)) })
	return list
}

func (f *facts) stateOf(g *state.GitSource, s *state.GitSummary, hasOrder bool) (word, message string) {
	_, behind := ordered(g, f.uplink)
	notFetched := s.State == state.GitFetchFailed || s.State == state.GitMissing || s.State == state.GitNoMajority
	switch {
	case g.Spec.Suspend:
		return state.SiteHeld, "its source " + g.Name + " is suspended"
	case g.Spec.Release != "" && !hasOrder:
		return state.SiteWaiting, ""
	case behind || s.State == state.GitPending:
		return state.SiteUpdating, "it is fetching"
	case s.State == state.GitApplying:
		return state.SiteUpdating, "it is applying"
	case notFetched && hasOrder: // which says nothing about the commit
		return state.SiteUpdating, s.Message
	case s.Failed:
		return state.SiteFailed, s.Message
	}
	if p := f.problemOf(g, &s.Run); p != nil {
		return state.SiteFailed, strings.TrimSuffix(p.Summary+": "+p.Cause, ": ")
	}
	return f.progressOf(g)
}

func (f *facts) applied(g *state.GitSource, o *cache.Object) bool {
	return o != nil && object.Labels(*o)[state.GitLabel] == state.GitMark(string(g.UID), o.Resource, o.Namespace, o.Name)
}

// problemOf finds a problem that the source's commit may have caused: a workload's own, or a link that does not answer.
// Those that come from a node, and the last run of a CronJob, are the site's.
func (f *facts) problemOf(g *state.GitSource, run *state.GitRun) *view.Problem {
	began, _ := time.Parse(time.RFC3339, run.Time)
	for i := range f.problems {
		p := &f.problems[i]
		key := cache.Key{Resource: p.Object.Resource, Namespace: p.Object.Namespace, Name: p.Object.Name}
		own := state.Plans(key.Resource) && key.Resource != state.CronJobs && strings.HasSuffix(p.ID, "/"+key.Name)
		old := p.Since.Before(began) && f.now.Sub(began).Abs() < mendPatience
		if (own || p.Reason == "LinkDead") && !old && p.CausedBy == "" && p.Severity != view.Notice && f.applied(g, f.cache.Find(key)) {
			return p
		}
	}
	return nil
}

// progressOf is current when the source's workloads are rolled out and its Jobs complete.
func (f *facts) progressOf(g *state.GitSource) (word, message string) {
	for _, resource := range []string{state.Jobs, state.StatefulSets, state.Deployments, state.DaemonSets} {
		for _, o := range f.cache.List(resource, "") {
			if !f.applied(g, &o) {
				continue
			}
			switch done, err := isDone(&o); {
			case err != nil:
				return state.SiteFailed, err.Error()
			case !done:
				word, message = state.SiteUpdating, cmp.Or(message, view.RefOf(o.Key).Kind+" "+o.Namespace+"/"+o.Name+" is not ready")
			}
		}
	}
	return cmp.Or(word, state.SiteCurrent), message
}

func isDone(o *cache.Object) (bool, error) {
	if o.Resource != state.Jobs {
		_, done, err := rollout.Progress(o.Value())
		if errors.Is(err, rollout.ErrByHand) {
			return true, nil
		}
		return done, err
	}
	var job batchv1.Job
	if err := kinds.IntoGo(o.Value(), &job); err != nil {
		return false, err
	}
	for _, c := range job.Status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
		case c.Type == batchv1.JobFailed:
			return false, fmt.Errorf("Job %s/%s has failed: %s", o.Namespace, o.Name, c.Message)
		case c.Type == batchv1.JobComplete || c.Type == batchv1.JobSuspended:
			return true, nil
		}
	}
	return false, nil
}
