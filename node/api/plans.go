package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
)

// RebalanceMovesMax bounds what one rebalance may ask for.
const RebalanceMovesMax = 1000

// Planner says why slots are where they are, and where they could be.
type Planner interface {
	// Why explains the placement of a workload, from this node's own state.
	Why(ctx context.Context, k cache.Key) (Why, error)
	// Rebalance moves so many homes at most from crowded to emptier nodes, or says which it
	// would. It fails with ErrStays where the majority is not seen.
	Rebalance(ctx context.Context, most int, dryRun bool) (Rebalanced, error)
	// WhatIf says, from what this node has, what would become of slots without nodes.
	WhatIf(ctx context.Context, lose []string) (WhatIf, error)
}

// RebalanceRequest asks for at most MaxMoves moves, or for what they would be.
type RebalanceRequest struct {
	MaxMoves int  `json:"maxMoves"`
	DryRun   bool `json:"dryRun,omitempty"`
}

// planHandlers serve `holon why`, `holon rebalance` and `holon what-if`.
type planHandlers struct {
	backend Planner
	backups func() (*backupLedger, error)
}

func (h planHandlers) why(w http.ResponseWriter, r *http.Request) error {
	key, k := objectOf(r)
	if k == nil {
		return notServed()
	}
	why, err := h.backend.Why(r.Context(), key)
	if err != nil {
		return ofBackend(err, k.GroupResource(), key.Name)
	}
	writeJSON(w, r, http.StatusOK, why)
	return nil
}

func (h planHandlers) rebalance(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var req RebalanceRequest
	if err := json.Unmarshal(body, &req); err != nil || req.MaxMoves < 1 || req.MaxMoves > RebalanceMovesMax {
		return apierrors.NewBadRequest(fmt.Sprintf("the body is to be a RebalanceRequest with maxMoves of 1 to %d", RebalanceMovesMax))
	}
	answer, err := h.backend.Rebalance(r.Context(), req.MaxMoves, req.DryRun)
	if err != nil {
		return ofPlanning(err, "rebalance")
	}
	writeJSON(w, r, http.StatusOK, answer)
	return nil
}

func (h planHandlers) whatIf(w http.ResponseWriter, r *http.Request) error {
	lose := r.URL.Query()["lose"]
	if len(lose) == 0 {
		return apierrors.NewBadRequest("specify the nodes to lose: ?lose=NODE&lose=NODE")
	}
	answer, err := h.backend.WhatIf(r.Context(), lose)
	if err != nil {
		return ofPlanning(err, "whatif")
	}
	backups, err := h.backups()
	if err == nil {
		err = backups.addLosses(&answer)
	}
	if err != nil {
		return err
	}
	writeJSON(w, r, http.StatusOK, answer)
	return nil
}

func ofPlanning(err error, what string) error {
	switch {
	case errors.Is(err, ErrStays):
		return apierrors.NewServiceUnavailable(strings.TrimPrefix(err.Error(), ErrStays.Error()+": "))
	case errors.Is(err, ErrNotFound):
		return apierrors.NewBadRequest(err.Error())
	}
	return ofBackend(err, holonResource(what), "")
}

// Why is the answer to `holon why`.
type Why struct {
	Kind      string    `json:"kind"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name"`
	Node      string    `json:"answeredBy"` // the node whose view this is
	Scheduler string    `json:"scheduler"`
	Standbys  []string  `json:"standbys"`
	Majority  bool      `json:"majorityView"`
	Slots     []WhySlot `json:"slots"`
	Reasons   []string  `json:"reasons"` // for the workload as a whole
	// Pods are those that a Service selects, each with whether it gets connections, and why.
	Pods []string `json:"pods,omitempty"`
	// Volumes are the replicated ones of a workload's pods, or that of a claim.
	Volumes []view.Replicated `json:"volumes,omitempty"`
}

// WhySlot explains one slot of a workload.
type WhySlot struct {
	Index   state.SlotIndex `json:"index"`
	Home    string          `json:"home,omitempty"`
	Term    uint64          `json:"term,omitempty"`
	StandIn string          `json:"standIn,omitempty"` // while it stands in
	Runs    []string        `json:"runs"`              // "web-abc-x1y2z on n3: Running", and why what does not run does not
	Reasons []string        `json:"reasons"`
	// Holder is the node in reach that holds the slot's lease, if its workload runs at most once.
	Holder string `json:"leaseHolder,omitempty"`
	Fence  uint64 `json:"fence,omitempty"`
}

// Rebalanced is the answer to `holon rebalance`.
type Rebalanced struct {
	Node   string `json:"answeredBy"`
	DryRun bool   `json:"dryRun,omitempty"`
	Moves  []Move `json:"moves"`
}

// Move is a slot that gets another home.
type Move struct {
	Kind      string          `json:"kind"`
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	From      string          `json:"from"`
	To        string          `json:"to"`
	Why       string          `json:"why"`
}

// WhatIf is the answer to `holon what-if`.
type WhatIf struct {
	Node string   `json:"answeredBy"`
	Lose []string `json:"lose"`
	// Majority: more than half of the members would be seen, so homes would move.
	Majority bool   `json:"majorityView"`
	Fits     bool   `json:"fits"` // every slot would run somewhere
	Slots    []Fate `json:"slots"`
	// NoQuorum: the voters would have no majority.
	NoQuorum bool `json:"noQuorum,omitempty"`
	// Data are the claims whose only data is on these nodes, and BackupTargets those that are directories on them.
	Data          []LostData `json:"data"`
	BackupTargets []string   `json:"backupTargets,omitempty"`
	// Replicated are the replicated volumes that have an image on these nodes.
	Replicated []VolumeFate `json:"replicated,omitempty"`
}

// VolumeFate is what would become of a replicated volume. State is degraded, fails over, needs promotion, writes wait or lost.
type VolumeFate struct {
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	State     string `json:"state"`
	From      string `json:"from"` // its primary
	// To would take over by itself, AfterSeconds after the primary fell silent.
	To           string  `json:"to,omitempty"`
	AfterSeconds float64 `json:"afterSeconds,omitempty"`
	// Left are the nodes that would still have a usable image.
	Left []string `json:"left,omitempty"`
	Why  string   `json:"why"`
}

// Fate is what would become of a slot that a lost node runs. State is moves, waits
// (nobody has room or fits), stays (with its lost home) or stopped.
type Fate struct {
	Kind      string          `json:"kind"`
	Namespace string          `json:"namespace"`
	Name      string          `json:"name"`
	Slot      state.SlotIndex `json:"slot"`
	From      string          `json:"from"`
	To        string          `json:"to,omitempty"`
	StandIn   bool            `json:"standIn,omitempty"` // and not for good
	State     string          `json:"state"`
	Why       string          `json:"why"`
}
