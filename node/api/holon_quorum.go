package api

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// QuorumKeeper is a Backend that knows the cluster's voters.
type QuorumKeeper interface {
	// Quorum is who votes and who holds which pod's lease, as this node sees it.
	Quorum() Quorum
	// RecoverQuorum chooses new voters among the members in reach, or says which it would. It fails with ErrInvalid
	// while the present ones can agree.
	RecoverQuorum(ctx context.Context, dryRun bool) (QuorumRecovered, error)
}

// Quorum is the answer to `holon quorum`.
type Quorum struct {
	Node    string `json:"answeredBy"`
	Members int    `json:"members"` // with witnesses
	// Voters is empty until the cluster has some. Next are those that are taking over from them.
	Voters []Voter `json:"voters"`
	Next   []Voter `json:"next,omitempty"`
	// InReach says that enough voters answer to agree on something, LostForGood that they never will again.
	InReach     bool `json:"inReach"`
	LostForGood bool `json:"lostForGood,omitempty"`
	// Awaits are the members for which a cluster without voters waits: to be in reach, or to be updated.
	Awaits     []string `json:"awaits,omitempty"`
	Recoveries uint32   `json:"recoveries,omitempty"`
	// CalmSeconds is for how much longer no pod gets a lease after a recovery.
	CalmSeconds int64 `json:"calmSeconds,omitempty"`
	// Pods are those that hold a lease or wait for one, as far as the user may list them.
	Pods []LeasedPod `json:"pods"`
}

// Voter is a member that votes.
type Voter struct {
	Name    string `json:"name"`
	InReach bool   `json:"inReach"`
	Lost    bool   `json:"lost,omitempty"` // for good: it has left, or no longer has the database with which it voted
	Witness bool   `json:"witness,omitempty"`
}

// LeasedPod is a pod that runs at most once. It has either a Fence or Waits.
type LeasedPod struct {
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	Node      string          `json:"node"`
	Fence     uint64          `json:"fence,omitempty"`
	Waits     string          `json:"waits,omitempty"` // for what, in words
	// Unheard says that its node is out of reach, so this is only what it said last.
	Unheard bool `json:"unheard,omitempty"`
}

// QuorumRecovery asks for new voters, or for who they would be.
type QuorumRecovery struct {
	DryRun bool `json:"dryRun,omitempty"`
	// AcceptTwoCopies must be set otherwise, so that no empty request recovers.
	AcceptTwoCopies bool `json:"acceptTwoCopies,omitempty"`
}

// QuorumRecovered is the answer to a QuorumRecovery.
type QuorumRecovered struct {
	Node   string   `json:"answeredBy"`
	DryRun bool     `json:"dryRun,omitempty"`
	Former []Voter  `json:"former"`
	Voters []string `json:"voters"`
}

// quorumHandlers serve `holon quorum`.
type quorumHandlers struct {
	backend  QuorumKeeper
	rightsOf func(*http.Request) func(view.Right) bool
}

func (h quorumHandlers) show(w http.ResponseWriter, r *http.Request) error {
	q, may := h.backend.Quorum(), h.rightsOf(r)
	q.Pods = slices.DeleteFunc(q.Pods, func(p LeasedPod) bool { return !may(view.ListRight(state.Pods, p.Namespace)) })
	writeJSON(w, r, http.StatusOK, q)
	return nil
}

func (h quorumHandlers) recoverVoters(w http.ResponseWriter, r *http.Request) error {
	var ask QuorumRecovery
	if err := readAsk(w, r, &ask); err != nil {
		return err
	}
	if !ask.DryRun && !ask.AcceptTwoCopies {
		return apierrors.NewBadRequest("if the former voters are alive elsewhere, a recovery lets pods run twice: set acceptTwoCopies, or dryRun")
	}
	answer, err := h.backend.RecoverQuorum(r.Context(), ask.DryRun)
	if errors.Is(err, ErrInvalid) {
		return statusError(http.StatusConflict, metav1.StatusReasonConflict, "%s", strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
	}
	if err != nil {
		return ofPlanning(err, "quorum")
	}
	writeJSON(w, r, http.StatusOK, answer)
	return nil
}

// adviseAtMostOnce says what a cluster with only one voter can do for a workload that runs at most once. Unlike other
// advice, it is also given when only the annotation is new. oldValue is nil for a new object.
func (s *Server) adviseAtMostOnce(k *kinds.Kind, value, oldValue map[string]any, warn *warnings) {
	keeper, ok := s.config.Backend.(QuorumKeeper)
	if resource := k.Key(); !ok || resource == state.DaemonSets || resource != state.CronJobs && !state.IsWorkload(resource) {
		return
	}
	term := kinds.LeaseTerm(value)
	if term == 0 || term == kinds.LeaseTerm(oldValue) && reflect.DeepEqual(value["spec"], oldValue["spec"]) {
		return
	}
	q, voter := keeper.Quorum(), "the one voter"
	if len(q.Voters) == 1 {
		voter = q.Voters[0].Name + ", the one voter,"
	}
	const more = "add a third node, or a witness with 'holon up --witness --join TOKEN'"
	switch q.Members {
	case 1:
		warn.add("its pods never run twice, but with one member they have nowhere to fail over; for that, add a second node, and then %s", more)
	case 2:
		warn.add("its pods never run twice, but with two members they run only where %s can be reached, so they fail over "+
			"only when the other node is lost; to survive the loss of either, %s", voter, more)
	}
}
