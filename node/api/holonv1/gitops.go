package holonv1

// A node applies a commit by running its own program as `holon follow apply`, with a GitOrder on standard input. It prints a
// GitOutcome. Both ends are the same build, so neither is a format that has to last.

// GitSocket is where that program finds the node's socket once it has confined itself to its working directory.
const GitSocket = "/holon.sock"

// GitOrder is one checkout to read or to apply.
type GitOrder struct {
	Source     string `json:"source,omitempty"` // NAMESPACE/NAME
	SourceUID  string
	User       string // as whom every request is sent
	Namespace  string // as -n
	Root, Path string // the checkout, and what is followed in it
	Check      bool   // only read
	Prune      bool
	Applied    []GitObject       // by earlier runs
	Others     map[string]string // the other sources, as NAMESPACE/NAME by UID
	EnvSecret  string            // NAMESPACE/NAME of the Secret with the variables; empty: none
	Values     map[string]string // nil: the source has none
	ValuesFrom string            // NAMESPACE/NAME of the ConfigMap that some are from, which the commit must not have
	Release    bool              // the commit must not have what links a site to its hub
	Beside     bool              // manifests in the directories of Compose projects are read
}

// GitObject is an object that has a GitSource's mark.
type GitObject struct {
	APIVersion, Kind, Resource, Namespace, Name string
	// Lost are the texts that were applied to it on another side of a split, and whose annotation has lost the merge.
	Lost []string
	// Lasts says that objects of its kind are never pruned. Owns names one of such a kind that would be deleted with it.
	Lasts bool
	Owns  string
}

// GitOutcome is what a run that did not fail has done.
type GitOutcome struct {
	Objects, Unpruned int32
	Pruned            []string
	Marks             []string      // after a check: of the objects that the commit has
	Workloads         []GitWorkload // after a check of a release
}

// GitWorkload is a workload of a commit, with what it takes to get its images.
type GitWorkload struct {
	Resource, Namespace, Name string
	Images, NeverPulled       []string
	Account                   string   // empty: the default
	Secrets                   []string // its own imagePullSecrets
}
