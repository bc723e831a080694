package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"holon/crdt/state/defaults"
	"holon/node/api/cache"
)

// onlyPod is the path and the UID of the one pod that is ready.
func (s threeNodes) onlyPod() (path, uid string) {
	s.wantPods(0, 1, 1)
	path = inDefault + "pods/" + strings.Fields(s.nodes[0].readyPods()[0])[0]
	return path, cache.UIDOf(s.decode(s.api[0].shows(path)))
}

func TestWhatTheRunningPodOfAWorkloadOwnsStaysAndThenGoesWithIt(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		const lock = inDefault + "configmaps/lock"
		s.api[0].want(http.StatusCreated, "POST "+deploymentsPath, workloadWith("web", 1, templateWith("", "")))
		pod, uid := s.onlyPod()
		s.api[0].want(http.StatusCreated, "POST "+inDefault+"configmaps", fmt.Sprintf(
			`{"metadata": {"name": "lock", "ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": %q, "uid": %q}]}}`, pod[strings.LastIndex(pod, "/")+1:], uid))
		for node := range s.nodes { // the pod's own node too
			s.cutOff(node)
			s.rest()
			s.net.Heal()
			s.rest()
			s.api[node].shows(lock)
		}
		s.api[0].want(http.StatusOK, "DELETE "+pod, "")
		s.rest()
		s.api[0].want(http.StatusNotFound, "GET "+lock, "")
	})
}

func TestAPodIsReadyOnceItsGatesAreOpen(t *testing.T) {
	gated := templateWith("", `"readinessGates": [{"conditionType": "example.com/lb"}],`)
	for path, body := range map[string]string{
		deploymentsPath: workloadWith("web", 1, gated), inDefault + "pods": strings.Replace(gated, `"labels"`, `"name": "web", "labels"`, 1),
	} {
		withThreeNodes(t, func(s threeNodes) {
			c := s.api[0]
			c.want(http.StatusCreated, "POST "+path, body)
			s.wantPods(0, 0, 0)
			pods := s.decode(c.shows(inDefault+"pods", "ReadinessGatesNotReady"))["items"].([]any)
			set := func(status string) {
				c.want(http.StatusOK, "PATCH "+inDefault+"pods/"+cache.MetaString(pods[0].(map[string]any), "name")+"/status",
					`{"status": {"conditions": [{"type": "example.com/lb", "status": "`+status+`"}]}}`, "Content-Type: application/strategic-merge-patch+json")
			}
			set("True")
			s.wantPods(0, 1, 1)
			set("False")
			s.wantPods(0, 0, 0)
			s.decline(defaults.ReadinessGates)
			s.wantPods(0, 1, 1)
		})
	}
}

func TestTheOlderNameOfAPodsAccountCounts(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		const sets = `"serviceAccountName":"operator"`
		s.api[0].says(http.StatusCreated, sets, "POST "+deploymentsPath, workloadWith("web", 0, templateWith("", `"serviceAccount": "operator",`)))
		s.api[0].says(http.StatusOK, `"generation":1`, "PUT "+deploymentsPath+"/web", workloadWith("web", 0, templateWith("", `"serviceAccount": "operator",`)))
	})
}
