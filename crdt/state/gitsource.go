package state

import (
	"cmp"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The keys of a GitSource's Secret.
const (
	GitUsername   = "username"
	GitPassword   = "password"
	GitCACert     = "ca.crt"
	GitSSHKey     = "ssh-privatekey"
	GitKnownHosts = "known_hosts"
)

// Defaults and bounds of a GitSource.
const (
	DefaultGitInterval = time.Minute
	GitIntervalMin     = 5 * time.Second
	GitIntervalMax     = 24 * time.Hour
)

// GitLabel is on the objects that a GitSource has applied. See GitMark for its value.
const GitLabel = "holon.dev/applied-from"

// GitMark depends on the object's own name too, so a copy of an applied object is not taken for one.
func GitMark(sourceUID, resource, namespace, name string) string {
	return gitDigest(sourceUID, resource, namespace, name)
}

func gitDigest(parts ...string) string {
	return strings.ReplaceAll(DerivedUID("git", strings.Join(parts, "\x00")).String(), "-", "")
}

// GitSource is a git repository that the cluster follows.
type GitSource struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              GitSourceSpec   `json:"spec"`
	Status            GitSourceStatus `json:"status,omitzero"`
}

// GitSourceSpec says what is applied, and as whom.
type GitSourceSpec struct {
	URL                string `json:"url"`
	Branch             string `json:"branch,omitempty"`
	Path               string `json:"path,omitempty"`
	Interval           string `json:"interval,omitempty"`
	ServiceAccountName string `json:"serviceAccountName"`
	SecretName         string `json:"secretName,omitempty"`
	EnvSecretName      string `json:"envSecretName,omitempty"`
	TargetNamespace    string `json:"targetNamespace,omitempty"`
	Suspend            bool   `json:"suspend,omitempty"`
	MajorityOnly       bool   `json:"majorityOnly,omitempty"`
	Sync               string `json:"sync,omitempty"`
	Rewind             string `json:"rewind,omitempty"`
	Prune              string `json:"prune,omitempty"`

	Commit  string `json:"commit,omitempty"`
	Release string `json:"release,omitempty"`
	// Values is a pointer so that programs which compare specs with == still compile. Compare them with Equal.
	Values     *GitValues `json:"values,omitempty"`
	ValuesFrom string     `json:"valuesFrom,omitempty"`
}

// Equal reports whether two specs say the same.
func (s *GitSourceSpec) Equal(o *GitSourceSpec) bool {
	a, b := *s, *o
	a.Values, b.Values = nil, nil
	return a == b && maps.Equal(s.Values.Map(), o.Values.Map())
}

// NeedsValuesLevel reports whether nodes before ValuesLevel would misread the spec.
func (s *GitSourceSpec) NeedsValuesLevel() bool {
	return s.Commit != "" || s.Release != "" || s.ValuesFrom != "" || s.Values.Map() != nil
}

// AwaitsOrder reports whether the source belongs to a release, and the hub has not named a commit yet.
func (s *GitSourceSpec) AwaitsOrder() bool { return s.Release != "" && s.Commit == "" }

// Period is Interval. One that is missing or out of bounds is the default.
func (s *GitSourceSpec) Period() time.Duration {
	return periodWithin(s.Interval, GitIntervalMin, GitIntervalMax, DefaultGitInterval)
}

// Line names a history. Only commits of one line are older or newer than each other.
// A commit that the spec names is a line of its own, so it is never too old.
func (s *GitSourceSpec) Line() string {
	if s.Commit != "" {
		return gitDigest(s.URL, s.Branch, s.Rewind, s.Commit)
	}
	return gitDigest(s.URL, s.Branch, s.Rewind)
}

// Digest changes with everything that calls for applying again. Prune is left out, as older nodes must get the same digest.
func (s *GitSourceSpec) Digest() string {
	secrets := strings.TrimSuffix(s.SecretName+" "+s.EnvSecretName, " ") // as it was, for a source without variables
	parts := []string{s.Line(), s.Path, s.ServiceAccountName, secrets, s.TargetNamespace, s.Sync, strconv.FormatBool(s.MajorityOnly)}
	if s.NeedsValuesLevel() {
		parts = append(parts, s.Release, s.ValuesFrom, GitValuesDigest(s.Values.Map()))
	}
	return gitDigest(parts...)
}

