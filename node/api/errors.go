package api

import (
	"errors"
	"net/http"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/internal/kube/route"
)

// statusOf turns any error into what Kubernetes clients understand.
func statusOf(err error) metav1.Status {
	var known apierrors.APIStatus
	var status metav1.Status
	if errors.As(err, &known) {
		status = known.Status()
	} else {
		status = apierrors.NewInternalError(err).Status()
		status.Message = err.Error()
	}
	status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
	if status.Status == "" {
		status.Status = metav1.StatusFailure
	}
	if status.Code == 0 {
		status.Code = http.StatusInternalServerError
	}
	return status
}

// notServed is the answer for a path that means nothing here, in the words that
// clients look for. They read the details without asking whether there are some.
func notServed() error {
	return notServedAs("the server could not find the requested resource")
}

func notServedAs(words string) error {
	err := route.Error(http.StatusNotFound, metav1.StatusReasonNotFound, "%s", words)
	err.ErrStatus.Details = &metav1.StatusDetails{}
	return err
}

func notAllowed(t *target, verb, why string) error {
	err := apierrors.NewMethodNotSupported(t.kind.GroupResource(), verb)
	if why != "" {
		err.ErrStatus.Message += ": " + why
	}
	return err
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	status := statusOf(err)
	if status.Details != nil && status.Details.RetryAfterSeconds > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(status.Details.RetryAfterSeconds)))
	}
	writeObject(w, r, int(status.Code), &status)
}
