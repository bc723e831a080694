package live

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stored returns the objects of the manifests as a node serves them, without what changes by itself.
func stored(t *testing.T, r result) (objects []string) {
	t.Helper()
	var list struct{ Items []map[string]any }
	if err := json.Unmarshal([]byte(r.out), &list); err != nil || r.code != 0 {
		t.Fatalf("%v: %v", err, r)
	}
	for _, o := range list.Items {
		delete(o, "status")
		delete(o["metadata"].(map[string]any), "resourceVersion")
		text, _ := json.Marshal(o)
		objects = append(objects, string(text))
	}
	return objects
}

// defaultsShown are those of Services and namespaces, which releases before 0.3.0 did not show.
const defaultsShown = `"kubernetes.io/metadata.name":"shop",|"(in|ex)ternalTrafficPolicy":"Cluster",|"ipFamilies":\["IPv4"\],"ipFamilyPolicy":"SingleStack",|"sessionAffinity":"None",`

// A node has no peer here to fetch anything from, so all that it shows after the update comes from the disk that the release wrote.
func TestDataOfEveryReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	for _, release := range []struct {
		commit    string
		manifests []string
		changes   string // what the changelog says an update changes
	}{
		{firstRelease, []string{"0.1.0.yaml"}, "|" + clusterAddress},
		{secondRelease, []string{"0.1.0.yaml", "0.2.0.yaml"}, ``},
		{thirdRelease, []string{"0.1.0.yaml", "0.2.0.yaml"}, ``},
		{lastRelease, []string{"0.1.0.yaml", "0.2.0.yaml"}, ``},
	} {
		t.Run(release.commit, func(t *testing.T) {
			t.Parallel()
			old, _ := releasedProgram(t, release.commit)
			n := upWith(t, old, 1, "process")
			var names []string
			for _, file := range release.manifests {
				names = append(names, strings.Fields(n.on("n1", "apply", "-f", "testdata/"+file, "-o", "name"))...)
			}
			get := append([]string{"get", "-n", "shop", "-o", "json"}, names...)
			inVolume := func(script string) []string {
				return []string{"exec", "-n", "shop", "db-0", "--", "sh", "-c", `cd "$HOLON_POD_DIR/data" && ` + script}
			}
			n.awaitOutput("n1", "", inVolume("echo kept >f")...)
			before := stored(t, n.ask("n1", get...))
			n.on("n1", "snapshot", "save", n.at("old.snap"))

			n.must("kill", "n1")
			n.must("start", "n1")
			after := stored(t, n.ask("n1", get...))
			if len(before) != len(names) || len(after) != len(names) {
				t.Fatalf("%d objects before the update and %d after it, want %d", len(before), len(after), len(names))
			}
			changes := regexp.MustCompile(defaultsShown + release.changes)
			for i := range before {
				if changes.ReplaceAllString(before[i], "") != changes.ReplaceAllString(after[i], "") {
					t.Errorf("before the update: %s\nafter it: %s", before[i], after[i])
				}
			}
			n.awaitOutput("n1", "kept", inVolume("cat f")...)

			n.on("n1", "delete", "-n", "shop", "configmap/conf", "secret/pw")
			n.on("n1", "snapshot", "restore", n.at("old.snap"), "-n", "shop", "--objects", "configmap/conf,secret/pw", "--yes",
				"--identity", n.at("net", "n1", "identity.json"))
			n.awaitOutput("n1", "AAEC/w==", "get", "-n", "shop", "configmap/conf", "-o", "jsonpath={.binaryData.blob}")
			n.awaitOutput("n1", "czNjcmV0IHZhbHVl", "get", "-n", "shop", "secret/pw", "-o", "jsonpath={.data.password}")
		})
	}
}

// Three nodes of a release are updated one by one, and every pod keeps its process.
func TestPodsRunOnThroughAnUpdate(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{secondRelease, thirdRelease, lastRelease} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			updateUnderPods(t, commit)
		})
	}
}

func updateUnderPods(t *testing.T, commit string) {
	old, oldVersion := releasedProgram(t, commit)
	f := upFleet(t, old, 3)
	all := side{f.nodes, sleepers{replicas: 6}}
	f.deploy("n1", all.want)
	f.settle("the first replicas", all)
	sleeping := func() (pids []int) {
		for _, pid := range processes() {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
			env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
			if string(name) == "sleep\n" && strings.Contains(string(env), "HOLON_POD_DIR="+f.at("net")+"/") {
				pids = append(pids, pid)
			}
		}
		slices.Sort(pids)
		return pids
	}
	before := sleeping()
	for i, node := range f.nodes {
		f.do("kill", node, "--daemon-only")
		f.do("start", node)
		f.settle("the replicas after updating "+node, all)
		versions := f.on("n3", "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}")
		if want := len(f.nodes) - 1 - i; strings.Count(versions, oldVersion) != want {
			t.Errorf("after updating %s, want %d nodes of %s: %s", node, want, oldVersion, versions)
		}
		kept := f.await("the pods' first processes after updating "+node, func() error { // a stand-in may run for a moment
			if after := sleeping(); len(before) != all.want.replicas || !slices.Equal(before, after) {
				return fmt.Errorf("they were %v, and are %v", before, after)
			}
			return nil
		})
		if !kept {
			return
		}
	}
}

// Halfway through an update, what one node asks of another works in both directions: votes, exec, and moving a volume.
func TestOldAndNewNodesServeEachOther(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{thirdRelease, lastRelease} {
		t.Run(commit, func(t *testing.T) { serveEachOther(t, commit) })
	}
}

func serveEachOther(t *testing.T, commit string) {
	const updated, released = "n1", "n2"
	old, _ := releasedProgram(t, commit)
	n := upWith(t, old, 2, "process")
	n.must("kill", updated, "--daemon-only")
	n.must("start", updated)
	n.apply(released, `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, annotations: {holon.dev/at-most-once: "true"}}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: x, command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}]
`)
	inVolume := func(script string) []string {
		return []string{"exec", "db-0", "--", "sh", "-c", `cd "$HOLON_POD_DIR/data" && ` + script}
	}
	n.awaitOutput(released, "", inVolume("echo kept >f")...)
	at := n.on(released, "get", "pod", "db-0", "-o", "jsonpath={.spec.nodeName}")
	for range 2 {
		to := others([]string{updated, released}, at)[0]
		n.awaitOutput(to, "kept", inVolume("cat f")...)
		n.on(to, "volume", "move", "data-db-0", to)
		n.awaitOutput(at, to, "get", "pod", "db-0", "-o", "jsonpath={.spec.nodeName}")
		n.awaitOutput(at, "kept", inVolume("cat f")...)
		at = to
	}
}
