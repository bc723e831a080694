package live

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// apiClient is a pod with a token, a volume, and a node of its own.
const apiClient = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: NODE}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: NODE, labels: {app: client}}
spec:
  nodeName: NODE
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: NODE}}
  - name: api
    projected: {sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]}
  containers:
  - {name: main, image: none, command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /mnt}, {name: api, mountPath: /media}]}
`

// TestAStolenNodeIsLockedOut runs holon on a copy of the data directory of n3, while n4 is off. Before the rotation that
// copy opens the cluster. Afterwards it does not, not even by way of n4.
func TestAStolenNodeIsLockedOut(t *testing.T) {
	n := up(t, 4, "process")
	socket := func(node string, args ...string) result {
		return command(t, "", append([]string{"--socket", n.at("net", node, "holon.sock")}, args...)...)
	}
	for _, node := range []string{"n2", "n4"} {
		n.apply("n1", strings.ReplaceAll(apiClient, "NODE", node))
	}
	n.on("n1", "wait", "--for=condition=Ready", "pod/n2", "pod/n4", "--timeout=60s")
	n.on("n1", "exec", "n4", "--", "sh", "-c", "echo kept > /mnt/file")
	n.on("n1", "label", "node", "n4", "room=attic")
	n.apply("n1", "{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {a: b}}")
	n.on("n1", "kubeconfig", "--user", "eve")
	lives := n.clientLives()
	n.must("kill", "n3")
	n.must("kill", "n4", "--daemon-only")
	testenv.Eventually(t, "n1 misses both", func() error {
		return errors.Join(says(n.ask("n1", "status"), "n3", "unreachable"), says(n.ask("n1", "status"), "n4", "unreachable"))
	})
	n.deployWeb(4)
	n.serveWeb("n1", "n2")

	dir := copyOfNode(t, n.at("net", "n3"))
	thief := startDaemon(t, dir, loneAddress(), nil, "--service-path", "none", "--testnet-control", "--testnet-block", "n1,n2").awaitUp()
	forged := map[string]string{
		"a new certificate": thief.must("kubeconfig", "--user", "thief", "--group", "system:masters"),
		"a new token":       thief.must("kubeconfig", "--user", "thief", "--group", "system:masters", "--token"),
		"its kubeconfig":    thief.must("kubeconfig", "--data-dir", dir),
	}
	oldToken := n.on("n1", "exec", "n2", "--", "cat", "/media/token")
	forged["a pod's token"] = regexp.MustCompile(`token: \S+`).ReplaceAllString(forged["a new token"], "token: "+oldToken)
	for what, config := range forged {
		if r := n.showTo("n2", config); r.code != 0 && !strings.Contains(r.err, "forbidden") {
			t.Fatalf("%s does not work before the rotation, so this proves nothing: %v", what, r)
		}
	}

	if r := n.ask("n1", "node", "evict", "n3", "--rotate", "--yes"); r.code == 0 || !strings.Contains(r.err, "own socket") {
		t.Fatalf("with a kubeconfig: %v", r)
	}
	r := socket("n1", "node", "evict", "n3", "--rotate")
	wantWords(t, r.err, "n2 (peer ", "shut out until", "of eve (serial", "perhaps in default/n2", "add --yes")
	n.askDuring("a rotation", func() { r = socket("n1", "node", "evict", "n3", "--rotate", "--yes") })
	if t.Log(r); r.code != 0 {
		t.FailNow()
	}
	wantWords(t, r.out+r.err, "keys rotated", "default/password", "Run 'holon node rejoin' on n4")
	if err := os.WriteFile(n.at("net", "kubeconfig"), []byte(socket("n1", "kubeconfig", "--data-dir", n.at("net", "n1")).out), 0o600); err != nil {
		t.Fatal(err)
	}
	for what, config := range forged {
		for _, node := range []string{"n1", "n2"} {
			if r := n.showTo(node, config); r.code == 0 || !strings.Contains(r.err, "this cluster") {
				t.Errorf("%s at %s: %v", what, node, r)
			}
		}
	}
	if list := n.on("n2", "get", "issuedcredentials"); strings.Contains(list, " eve ") {
		t.Errorf("a credential that has ended is listed: %s", list)
	}
	testenv.Eventually(t, "the pod has a token and a CA that work", func() error {
		token := n.on("n1", "exec", "n2", "--", "cat", "/media/token")
		ca := n.on("n2", "get", "configmap", "kube-root-ca.crt", "-o", `jsonpath={.data.ca\.crt}`)
		r := n.showTo("n1", strings.ReplaceAll(forged["a pod's token"], oldToken, token))
		if !strings.Contains(r.err, "forbidden") || strings.TrimSpace(n.on("n1", "exec", "n2", "--", "cat", "/media/ca.crt")) != strings.TrimSpace(ca) {
			return fmt.Errorf("%v", r)
		}
		return nil
	})

	// n4 cannot know better, and takes all that the copy tells it.
	mole := startDaemon(t, filepath.Join(t.TempDir(), "mole"), loneAddress(), nil, "--service-path", "none", "--join", thief.must("token", "create")).awaitUp()
	thief.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: planted}}")
	n.must("start", "n4")
	testenv.Eventually(t, "n4 believes the copy", func() error {
		return errors.Join(says(socket("n4", "get", "configmaps"), "planted"), says(socket("n4", "status"), "mole", "alive"))
	})
	rejoin := func(token string) result {
		return command(t, "", "node", "rejoin", "--data-dir", n.at("net", "n4"), strings.TrimSpace(token))
	}
	thiefsToken := thief.must("token", "create")
	if r := rejoin(n.on("n2", "token", "create")); r.code != 0 {
		t.Fatal(r)
	}
	testenv.Eventually(t, "n4 is back", func() error {
		return errors.Join(says(n.ask("n1", "exec", "n4", "--", "cat", "/mnt/file"), "kept"), says(socket("n4", "get", "nodes", "-l", "room=attic"), "n4"))
	})
	if r := mole.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: planted-later}}"); r.code != 0 {
		t.Fatal(r)
	}
	thief.awaitExit() // n4 has told it
	wantWords(t, thief.words.String(), "this node was evicted")
	wantWords(t, rejoin(thiefsToken).err, "has replaced")
	for _, node := range []string{"n1", "n4"} {
		all := socket(node, "get", "configmaps").out + socket(node, "status").out
		if wantWords(t, all, "kube-root-ca.crt", "alive"); strings.Contains(all, "planted") || strings.Contains(all, "mole") {
			t.Errorf("%s has heard from the copy: %s", node, all)
		}
	}
	if now := n.clientLives(); now != lives {
		t.Errorf("the pods were %s, and are %s", lives, now)
	}
}

// TestKeysAreRotatedUnderPodman: the stolen node is the first one, which has the cluster key, and it is still running.
func TestKeysAreRotatedUnderPodman(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	n := up(t, 3, "podman")
	n.on("n1", "cordon", "n1")
	n.deployWeb(4)
	before, _ := n.awaitServing("n2", 4)
	if r := command(t, "", "--socket", n.at("net", "n2", "holon.sock"), "node", "evict", "n1", "--rotate", "--yes"); r.code != 0 {
		t.Fatal(r)
	}
	if err := os.WriteFile(n.at("net", "kubeconfig"), []byte(command(t, "", "kubeconfig", "--data-dir", n.at("net", "n2")).out), 0o600); err != nil {
		t.Fatal(err)
	}
	after, _ := n.awaitServing("n3", 4)
	for name, was := range before {
		if is := after[name]; is.life() != was.life() {
			t.Errorf("the pod %s was %s, and is %s", name, was.life(), is.life())
		}
	}
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%q is not in: %s", w, text)
		}
	}
}

// copyOfNode copies what makes a stopped node a member, and returns where it is.
func copyOfNode(t *testing.T, from string) string {
	dir := filepath.Join(t.TempDir(), filepath.Base(from))
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"identity.json", "state", "mark", "known.json", "mesh", "kubeconfig"} {
		if r := execute(t, "", "cp", "-a", filepath.Join(from, name), dir); r.code != 0 {
			t.Fatal(r)
		}
	}
	return dir
}

func (n *network) clientLives() (lives string) {
	pods, err := n.pods("n1", "app=client")
	if err != nil || len(pods) != 2 {
		n.t.Fatal(describe(pods), err)
	}
	return pods[0].life() + " " + pods[1].life()
}

// showTo asks a node with the credential of a kubeconfig. The client trusts the node, so any refusal is the node's.
func (n *network) showTo(node, config string) result {
	own, err := os.ReadFile(n.at("net", node, "kubeconfig"))
	for _, field := range []string{`server: \S+`, `certificate-authority-data: \S+`} {
		line := regexp.MustCompile(field)
		config = line.ReplaceAllLiteralString(config, line.FindString(string(own)))
	}
	if err := errors.Join(err, os.WriteFile(n.at("shown"), []byte(config), 0o600)); err != nil {
		n.t.Fatal(err)
	}
	return command(n.t, "", "--kubeconfig", n.at("shown"), "get", "secrets")
}
