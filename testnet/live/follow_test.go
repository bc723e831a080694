package live

import (
	"fmt"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"holon/testnet/testenv"
)

// gitServer serves one repository with git's own backend.
type gitServer struct {
	t        *testing.T
	dir, url string
	down     atomic.Bool
}

func serveGit(t *testing.T) *gitServer {
	program, err := exec.LookPath("git")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	g := &gitServer{t: t, dir: filepath.Join(root, "home")}
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.down.Load() {
			http.Error(w, "down", http.StatusServiceUnavailable)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	if g.url = server.URL + "/home"; os.Mkdir(g.dir, 0o755) != nil {
		t.Fatal("cannot make the repository")
	}
	g.git("init", "-q")
	return g
}

func (g *gitServer) git(args ...string) {
	g.t.Helper()
	if r := execute(g.t, "", "git", append([]string{"-C", g.dir, "-c", "user.name=me", "-c", "user.email=me@example.com"}, args...)...); r.code != 0 {
		g.t.Fatal(r)
	}
}

// commit takes names and texts in turn. An empty text removes the file, and "-> TARGET" makes a link.
func (g *gitServer) commit(files ...string) {
	g.t.Helper()
	for i := 0; i < len(files); i += 2 {
		path, text := filepath.Join(g.dir, files[i]), files[i+1]
		_, _ = os.MkdirAll(filepath.Dir(path), 0o755), os.RemoveAll(path)
		var err error
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = os.Symlink(target, path)
		} else if text != "" {
			err = os.WriteFile(path, []byte(text), 0o644)
		}
		if err != nil {
			g.t.Fatal(err)
		}
	}
	g.git("add", "-A")
	g.git("commit", "-q", "-m", "change "+files[0])
}

func followedMap(name, data string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {%s}}\n", name, data)
}

func (n *network) says(code int, word, node string, args ...string) string {
	n.t.Helper()
	r := n.ask(node, args...)
	if r.code != code || !strings.Contains(r.out+r.err, word) {
		n.t.Fatalf("%v: want exit code %d and %q, got %v", args, code, word, r)
	}
	return r.out + r.err
}

const followedProject = `
services:
  %s:
    image: busybox
    command: [sleep, "1000"]
    stop_grace_period: 1s
    env_file: %s
`

const editorOfSources = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: sources, namespace: holon-git},
 rules: [{apiGroups: [holon.dev], resources: [gitsources], verbs: ["*"]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: sources, namespace: holon-git},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sources}, subjects: [{kind: User, name: eve}]}
