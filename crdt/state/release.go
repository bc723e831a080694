package state

import (
	"cmp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Defaults and bounds of a Release.
const (
	WavesMax    = 16
	DefaultSoak = 10 * time.Minute
	SoakMax     = 30 * 24 * time.Hour
)

// Release brings the commits of a repository to the sites of this hub, wave by wave.
type Release struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              ReleaseSpec   `json:"spec"`
	Status            ReleaseStatus `json:"status,omitzero"`
}

// ReleaseSpec says which commit goes out, and in what order.
type ReleaseSpec struct {
	URL        string `json:"url,omitempty"`
	Branch     string `json:"branch,omitempty"`
	Interval   string `json:"interval,omitempty"`
	SecretName string `json:"secretName,omitempty"`
	Commit     string `json:"commit,omitempty"`
	Prune      string `json:"prune,omitempty"`
	Sync       string `json:"sync,omitempty"`
	Hold       bool   `json:"hold,omitempty"`
	Waves      []Wave `json:"waves"`
}

// Period is Interval. One that is missing or out of bounds is the default.
func (s *ReleaseSpec) Period() time.Duration {
	return periodWithin(s.Interval, GitIntervalMin, GitIntervalMax, DefaultGitInterval)
}

// Digest changes with everything that calls for asking the repository again.
func (s *ReleaseSpec) Digest() string { return gitDigest(s.URL, s.Branch, s.SecretName, s.Sync) }

// Wave is a group of sites that gets a commit before the next group does.
type Wave struct {
	Selector   string              `json:"selector,omitempty"`
	Soak       string              `json:"soak,omitempty"`
	AtOnce     int32               `json:"atOnce,omitempty"`
	MaxFailed  *intstr.IntOrString `json:"maxFailed,omitempty"`
	MinCurrent *intstr.IntOrString `json:"minCurrent,omitempty"`
}

// LastWave is the name, in flags and tables, of a wave without a selector. Such a wave takes all the remaining sites.
const LastWave = "rest"

// Name is how the wave is shown.
func (w *Wave) Name() string { return cmp.Or(w.Selector, LastWave) }

// SoakTime is Soak. One that is missing or out of bounds is the default.
func (w *Wave) SoakTime() time.Duration { return periodWithin(w.Soak, 0, SoakMax, DefaultSoak) }

// Limits are MaxFailed and MinCurrent for a wave of so many sites. A value that cannot be read gives the strictest limit.
func (w *Wave) Limits(sites int) (maxFailed, minCurrent int) {
	maxFailed, _ = intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(w.MaxFailed, intstr.FromString("10%")), sites, false)
	minCurrent, err := intstr.GetScaledValueFromIntOrPercent(intstr.ValueOrDefault(w.MinCurrent, intstr.FromString("50%")), sites, true)
	if err != nil {
		minCurrent = sites
	}
	return maxFailed, max(minCurrent, 1)
}

// ReleaseStatus is written by the hub's nodes.
type ReleaseStatus struct {
	Head ReleaseHead `json:"head,omitzero"`
}

// ReleaseHead is what the repository said last.
type ReleaseHead struct {
	Spec   string `json:"spec"`
	Commit string `json:"commit,omitempty"`
	Error  string `json:"error,omitempty"`
}

// Head is the status as far as it is about the present spec. A commit that the spec names stands in for the branch's.
func (r *Release) Head() ReleaseHead {
	switch digest := r.Spec.Digest(); {
	case r.Spec.Commit != "":
		return ReleaseHead{Spec: digest, Commit: r.Spec.Commit}
	case r.Status.Head.Spec != digest:
		return ReleaseHead{Spec: digest}
	}
	return r.Status.Head
}

// Wanted is what the first wave should get, without a serial. Its Commit is empty while that is not known.
func (r *Release) Wanted() ReleaseCommit {
	commit := r.Head().Commit
	return ReleaseCommit{Release: r.Name, Commit: commit, Prune: r.Spec.Prune != "" && strings.HasPrefix(commit, r.Spec.Prune)}
}

// ReleaseCommit is a commit that a hub has approved. A rollback approves an older commit under a greater serial.
type ReleaseCommit struct {
	Release string `json:"release"`
	Serial  int64  `json:"serial"`
	Commit  string `json:"commit"`
	Prune   bool   `json:"prune,omitempty"`
}

// IsCommitHash reports whether a text is the full hash of a commit.
func IsCommitHash(text string) bool {
	return (len(text) == 40 || len(text) == 64) && strings.Trim(text, "0123456789abcdef") == ""
}

// DeepCopyObject implements runtime.Object.
func (r *Release) DeepCopyObject() runtime.Object {
	out := &Release{TypeMeta: r.TypeMeta, Spec: copyOf(r.Spec), Status: r.Status}
	r.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	return out
}
