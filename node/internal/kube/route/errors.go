package route

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// ErrorFor gives an error of the node, see holonv1, the meaning it has for one object.
func ErrorFor(err error, gr schema.GroupResource, name string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled), errors.As(err, new(apierrors.APIStatus)):
		return err
	case errors.Is(err, holonv1.ErrNotFound):
		return apierrors.NewNotFound(gr, name)
	case errors.Is(err, holonv1.ErrExists):
		return apierrors.NewAlreadyExists(gr, name)
	case errors.Is(err, holonv1.ErrConflict):
		return apierrors.NewConflict(gr, name, err)
	case errors.Is(err, holonv1.ErrInvalid):
		return Error(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, "%s %q is invalid: %s", gr, name, strings.TrimPrefix(err.Error(), holonv1.ErrInvalid.Error()+": "))
	case errors.Is(err, holonv1.ErrDenied):
		return Error(http.StatusForbidden, metav1.StatusReasonForbidden, "%v", err)
	case errors.Is(err, holonv1.ErrBusy):
		return TooMany("%v", err)
	case errors.Is(err, holonv1.ErrNoRoom):
		return Error(http.StatusInsufficientStorage, "InsufficientStorage", "%v", err)
	case errors.Is(err, holonv1.ErrUnknown):
		return apierrors.NewTimeoutError(err.Error(), 1)
	case errors.Is(err, holonv1.ErrNoQuorum), errors.Is(err, holonv1.ErrSealed), errors.Is(err, holonv1.ErrNotDurable), errors.Is(err, holonv1.ErrUnreachable), errors.Is(err, context.DeadlineExceeded):
		return apierrors.NewServiceUnavailable(err.Error())
	}
	return apierrors.NewInternalError(err)
}

// Error is a Kubernetes status in any words.
func Error(code int, reason metav1.StatusReason, format string, args ...any) *apierrors.StatusError {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: int32(code), Reason: reason, Message: fmt.Sprintf(format, args...),
	}}
}

// TooMany tells a client to try again in a second.
func TooMany(format string, args ...any) *apierrors.StatusError {
	err := Error(http.StatusTooManyRequests, metav1.StatusReasonTooManyRequests, format, args...)
	err.ErrStatus.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
	return err
}

// Resource is one of holon's own API group.
func Resource(name string) schema.GroupResource {
	return schema.GroupResource{Group: kinds.HolonGroup, Resource: name}
}

// Success answers a request that leaves nothing to show.
func Success() metav1.Status {
	return metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: metav1.StatusSuccess}
}

// Words is what an error says beyond the error of holonv1 that it wraps.
func Words(err, wrapped error) string { return strings.TrimPrefix(err.Error(), wrapped.Error()+": ") }

// OfVolume is ErrorFor a volume. One that stays as it is answers 409.
func OfVolume(err error, name string) error {
	if errors.Is(err, holonv1.ErrStays) {
		return Error(http.StatusConflict, metav1.StatusReasonConflict, "%s", Words(err, holonv1.ErrStays))
	}
	return ErrorFor(err, Resource("volumes"), name)
}

// OfClaim is the Row.Errors of a route about the data of the claim {namespace}/{name}.
func OfClaim(c *Call, err error) error {
	if errors.Is(err, holonv1.ErrNotFound) {
		return ErrorFor(err, schema.GroupResource{Resource: state.Claims}, c.Name())
	}
	return OfVolume(err, c.Name())
}

// OfPlanning is the Row.Errors of a route that needs a majority of the members in reach.
func OfPlanning(c *Call, err error) error {
	switch {
	case errors.Is(err, holonv1.ErrStays):
		return apierrors.NewServiceUnavailable(Words(err, holonv1.ErrStays))
	case errors.Is(err, holonv1.ErrNotFound):
		return apierrors.NewBadRequest(err.Error())
	}
	return ErrorFor(err, Resource(Segments(c.row.Path)[0]), "")
}
