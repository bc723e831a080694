//go:build remote

package podman

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

const endedWhileRead = "read /proc/14628/cgroup: no such process"

// failingInspections is a Podman whose first inspections of the container "brief" fail with these messages. Then it has exited.
func failingInspections(t *testing.T, messages ...string) (url string) {
	var asked atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Libpod-API-Version", "4.3.1")
		w.Header().Set("Content-Type", "application/json")
		_, path, _ := strings.Cut(r.URL.Path, "/libpod/")
		answer := `{}`
		switch path {
		case "pods/create":
			answer = `{"Id": "pod"}`
		case "pods/pod/json":
			answer = `{"Id": "pod", "InfraContainerID": "infra"}`
		case "containers/infra/json":
			answer = `{"Id": "infra", "Image": "pause", "Path": "/catatonit"}`
		case "info":
			answer = `{"host": {}}`
		case "containers/create":
			answer = `{"Id": "brief"}`
		case "containers/brief/json":
			answer = `{"Id": "brief", "State": {"Status": "exited"}}`
			if i := int(asked.Add(1)) - 1; i < len(messages) {
				w.WriteHeader(http.StatusInternalServerError)
				answer = fmt.Sprintf(`{"message": %q, "response": 500}`, messages[i])
			}
		}
		_, _ = w.Write([]byte(answer))
	}))
	t.Cleanup(service.Close)
	return "tcp://" + strings.TrimPrefix(service.URL, "http://")
}

func TestAContainerMayEndWhileItIsInspected(t *testing.T) {
	for name, inspect := range map[string]func(t *testing.T, url string) error{
		"the trial": func(t *testing.T, url string) error { return TrialContainer(t.Context(), url) },
		"a pod's": func(t *testing.T, url string) error {
			r := &Runtime{link: newLink(url)}
			defer r.link.close()
			_, err := r.inspect(t.Context(), "inspect", "brief")
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			if err := inspect(t, failingInspections(t, endedWhileRead)); err != nil {
				t.Error(err)
			}
			for _, messages := range [][]string{{"database is locked"}, {endedWhileRead, endedWhileRead}} {
				if err := inspect(t, failingInspections(t, messages...)); err == nil || !strings.Contains(err.Error(), messages[0]) {
					t.Errorf("%q was hidden: %v", messages, err)
				}
			}
		})
	}
}
