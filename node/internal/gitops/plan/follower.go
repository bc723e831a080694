// Package plan decides, for one node and one GitSource, when the repository is asked and which commit is applied.
// It does no I/O and reads no clock. The rules:
//
//  1. Among the nodes in reach it is one node's turn: that of the newest run, or else the first by name. A node that cannot
//     fetch says so, and the turn passes on.
//  2. A run is stored before its first write, so whoever takes over knows the commit. No node begins a run of a commit that is
//     older than the newest it knows of, and a run stops as soon as a newer one becomes known.
//  3. Objects merge by Lamport time, which knows nothing of commits. So when runs that did not see each other meet after a split,
//     the newest commit is applied again, from the checkout if the repository is out of reach.
//  4. A deletion wins every merge. So only a side with a majority prunes.
//  5. A commit that the spec names takes the place of the branch's head, and is a line of its own. So rule 2 never holds it back.
package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"holon/crdt/state"
)

const (
	// triersMax is how many nodes try a repository that none can fetch, so that a typo does not set a large cluster to work.
	triersMax = 3
	// takeoverWait lets a node that has just started, or lost sight of others, hear what they know.
	takeoverWait = 5 * time.Second
	// echoWait is when a repair is repeated. A sync may bring the other side's report before the last of its writes.
	echoWait = 30 * time.Second
	retryMax = 15 * time.Minute
)

// Moment is what a node knows.
type Moment struct {
	Now      time.Duration
	Time     string // of day, to be shown
	Self     string
	Reached  []string // the members that can follow a repository and are in reach, with Self, sorted
	Whole    bool     // all members are in reach
	Majority bool
	Source   *state.GitSource
	Values   string   // a digest of the source's values, some of which may be outside its spec
	Held     []string // the commits of which there is a checkout here
	Busy     bool     // no task can be started now
}

// Step is what to do, in the order of the fields. If Report cannot be stored, an Apply is answered with that error instead of run.
type Step struct {
	Report *state.GitReport
	Cancel bool // the task that is under way; it is still answered
	Look   *Look
	Apply  *Apply
}

// Look asks for the branch's head, or for the commit that the spec names. Unless that is Known, it is fetched and read.
type Look struct {
	Known state.GitCommit
	Keep  string // a commit whose checkout must stay
}

// Sight answers a Look. With a Reason, Head is not to be applied.
type Sight struct {
	Head            state.GitCommit
	Reason, Message string
}

// Apply applies a checkout.
type Apply struct {
	Commit state.GitCommit
	Prune  bool
}

// Outcome answers an Apply.
type Outcome struct {
	Error             string
	Objects, Unpruned int32
	Warnings          []string
}

// Follower is one node's part in following one GitSource. The zero value is ready.
type Follower struct {
	spec      string // the digest that the rest is about
	values    string // and that of the values
	prune     string // as in the spec when the last look began
	acting    bool
	actsSince time.Duration

	looking, applying, cancelled bool
	sight                        *Sight
	outcome                      *Outcome
	against                      string // the newest commit when the last look began

	lookedAt, retryAt, echoAt time.Duration
	failures                  int
}

// Looked takes the answer to a Look.
func (f *Follower) Looked(now time.Duration, s Sight) {
	if !f.cancelled {
		f.sight, f.lookedAt = &s, now
	}
	f.looking, f.cancelled = false, false
}

// Applied takes the answer to an Apply.
func (f *Follower) Applied(o Outcome) {
	if !f.cancelled {
		f.outcome = &o
	}
	f.applying, f.cancelled = false, false
}