var (
	gitSCP  = regexp.MustCompile(`^(\w[\w.-]*)@([\w.-]+):([^:].*)$`)
	gitHost = regexp.MustCompile(`^(\w[\w.-]*|[0-9a-fA-F:]+)$`)
	gitUser = regexp.MustCompile(`^\w[\w.-]*$`)
	gitURL  = regexp.MustCompile(`^([a-z]+)://(?:([^@/]*)@)?(\[[^\]/]*\]|[^:/]*)(?::(\d{1,5}))?(/.*)$`)
)

// GitRemote is where a repository is.
type GitRemote struct{ Scheme, Host, Port, Path string }

// ParseGitURL accepts only what git reaches over the network, without a helper program that the URL could choose.
func ParseGitURL(text string) (GitRemote, error) {
	var r GitRemote
	var user string
	if m := gitURL.FindStringSubmatch(text); m != nil {
		r, user = GitRemote{m[1], strings.Trim(m[3], "[]"), m[4], m[5]}, m[2]
	} else if m := gitSCP.FindStringSubmatch(text); m != nil {
		r, user = GitRemote{Scheme: "ssh", Host: m[2], Path: m[3]}, m[1]
	}
	odd := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`?#[]\`, c) }
	switch {
	case user != "" && (r.Scheme != "ssh" || !gitUser.MatchString(user)):
		return r, errors.New("must not hold a user or a password; they go into a Secret")
	case !slices.Contains([]string{"https", "http", "ssh", "git"}, r.Scheme), !gitHost.MatchString(r.Host),
		strings.ContainsFunc(r.Path, odd), strings.HasPrefix(r.Path, "-"), len(text) > 1024:
		return r, errors.New("must be https://HOST/PATH, USER@HOST:PATH, or a URL with ssh://, http:// or git://")
	}
	return r, nil
}

// GitSourceStatus has a register for each node, which only that node writes. So no side of a split overwrites the other's.
type GitSourceStatus struct {
	Nodes map[string]GitReport `json:"nodes,omitempty"`
}

// GitReport is what one node last found in the repository, and what it last applied.
type GitReport struct {
	Seq     int64  `json:"seq"`
	Spec    string `json:"spec,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	Waiting string `json:"waiting,omitempty"`
	Run     GitRun `json:"run,omitzero"`
}

// GitRun is one application of a commit. It is stored before its first write.
type GitRun struct {
	Began    int64            `json:"began"`
	Ended    bool             `json:"ended,omitempty"`
	Covers   map[string]int64 `json:"covers,omitempty"`
	Line     string           `json:"line"`
	Spec     string           `json:"spec"`
	Values   string           `json:"values,omitempty"`
	Commit   GitCommit        `json:"commit"`
	Time     string           `json:"time,omitempty"`
	Complete bool             `json:"complete,omitempty"`
	Error    string           `json:"error,omitempty"`
	Objects  int32            `json:"objects,omitempty"`
	Unpruned int32            `json:"unpruned,omitempty"`
	Warnings []string         `json:"warnings,omitempty"`
}

// Clock rises when a run begins and again when it ends: whoever saw only its beginning has not seen all of its writes.
func (r *GitRun) Clock() int64 {
	if r.Ended {
		return r.Began + 1
	}
	return r.Began
}

// GitCommit is a commit, with enough of its history to compare it with another.
type GitCommit struct {
	ID        string   `json:"id"`
	Subject   string   `json:"subject,omitempty"`
	Time      int64    `json:"time,omitempty"`
	Ancestors []string `json:"ancestors,omitempty"`
}

// Short is how a commit is shown, and listed among ancestors.
func (c *GitCommit) Short() string { return c.ID[:min(len(c.ID), 12)] }

// OlderThan goes by ancestry. If neither is known to descend from the other, as after a force push, the committers' times decide.
func (c *GitCommit) OlderThan(o *GitCommit) bool {
	if c.ID == o.ID || o.ID == "" || slices.Contains(c.Ancestors, o.Short()) {
		return false
	}
	return slices.Contains(o.Ancestors, c.Short()) || c.Time < o.Time
}

