package live

import (
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// The commits of the releases.
const firstRelease, secondRelease, thirdRelease, lastRelease = "2738428", "921c3eb", "de1bc2fc", "6b16eacf"

// releasedProgram is the holon of a release, which make builds from the history of this clone, and
// what its nodes show as their kubeletVersion.
func releasedProgram(t *testing.T, commit string) (program, version string) {
	t.Helper()
	testenv.Need(t, realNodes, testenv.Release(commit))
	program = testenv.Bin("released", commit)
	r := execute(t, "", program, "version")
	words := strings.Fields(r.out)
	if len(words) < 2 {
		t.Fatalf("%s version: %v", program, r)
	}
	return program, "holon-" + words[1]
}

// A node of the released version and newer ones share a cluster. What the older one would
// misread waits, and what it replaces runs on; once that node is updated, from its own disk, all runs.
func TestNodesOfTwoVersions(t *testing.T) {
	old, version := releasedProgram(t, firstRelease)
	n := up(t, 3, "process")
	const template = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {HOST containers: [{name: c, image: x, command: [sleep, "1000"]}]}
`
	n.must("kill", "n3")
	if r := execute(t, "", old, "testnet", "start", "n3", "--dir", n.at("net")); r.code != 0 {
		t.Fatalf("the released version does not start on what this one stored: %v", r)
	}
	n.awaitOutput("n1", version+" True", "get", "node", "n3", "-o", `jsonpath={.status.nodeInfo.kubeletVersion} {.status.conditions[?(@.type=="Ready")].status}`)
	n.apply("n3", strings.Replace(template, "HOST ", "", 1))
	n.on("n1", "rollout", "status", "deploy/web", "--timeout", "60s")
	n.apply("n1", strings.Replace(template, "HOST", "hostNetwork: true,", 1))
	host := []string{"get", "pods", "-l", "app=web", "-o", "jsonpath={.items[*].spec.hostNetwork}"}
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
		for _, node := range []string{"n1", "n3"} {
			if said := n.on(node, host...); said != "" {
				t.Fatalf("%s shows pods with the host's network beside a node that would run them without: %q", node, said)
			}
		}
	}
	if said := n.on("n2", "status"); !strings.Contains(said, "The version of holon on n3 is too old") {
		t.Errorf("nobody says whom it waits for:\n%s", said)
	}
	n.must("kill", "n3")
	n.must("start", "n3")
	for _, node := range n.names() {
		n.awaitOutput(node, "true true true", host...)
	}
}

// A large mesh dials, gossips and probes differently from the released version. Both must get along while it is updated node by node.
func TestALargeClusterIsUpdated(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	const size = 20
	old, version := releasedProgram(t, firstRelease)
	f := upFleet(t, old, size)
	all := side{f.nodes, sleepers{replicas: 2 * size}}
	update := func(nodes []string) {
		for _, node := range nodes {
			f.do("kill", node, "--daemon-only")
			f.do("start", node)
		}
		f.settle("the replicas after updating "+strings.Join(nodes, ","), all)
	}
	stillReleased := func(want int) {
		versions := f.on("n1", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
		if strings.Count(versions, version) != want {
			t.Fatalf("want %d nodes of the released version: %s", want, versions)
		}
	}
	f.deploy("n1", all.want)
	f.settle("the first replicas", all)
	update(f.nodes[:size/2])
	stillReleased(size / 2)

	f.verdicts(nil)
	for _, away := range [][]string{f.nodes[:size/2], f.nodes[size/3 : size*2/3]} { // between the versions, then across both
		cut := side{away, all.want}
		all.want.version++
		f.do("partition", strings.Join(away, ","))
		f.deploy(f.nodes[size-1], all.want)
		f.settle("the replicas on each side", cut, side{others(f.nodes, away...), all.want})
		f.do("heal")
		f.settle("the replicas after the heal", all)
		right, wrong := f.verdicts(away)
		t.Logf("without %v: %d true and %d false verdicts", away, right, len(wrong))
	}
	update(f.nodes[size/2:])
	stillReleased(0)
}

// An update changes no default: a cluster that the released version founded is told once what there is to adopt.
func TestAnUpdatedClusterKeepsItsDefaults(t *testing.T) {
	const advice = "There are new defaults for this cluster"
	old, _ := releasedProgram(t, firstRelease)
	f := upFleet(t, old, 1)
	f.do("kill", "n1", "--daemon-only")
	f.do("start", "n1")
	if said := f.on("n1", "status"); strings.Count(said, advice) != 1 {
		t.Errorf("status should mention the new defaults once:\n%s", said)
	}
	if said := f.on("n1", "defaults"); strings.Contains(said, " adopted ") {
		t.Errorf("the update has adopted a default:\n%s", said)
	}
	f.on("n1", "defaults", "adopt")
	if said := f.on("n1", "status"); strings.Contains(said, advice) {
		t.Errorf("status goes on after all is adopted:\n%s", said)
	}
	if said := up(t, 1, "process").on("n1", "defaults"); strings.Contains(said, "undecided") {
		t.Errorf("a new cluster lacks a default:\n%s", said)
	}
}