`

func TestFollowingARepository(t *testing.T) {
	t.Parallel()
	n, g := up(t, 1, "podman"), serveGit(t)
	n.composeProject() // for its image
	const kept = "{apiVersion: v1, kind: Namespace, metadata: {name: kept}}\n---\n" +
		"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: kept}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n"
	g.commit("a.yaml", followedMap("a", "v: one"), "b.yaml", followedMap("b", ""), "kept.yaml", kept, ".github/ci.yml", "on: push\n",
		"shop/compose.yaml", fmt.Sprintf(followedProject, "web", "../shared.env"), "shared.env", "A=1\n")
	n.says(0, "applied commit", "n1", "follow", g.url, "--interval", "5s")
	n.says(0, "deployment.apps/web", "n1", "get", "deploy", "-n", "shop", "-o", "name")
	n.apply("n1", strings.Replace(followedMap("copy", ""), "}", fmt.Sprintf(", labels: %s}", n.on("n1", "get", "cm/b", "-o", "jsonpath={.metadata.labels}")), 1))

	t.Log("a commit is noticed, and prunes only what was applied and holds no data")
	g.commit("a.yaml", followedMap("a", "v: two"), "b.yaml", "", "kept.yaml", "", "shop/compose.yaml", fmt.Sprintf(followedProject, "app", "../shared.env"))
	n.awaitOutput("n1", "two", "get", "cm/a", "-o", "jsonpath={.data.v}")
	n.says(0, "applied commit", "n1", "follow", "sync", "home")
	n.says(1, "not found", "n1", "get", "cm/b")
	n.says(1, "not found", "n1", "get", "deploy/web", "-n", "shop")
	n.on("n1", "get", "cm/copy")
	n.on("n1", "get", "pvc/data", "-n", "kept")
	n.on("n1", "get", "cm/holon-defaults-shop", "-n", "shop")
	n.says(0, "Pruned", "n1", "events", "-n", "holon-git")

	t.Log("no file outside the checkout is read, and a failed or empty reading changes nothing")
	outside := filepath.Join(t.TempDir(), "outside.yaml")
	if err := os.WriteFile(outside, []byte(followedMap("outside", "")), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, bad := range [][]string{
		{"link out of the repository", "link.yaml", "-> " + outside},
		{"no such file", "shop/compose.yaml", fmt.Sprintf(followedProject, "app", strings.Repeat("../", 20)+outside)},
		{"no such file", "shop/compose.yaml", "include: [" + outside + "]\n"},
		{"there is no manifest", "shop", ""},
	} {
		g.commit(bad[1], bad[2], "a.yaml", "")
		n.says(1, bad[0], "n1", "follow", "sync", "home")
		n.on("n1", "get", "cm/a")
		n.says(0, "does not follow the repository home", "n1", "status")
		g.git("reset", "-q", "--hard", "HEAD~")
	}

	t.Log("an account has only its rights, and is lent only to those who have them")
	g.commit("team/c.yaml", followedMap("c", ""), "team/p/compose.yaml", fmt.Sprintf(followedProject, "own", "../../shared.env"),
		"team/ns.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: more}}\n")
	n.on("n1", "follow", "rm", "home")
	n.on("n1", "get", "cm/a")
	n.says(1, "not found", "n1", "get", "clusterrolebinding/holon-follow-home")
	n.says(1, `"system:serviceaccount:team:follow-team" cannot`, "n1", "follow", g.url, "team", "-n", "team")
	n.on("n1", "get", "cm/c", "deploy/own", "-n", "team")
	n.apply("n1", editorOfSources)
	if err := os.WriteFile(n.at("eve"), []byte(n.on("n1", "kubeconfig", "--user", "eve")), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := command(t, "", "--kubeconfig", n.at("eve"), "follow", g.url, "--service-account", "default"); !strings.Contains(r.err, "cannot impersonate") {
		t.Fatal(r)
	}
}

func TestACommitThatPrunesMostWaits(t *testing.T) {
	t.Parallel()
	n, g := up(t, 1, "process"), serveGit(t)
	var many []string
	for i := range 4 {
		many = append(many, followedMap(fmt.Sprint("m", i), ""))
	}
	g.commit("a.yaml", followedMap("a", "v: one"), "many.yaml", strings.Join(many, "---\n"))
	n.says(0, "applied commit", "n1", "follow", g.url, "--interval", "24h")
	n.apply("n1", fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}},
  metadata: {name: data, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: m0, uid: "%s"}]}}`,
		n.on("n1", "get", "cm/m0", "-o", "jsonpath={.metadata.uid}")))

	g.commit("a.yaml", followedMap("a", "v: two"), "many.yaml", "")
	words := strings.Fields(n.says(1, "would prune 3 of 4 objects", "n1", "follow", "sync", "home"))
	commit := words[slices.Index(words, "--prune")+1]
	n.says(1, "would prune", "n1", "follow", "sync", "home", "--prune", "0000000")
	testenv.Eventually(t, "the problem has the command", func() error {
		if r := n.ask("n1", "status", "-o", "json"); !strings.Contains(r.out, "--prune "+commit) {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	n.says(0, "one", "n1", "get", "cm/a", "-o", "jsonpath={.data.v}")
	n.on("n1", "get", "cm/m1")

	n.says(0, "m0 is not pruned, because PersistentVolumeClaim default/data", "n1", "follow", "sync", "home", "--prune", commit)
	n.says(1, "not found", "n1", "get", "cm/m1")
	n.on("n1", "get", "cm/m0", "pvc/data")
}

func TestFollowingThroughASplit(t *testing.T) {
	t.Parallel()
	n, g := up(t, 3, "process"), serveGit(t)
	files := func(data string) []string {
		return []string{"a.yaml", followedMap("a", data), "s.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {" + data + "}}\n"}
	}
	g.commit(append(files("v: one"), "b.yaml", followedMap("b", ""))...)
	n.says(0, "n1 applied", "n1", "follow", g.url, "--interval", "24h")
	n.awaitOutput("n2", "true", "get", "gitsource/home", "-n", "holon-git", "-o", "jsonpath={.status.nodes.n1.run.complete}")

	// n1 applies a commit that the other side never sees. Its writes are given the higher Lamport times.
	n.must("partition", "n1|n2,n3")
	testenv.Eventually(t, "n1 is alone", func() error {
		if r := n.ask("n1", "get", "nodes"); strings.Count(r.out, "NotReady")+strings.Count(r.out, "Unknown") < 2 {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	var noise []string
	for i := range 60 {
		noise = append(noise, followedMap(fmt.Sprint("noise-", i), ""))
	}
	n.apply("n1", strings.Join(noise, "---\n"))
	g.commit(append(files("v: two, extra: x"), "b.yaml", "", "only-two.yaml", followedMap("only-two", ""))...)
	n.says(0, "pruning 1 object waits", "n1", "follow", "sync", "home")
	g.git("revert", "--no-edit", "HEAD")
	g.commit(files("v: new")...)
	n.says(0, "n2 applied", "n2", "follow", "sync", "home")
	n.must("heal")
	want := func(data, encoded string) {
		t.Helper()
		for _, node := range []string{"n2", "n3"} {
			n.awaitOutput(node, "configmap/noise-59", "get", "cm/noise-59", "-o", "name")
			n.awaitOutput(node, `{"v":"`+data+`"}`, "get", "cm/a", "-o", "jsonpath={.data}")
			n.awaitOutput(node, `{"v":"`+encoded+`"}`, "get", "secret/s", "-o", "jsonpath={.data}")
			n.awaitOutput(node, "", "get", "cm", "--field-selector", "metadata.name=only-two", "-o", "name")
		}
	}
	g.down.Store(true) // the repair needs no repository
	want("new", "bmV3")
	n.on("n3", "get", "cm/b")
	n.awaitOutput("n3", "", "get", "conflicts", "-A", "-o", "name")

	t.Log("another node takes over, and goes back only when it is told to")
	g.down.Store(false)
	n.must("kill", "n2")
	g.git("reset", "-q", "--hard", "HEAD~")
	n.says(1, "--rewind", "n3", "follow", "sync", "home")
	n.says(0, "applied commit", "n3", "follow", "sync", "home", "--rewind")
	n.awaitOutput("n3", "one", "get", "cm/a", "-o", "jsonpath={.data.v}")
}

func TestFollowingAnOrdinaryRepository(t *testing.T) {
	t.Parallel()
	n, g := up(t, 1, "podman"), serveGit(t)
	n.composeProject() // for its image
	g.commit("compose.yaml", "name: shop\n"+fmt.Sprintf(followedProject, "web", ".env")+"    environment: {PASSWORD: '${PASSWORD:?}'}\n",
		"beside.yaml", followedMap("beside", ""), "package.json", `{"name": "shop"}`)
	for _, password := range []string{"sesame", "$e # cond"} {
		if err := os.WriteFile(n.at("variables"), []byte("PASSWORD='"+password+"'\nOTHER='"+password+"'\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		n.says(0, "applied commit", "n1", "follow", g.url, "--env-file", n.at("variables"))
		n.says(0, password+" "+password, "n1", "compose", "-p", "shop", "exec", "web", "sh", "-c", `echo "$PASSWORD $OTHER"`)
	}
	n.on("n1", "get", "cm/beside", "-n", "shop")
	n.says(0, "package.json is passed over", "n1", "follow", "sync", "home")
	n.on("n1", "follow", "rm", "home")
	n.awaitOutput("n1", "", "get", "secrets", "-n", "holon-git", "-o", "name")
}
