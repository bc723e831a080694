package api

import (
	"context"
	"errors"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
)

// ReceiverTester is a Backend that can send test messages.
type ReceiverTester interface {
	// TestReceiver sends a test message or a heartbeat, from another node if this one has no way out.
	TestReceiver(ctx context.Context, test ReceiverTest) (ReceiverTested, error)
}

// ReceiverTest names a stored Receiver, or else describes one with the data of its Secret.
type ReceiverTest struct {
	Name   string             `json:"name,omitempty"`
	Spec   state.ReceiverSpec `json:"spec,omitzero"`
	Secret map[string][]byte  `json:"secret,omitempty"`
}

// ReceiverTested says which node sent a test. If that is not the one that was asked, Failure says why.
type ReceiverTested struct {
	Node    string `json:"node"`
	Failure string `json:"failure,omitempty"`
}

// testReceiver makes the node connect to an address of the caller's choice, so no built-in role but cluster-admin has its resource.
func testReceiver(backend ReceiverTester) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		var test ReceiverTest
		if err := readBackupRequest(w, r, &test); err != nil {
			return err
		}
		result, err := backend.TestReceiver(r.Context(), test)
		if errors.Is(err, ErrBusy) {
			return ofBackend(err, holonResource("notifications"), "")
		} else if err != nil {
			return statusError(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid, "%v", err)
		}
		writeJSON(w, r, http.StatusOK, result)
		return nil
	}
}
