package real

import (
	"context"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

func TestTheOperatorGatekeepersSidecarFailsOverWithoutIt(t *testing.T) {
	made := operatorsMade(t)
	s, _ := newBareSite(t, 0)
	s.load("gatekeeper", "/manager")
	s.found()
	s.install(made+"/modules/gatekeeper/deploy/gatekeeper.yaml", `image: \S+/gatekeeper:v[\d.]+`, "image: localhost/gatekeeper:test",
		"imagePullPolicy: Always", "imagePullPolicy: IfNotPresent", "replicas: 3", "replicas: 1")
	const webhook = "deployment/gatekeeper-controller-manager"
	s.run(s.nodes[0], "rollout", "status", "-n", "gatekeeper-system", webhook)
	// As published, a call that fails is ignored. Here it would stop the pod.
	s.run(s.nodes[0], "patch", "mutatingwebhookconfiguration/gatekeeper-mutating-webhook-configuration", "-p",
		`{"webhooks": [{"name": "mutation.gatekeeper.sh", "failurePolicy": "Fail", "timeoutSeconds": 10, "objectSelector": {"matchLabels": {"sidecar": "wanted"}}}]}`)
	s.install("testdata/operators/sidecar.yaml")
	tryPod := shell(s.nodes[0], "HOME=%s %s --kubeconfig %s/kubeconfig run bare --image none --labels sidecar=wanted --dry-run=server -o 'jsonpath={.spec.containers[*].name}'",
		s.dir, testenv.Bin("kubectl"), s.nodes[0].DataDir())
	s.until("Gatekeeper knows the mutation", "bare sidecar", tryPod)

	s.install("testdata/operators/injected.yaml")
	// Only the sidecar listens, and it answers with its host's name.
	answers := func(door *hosts.Host) func(context.Context) (string, error) {
		return shell(s.visitor, "curl --silent --max-time 5 http://%s:30082/", door.Address())
	}
	s.until("the Deployment's pod has the sidecar", "sidecar on ", answers(s.nodes[0]))
	s.run(s.nodes[0], "rollout", "status", "deployment/injected")
	if containers := s.run(s.nodes[0], "get", "deployment/injected", "-o", "jsonpath={.spec.template.spec.containers[*].name}"); containers != "main" {
		t.Errorf("the user's template has the containers %q", containers)
	}

	s.run(s.nodes[0], "scale", "-n", "gatekeeper-system", webhook, "--replicas", "0")
	s.until("the webhook is down", "failed calling webhook", failure(tryPod))
	first, err := s.fabric.Host(s.run(s.nodes[0], "get", "pods", "-l", "app=injected", "-o", "jsonpath={.items[*].spec.nodeName}"))
	s.check(err)
	s.check(hosts.Blackout(t.Context(), first))
	s.nodes = s.besides(first)
	s.until("the pod is back with its sidecar", "sidecar on ", answers(s.nodes[0]))
	page, err := answers(s.nodes[0])(t.Context())
	s.check(err)
	s.until("the other node shows it so", "main sidecar", holon(s.nodes[1], "get", "pods", "-l", "app=injected",
		"--field-selector", "spec.nodeName="+strings.TrimSpace(strings.TrimPrefix(page, "sidecar on ")), "-o", "jsonpath={.items[*].status.containerStatuses[?(@.ready==true)].name}"))
}
