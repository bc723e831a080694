package api

import (
	"errors"
	"fmt"
	"net/http"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// evict serves the eviction subresource of pods, which `kubectl drain` uses.
func (s *Server) evict(w http.ResponseWriter, r *http.Request, t *target) error {
	if r.Method != http.MethodPost {
		return notAllowed(t, r.Method, "")
	}
	body, err := route.ReadBody(w, r)
	if err != nil {
		return err
	}
	eviction := &policyv1.Eviction{}
	if _, err := decode(r, body, kinds.EvictionKind, eviction); err != nil {
		return err
	}
	if eviction.Name != "" && eviction.Name != t.name {
		return apierrors.NewBadRequest(fmt.Sprintf("the eviction is of pod %s, but this path is for pod %s", eviction.Name, t.name))
	}
	opts := eviction.DeleteOptions
	if opts == nil {
		opts = &metav1.DeleteOptions{}
	}
	opts.DryRun = append(opts.DryRun, r.URL.Query()["dryRun"]...)
	if _, err := dryRunOf(opts.DryRun); err != nil {
		return err
	}
	o, err := t.find(s.config.Cache)
	if err != nil {
		return err
	}
	if p := opts.Preconditions; p != nil {
		if err := s.sameObject(t, o, kinds.Deref(p.UID), kinds.Deref(p.ResourceVersion)); err != nil {
			return err
		}
	}
	warnDelete(t, o, opts, warningsTo(w))
	if err := s.config.Backend.Evict(r.Context(), t.namespace, t.name, len(opts.DryRun) > 0); err != nil {
		return ofEviction(err, t)
	}
	status := route.Success()
	status.Code = http.StatusCreated
	writeObject(w, r, http.StatusCreated, &status)
	return nil
}

// ofEviction gives an error of Backend.Evict Kubernetes' words. Clients try again after
// 429, and after nothing else.
func ofEviction(err error, t *target) error {
	var budget *holonv1.BudgetError
	switch {
	case errors.As(err, &budget):
		status := route.TooMany("Cannot evict pod as it would violate the pod's disruption budget.")
		details := status.ErrStatus.Details
		details.RetryAfterSeconds = 0 // as Kubernetes: nobody knows when
		details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: budget.Error()}}
		return status
	case errors.Is(err, holonv1.ErrStays):
		return route.TooMany("Cannot evict pod: %v", err)
	case errors.Is(err, holonv1.ErrTwice):
		return apierrors.NewForbidden(t.kind.GroupResource(), t.name, err)
	}
	return route.ErrorFor(err, t.kind.GroupResource(), t.name)
}