// Newest is the run with the newest commit of a line, and its node; empty: there is none.
func (s *GitSourceStatus) Newest(line string) (node string, newest GitRun) {
	names := slices.Sorted(maps.Keys(s.Nodes))
	for _, name := range names {
		run := s.Nodes[name].Run
		followed := slices.ContainsFunc(names, func(other string) bool {
			return s.Nodes[other].Run.Line == line && s.Nodes[other].Run.Covers[name] >= run.Began
		})
		if run.Line != line || followed {
			continue
		}
		if node == "" || newest.Commit.OlderThan(&run.Commit) || !run.Commit.OlderThan(&newest.Commit) && run.Began > newest.Began {
			node, newest = name, run
		}
	}
	return node, newest
}

// Last is the run that began last, of whatever line, and its node; empty: there is none.
func (s *GitSourceStatus) Last() (node string, last GitRun) {
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if run := s.Nodes[name].Run; run.Began > last.Began {
			node, last = name, run
		}
	}
	return node, last
}

// Mixed reports whether another node has written what a node's run did not see. The objects may then be a mix of two commits.
func (s *GitSourceStatus) Mixed(node string) bool {
	for other, r := range s.Nodes {
		if node != "" && other != node && r.Run.Clock() > s.Nodes[node].Run.Covers[other] {
			return true
		}
	}
	return false
}

// Latest is the last report that answers a spec, and its node; empty: there is none.
func (s *GitSourceStatus) Latest(digest string) (node string, latest GitReport) {
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if r := s.Nodes[name]; r.Spec == digest && r.Seq > latest.Seq {
			node, latest = name, r
		}
	}
	return node, latest
}

// The states of a GitSource. The last seven are also the reasons of its problem.
const (
	GitPending     = "Pending"
	GitApplying    = "Applying"
	GitApplied     = "Applied"
	GitSuspended   = "Suspended"
	GitMissing     = "GitMissing"
	GitFetchFailed = "FetchFailed"
	GitOlderCommit = "OlderCommit"
	GitReadFailed  = "ReadFailed"
	GitApplyFailed = "ApplyFailed"
	GitNoMajority  = "NoMajority"
	GitPruneWaits  = "PruneWaits"
)

// GitSummary is what the reports of all nodes come to.
type GitSummary struct {
	State, Message, Node string
	Waiting              string // with GitPruneWaits, the commit
	Failed               bool
	Run                  GitRun // the latest; it is still that of the previous commit while a new one is being fetched
}

// Summary merges the reports.
func (g *GitSource) Summary() GitSummary {
	digest := g.Spec.Digest()
	node, run := g.Status.Newest(g.Spec.Line())
	if node == "" && g.Spec.Commit != "" {
		node, run = g.Status.Last()
	}
	reporter, report := g.Status.Latest(digest)
	s := GitSummary{State: GitPending, Node: cmp.Or(node, reporter), Run: run}
	switch current := run.Spec == digest; {
	case g.Spec.Suspend:
		s.State = GitSuspended
	case g.Spec.AwaitsOrder():
		s.Message = "waits for the hub's order for the release " + g.Spec.Release
	case report.Reason != "":
		s.State, s.Message, s.Node, s.Failed = report.Reason, report.Message, reporter, true
		s.Waiting = report.Waiting
	case current && run.Error != "":
		s.State, s.Message, s.Failed = GitApplyFailed, run.Error, true
	case current && run.Complete && !g.Status.Mixed(node):
		s.State = GitApplied
	case current:
		s.State = GitApplying
	}
	return s
}

// DeepCopyObject implements runtime.Object.
func (g *GitSource) DeepCopyObject() runtime.Object {
	out := *g
	g.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	if g.Spec.Values != nil {
		values := maps.Clone(*g.Spec.Values)
		out.Spec.Values = &values
	}
	out.Status.Nodes = maps.Clone(g.Status.Nodes)
	for node, r := range out.Status.Nodes {
		r.Run.Covers, r.Run.Warnings, r.Run.Commit.Ancestors = maps.Clone(r.Run.Covers), slices.Clone(r.Run.Warnings), slices.Clone(r.Run.Commit.Ancestors)
		out.Status.Nodes[node] = r
	}
	return &out
}
