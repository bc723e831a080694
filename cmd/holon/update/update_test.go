package update

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/cmd/holon/client"
)

type condition struct{ down, notReady, podNotReady bool }

// fakeNode is n1, with one pod.
type fakeNode struct {
	now, restarted condition
	holder         string
	rival          string   // wins if n1 claims the turn
	queue          []string // have the turn first, for 45 s each
	began          time.Time
	restarts       int
}

func (n *fakeNode) Get(_ context.Context, path string, _ url.Values, out any) error {
	object := func(notReady bool) string {
		return fmt.Sprintf(`{"metadata": {"name": "web"}, "status": {"conditions": [{"type": "Ready", "status": %q}]}}`,
			map[bool]string{false: "True", true: "False"}[notReady])
	}
	holder := n.holder
	if at := int(time.Since(n.began) / (45 * time.Second)); at < len(n.queue) {
		holder = n.queue[at]
	}
	switch {
	case n.now.down:
		return client.ErrUnreachable
	case path == leasePath && holder == "":
		return apierrors.NewNotFound(schema.GroupResource{}, leaseName)
	}
	return json.Unmarshal([]byte(map[string]string{
		client.StatusPath: `{"node": "n1"}`,
		nodesPath + "/n1": object(n.now.notReady),
		"/api/v1/pods":    `{"items": [` + object(n.now.podNotReady) + `]}`,
		leasePath:         `{"spec": {"holderIdentity": "` + holder + `"}}`,
	}[path]), out)
}

func (n *fakeNode) Do(_ context.Context, r client.Request) ([]byte, error) {
	switch {
	case r.Method == http.MethodDelete:
		n.holder = ""
	case n.rival != "":
		n.holder = n.rival
	default:
		n.holder = "n1"
	}
	return nil, nil
}

func (n *fakeNode) restart(context.Context) error {
	n.now = n.restarted
	n.restarts++
	return nil
}

func TestUpdate(t *testing.T) {
	down, notReady, badPod := condition{down: true}, condition{notReady: true}, condition{podNotReady: true}
	for name, c := range map[string]struct {
		node                                 fakeNode
		force, current, crashed, interrupted bool

		restarts    int
		holder, err string
	}{
		"all is well":            {restarts: 1},
		"a long queue moves":     {node: fakeNode{queue: []string{"n2", "n3", "n4"}}, restarts: 1},
		"another node is stuck":  {node: fakeNode{holder: "n2"}, holder: "n2", err: "n2 has not finished"},
		"and is passed over":     {node: fakeNode{holder: "n2"}, force: true, restarts: 1},
		"a rival wins the merge": {node: fakeNode{rival: "n2"}, holder: "n2", err: "n2 has not finished"},
		"force does not fight":   {node: fakeNode{rival: "n2"}, force: true, restarts: 1, holder: "n2"},
		"it does not start":      {node: fakeNode{restarted: down}, restarts: 1, holder: "n1", err: "journalctl"},
		"it stays NotReady":      {node: fakeNode{restarted: notReady}, restarts: 1, holder: "n1", err: "NotReady"},
		"a pod breaks":           {node: fakeNode{restarted: badPod}, restarts: 1, holder: "n1", err: "web is no longer ready"},
		"a pod was broken":       {node: fakeNode{now: badPod, restarted: badPod}, restarts: 1},
		"the way back":           {node: fakeNode{now: down, holder: "n1"}, crashed: true, restarts: 1},
		"it does not answer":     {node: fakeNode{now: down}, err: "--force"},
		"a second run finishes":  {node: fakeNode{holder: "n1"}, current: true},
		"nothing to do":          {node: fakeNode{holder: "n2"}, current: true, holder: "n2"},
		"Ctrl-C frees the turn":  {interrupted: true, err: "canceled"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if c.interrupted {
					time.AfterFunc(mergeDelay/2, cancel)
				}
				c.node.began = time.Now()
				u := updater{
					app: &client.App{Out: io.Discard, Err: io.Discard}, force: c.force, timeout: time.Minute,
					node: &c.node, restart: c.node.restart, running: !c.crashed, current: c.current,
				}
				if err := u.run(ctx); (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("error %v, want %q", err, c.err)
				}
				if c.node.restarts != c.restarts || c.node.holder != c.holder {
					t.Errorf("%d restarts and the turn of %q, want %d and %q", c.node.restarts, c.node.holder, c.restarts, c.holder)
				}
			})
		})
	}
}