// Next is called when anything has changed, after each Step that was not empty, and every few seconds.
func (f *Follower) Next(m *Moment) Step {
	spec, status := &m.Source.Spec, &m.Source.Status
	own, digest := status.Nodes[m.Self], spec.Digest()
	author, newest := Newest(m.Source)
	acts := !spec.Suspend && !spec.AwaitsOrder() && hasTurn(m, author, digest)
	allowed := m.Majority || !spec.MajorityOnly
	held, mixed := slices.Contains(m.Held, newest.Commit.ID), status.Mixed(author)
	repairs := mixed && held && allowed && newest.Values == m.Values // other values need a look first, as they may prune
	changed := digest != f.spec || m.Values != f.values
	switch {
	case f.applying || f.looking:
		overtaken := f.applying && (author != m.Self || !allowed) || f.looking && repairs
		f.cancelled = f.cancelled || !acts || changed || overtaken
		return Step{Cancel: f.cancelled}
	case own.Run.Began > 0 && !own.Run.Ended: // also after a crash, which has left no outcome
		return f.end(m, own)
	case !acts:
		*f = Follower{}
		return Step{}
	case !f.acting:
		*f = Follower{spec: digest, values: m.Values, acting: true, actsSince: m.Now}
	case changed:
		*f = Follower{spec: digest, values: m.Values, acting: true, actsSince: f.actsSince, echoAt: f.echoAt}
	}
	if !m.Whole && m.Now < f.actsSince+takeoverWait {
		return Step{}
	}
	if repairs {
		return f.begin(m, own, newest.Commit)
	}
	return f.pursue(m, own, &newest, mixed)
}

// Newest is the run that stands for what a source has applied, and its node; empty: there is none.
func Newest(g *state.GitSource) (string, state.GitRun) {
	author, newest := g.Status.Newest(g.Spec.Line())
	for _, other := range g.Status.Nodes {
		if g.Spec.Commit != "" && other.Run.Covers[author] >= newest.Began {
			return "", state.GitRun{} // the spec has come back to this commit from another
		}
	}
	return author, newest
}

// pursue is the step of a node whose turn it is, and which has no task under way.
func (f *Follower) pursue(m *Moment, own state.GitReport, newest *state.GitRun, mixed bool) Step {
	spec, status, digest := &m.Source.Spec, &m.Source.Status, f.spec
	allowed, held := m.Majority || !spec.MajorityOnly, slices.Contains(m.Held, newest.Commit.ID)
	current := newest.Spec == digest && newest.Values == m.Values
	if f.sight != nil && f.against != newest.Commit.ID && f.sight.Head.ID != newest.Commit.ID {
		f.sight = nil // another node has applied something since, so the branch may have moved
	}
	echoes := f.echoAt > 0 && m.Now >= f.echoAt
	settled := newest.Complete && current && !mixed && !echoes && (newest.Unpruned == 0 || !m.Majority)
	lacks := !settled && !held && allowed && f.sight != nil && f.sight.Reason == "" && f.sight.Head.ID == newest.Commit.ID
	if f.sight == nil || m.Now >= f.lookedAt+spec.Period() || lacks || f.prune != spec.Prune {
		return f.look(m, &newest.Commit, settled)
	}
	f.against = newest.Commit.ID
	sight := f.judge(&newest.Commit, allowed, settled)
	if isNews(status, &own, digest, &sight) {
		own.Spec, own.Reason, own.Message, own.Waiting = digest, sight.Reason, sight.Message, ""
		if sight.Reason == state.GitPruneWaits {
			own.Waiting = sight.Head.Short()
		}
		return report(m, own)
	}
	switch {
	case !allowed:
	case sight.Reason == "" && sight.Head.ID != newest.Commit.ID:
		f.failures = 0
		return f.begin(m, own, sight.Head)
	case !settled && held && m.Now >= f.retryAt && (sight.Reason == "" || current):
		return f.begin(m, own, newest.Commit)
	}
	return Step{}
}

// unable reports whether another node might do better.
func unable(reason string) bool {
	return reason == state.GitMissing || reason == state.GitFetchFailed || reason == state.GitOlderCommit
}

// hasTurn is rule 1. If none of the triers can fetch, it is the turn of them all, until one can.
func hasTurn(m *Moment, author, digest string) bool {
	if author == "" && m.Source.Spec.Commit != "" {
		author, _ = m.Source.Status.Last() // it has the commit before, so it need fetch only what has changed
	}
	line := m.Reached
	if i := slices.Index(line, author); i > 0 {
		line = slices.Concat(line[i:i+1], line[:i], line[i+1:])
	}
	tried, triers := false, 0
	for _, node := range line {
		r := m.Source.Status.Nodes[node]
		if r.Spec != digest || !unable(r.Reason) {
			return node == m.Self
		}
		if tried = tried || node == m.Self; r.Reason != state.GitMissing {
			triers++
		}
		if triers == triersMax {
			break
		}
	}
	return tried
}

func (f *Follower) look(m *Moment, newest *state.GitCommit, settled bool) Step {
	if m.Busy {
		return Step{}
	}
	f.looking, f.against, f.prune = true, newest.ID, m.Source.Spec.Prune
	look := &Look{Keep: newest.ID}
	if settled {
		look.Known = *newest
	}
	return Step{Look: look}
}

// judge adds the reasons against a head that only the status shows.
func (f *Follower) judge(newest *state.GitCommit, allowed, settled bool) Sight {
	s := *f.sight
	switch {
	case s.Head.ID != "" && s.Head.OlderThan(newest):
		s.Reason, s.Message = state.GitOlderCommit, "the branch is at "+s.Head.Short()+", which is older than the applied "+newest.Short()
	case s.Reason == "" && !allowed && (s.Head.ID != newest.ID || !settled):
		s.Reason, s.Message = state.GitNoMajority, s.Head.Short()+" waits until more than half of the members are in reach"
	}
	return s
}

// isNews reports whether the status must be written to show a sight. git's errors quote ports and durations, which are no news.
func isNews(status *state.GitSourceStatus, own *state.GitReport, digest string, s *Sight) bool {
	gist := func(text string) string {
		if s.Reason != state.GitFetchFailed {
			return text
		}
		return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "")
	}
	_, latest := status.Latest(digest)
	return own.Spec != digest || own.Reason != s.Reason || gist(own.Message) != gist(s.Message) ||
		latest.Reason != s.Reason && (!unable(latest.Reason) || !unable(s.Reason))
}

func (f *Follower) begin(m *Moment, own state.GitReport, commit state.GitCommit) Step {
	if m.Busy {
		return Step{}
	}
	spec, status := &m.Source.Spec, &m.Source.Status
	run := state.GitRun{Covers: map[string]int64{}, Line: spec.Line(), Spec: f.spec, Values: f.values, Commit: commit, Time: m.Time}
	for _, node := range slices.Sorted(maps.Keys(status.Nodes)) {
		other := status.Nodes[node].Run
		if run.Began = max(run.Began, other.Clock()); node != m.Self && other.Began > 0 {
			run.Covers[node] = other.Clock()
		}
	}
	run.Began++
	if author, _ := status.Newest(run.Line); status.Mixed(author) {
		f.echoAt = m.Now + echoWait
	} else if m.Now >= f.echoAt {
		f.echoAt = 0
	}
	own.Run, f.applying, f.outcome = run, true, nil
	step := report(m, own)
	step.Apply = &Apply{Commit: commit, Prune: m.Majority}
	return step
}

func (f *Follower) end(m *Moment, own state.GitReport) Step {
	own.Run.Ended, f.retryAt = true, 0
	if o := f.outcome; o != nil {
		run := &own.Run
		run.Complete, run.Error, run.Objects, run.Unpruned, run.Warnings = o.Error == "", o.Error, o.Objects, o.Unpruned, o.Warnings
		if f.failures++; run.Complete {
			f.failures = 0
		} else {
			f.retryAt = m.Now + min(m.Source.Spec.Period()<<min(f.failures-1, 8), retryMax)
		}
	}
	return report(m, own)
}

func report(m *Moment, own state.GitReport) Step {
	own.Seq = 1 + slices.MaxFunc(append(slices.Collect(maps.Values(m.Source.Status.Nodes)), own),
		func(a, b state.GitReport) int { return cmp.Compare(a.Seq, b.Seq) }).Seq
	return Step{Report: &own}
}
