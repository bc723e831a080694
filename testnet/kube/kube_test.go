package kube

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"holon/testnet/testenv"
)

const nodes = 4

func TestMain(m *testing.M) {
	testenv.Isolate(testenv.AsMachine)
	os.Exit(awayFromHub(m))
}

// home is that of all nodes: Podman finds no Docker Hub there, and the testnets find each other's addresses.
var home string

func awayFromHub(m *testing.M) int {
	var err error
	if home, err = os.MkdirTemp("", "home"); err == nil {
		defer os.RemoveAll(home)
		err = os.CopyFS(home, os.DirFS("../home"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// testnet is a cluster of daemons on this machine.
type testnet struct {
	t        *testing.T
	bin, dir string
	runtime  string // process or podman
	split    bool   // in halves
}

func start(t *testing.T, more ...string) *testnet {
	t.Helper()
	return startOn(t, "process", more...)
}

func startOn(t *testing.T, runtime string, more ...string) *testnet {
	t.Helper()
	testenv.Need(t, testenv.Machine, testenv.Built("holon", "web", "kubectl"), testenv.Built(more...), testenv.Program("podman", "busybox"))
	// t.TempDir is too long: Podman allows 50 characters for where it runs.
	dir, err := os.MkdirTemp("", "kube")
	if err != nil {
		t.Fatal(err)
	}
	n := &testnet{t: t, bin: testenv.Bin(), dir: filepath.Join(dir, "net"), runtime: runtime}
	t.Cleanup(func() {
		if t.Failed() {
			n.showLogs()
		}
		n.verb("down")
		_ = os.RemoveAll(dir)
	})
	n.verb("up", "--nodes", fmt.Sprint(nodes), "--runtime", runtime)
	if runtime == "podman" {
		n.loadImages()
	}
	return n
}

// applets of busybox are what the images of the sessions hold besides web.
var applets = []string{"sh", "cat", "echo", "head", "ls", "mkdir", "rm", "sleep", "stty", "tar", "test", "touch", "true"}

// loadImages makes the images that the sessions name. Host processes need none.
func (n *testnet) loadImages() {
	files := []string{"/bin/web=" + filepath.Join(n.bin, "web"), "/bin/kubectl=" + filepath.Join(n.bin, "kubectl")}
	for _, name := range applets {
		files = append(files, "/bin/"+name+"=/bin/busybox")
	}
	for _, image := range []string{"localhost/holon-web:demo", "localhost/other:2"} {
		n.verb("load-image", append([]string{image}, files...)...)
	}
}

// listen is the address that programs in pods listen on. Host processes share one
// network, so there it is the pod's own.
func (n *testnet) listen() string {
	if n.runtime == "podman" {
		return "0.0.0.0"
	}
	return "$(POD_IP)"
}

func (n *testnet) verb(verb string, args ...string) {
	n.t.Helper()
	cmd := exec.Command(filepath.Join(n.bin, "holon"), append([]string{"testnet", verb, "--dir", n.dir}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+n.bin+":"+os.Getenv("PATH"), "HOME="+home)
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("testnet %s: %v\n%s", verb, err, out)
	}
}

// lose kills a node and waits until another one has noticed. A pod that is made before that may
// be given to the dead node, and then waits for it, as in Kubernetes.
func (n *testnet) lose(node, witness string) {
	n.t.Helper()
	n.verb("kill", node)
	out, err := exec.Command(filepath.Join(n.bin, "kubectl"), "--kubeconfig", filepath.Join(n.dir, "kubeconfig"), "--context", witness,
		"wait", "--for=condition=Ready=Unknown", "node/"+node, "--timeout=60s").CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s does not notice that %s is gone: %v\n%s", witness, node, err, out)
	}
}

func (n *testnet) showLogs() {
	logs, _ := filepath.Glob(filepath.Join(n.dir, "n*", "daemon.log"))
	for _, log := range logs {
		data, _ := os.ReadFile(log)
		lines := strings.Split(strings.TrimSpace(string(data)), "\n")
		n.t.Logf("%s:\n%s", log, strings.Join(lines[max(0, len(lines)-20):], "\n"))
	}
}

// kubeconfig is the testnet's own, with a node as its current context.
func (n *testnet) kubeconfig(node string) []byte {
	n.t.Helper()
	text, err := os.ReadFile(filepath.Join(n.dir, "kubeconfig"))
	if err != nil {
		n.t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "current-context:") {
			lines[i] = "current-context: " + node
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// play runs the scripts that a pattern names against one node. Scripts ask by the
// condition `split` whether that node lacks a majority, and by `podman` for real containers.
func (n *testnet) play(pattern, node string) {
	n.t.Helper()
	files, err := filepath.Glob(filepath.Join("testdata", pattern))
	if err != nil || len(files) == 0 {
		n.t.Fatalf("no script %s: %v", pattern, err)
	}
	n.t.Run(node, func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Files: files, RequireExplicitExec: true, ContinueOnError: os.Getenv("KUBE_ALL") != "",
			Setup: func(env *testscript.Env) error {
				env.Setenv("HOME", env.WorkDir)
				env.Setenv("PATH", n.bin+":"+os.Getenv("PATH"))
				own := filepath.Join(env.WorkDir, "kubeconfig") // a script may change its namespace
				env.Setenv("KUBECONFIG", own)
				env.Setenv("NODE", node)
				env.Setenv("LISTEN", n.listen())
				env.Setenv("OLD", filepath.Join(n.bin, "kubectl-debian"))
				return os.WriteFile(own, n.kubeconfig(node), 0o600)
			},
			Condition: func(name string) (bool, error) {
				switch name {
				case "split":
					return n.split, nil
				case "podman":
					return n.runtime == "podman", nil
				}
				return false, fmt.Errorf("no condition is called %s", name)
			},
			Cmds: map[string]func(*testscript.TestScript, bool, []string){
				"eventually": eventually, "code": code,
				"testnet": func(_ *testscript.TestScript, _ bool, args []string) { n.verb(args[0], args[1:]...) },
			},
		})
	})
}

// replay is play for scripts that this test plays at another point, too. Unless there is time, a short session takes their place.
func (n *testnet) replay(pattern, node string) {
	n.t.Helper()
	if !testenv.Long() {
		pattern = "sample.txt"
	}
	n.play(pattern, node)
}

// eventually repeats a command until it succeeds, or fails if negated.
func eventually(ts *testscript.TestScript, neg bool, args []string) {
	ts.Check(testenv.Poll(context.Background(), testenv.Patience, func() error {
		err := ts.Exec(args[0], args[1:]...)
		return testenv.Unless((err != nil) == neg, args, err)
	}))
}

// code runs a command that must end with an exit code.
func code(ts *testscript.TestScript, neg bool, args []string) {
	cmd := exec.Command(args[1], args[2:]...)
	cmd.Dir = ts.Getenv("WORK")
	cmd.Env = append(os.Environ(), "PATH="+ts.Getenv("PATH"), "KUBECONFIG="+ts.Getenv("KUBECONFIG"), "HOME="+ts.Getenv("HOME"))
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	_ = cmd.Run() // judged by its code
	if got := fmt.Sprint(cmd.ProcessState.ExitCode()); (got == args[0]) == neg {
		ts.Fatalf("%v: exit code %s, not %s\n%s", args[1:], got, args[0], &out)
	}
}

// Patterns of scripts.
const (
	sessions   = "kubectl_*.txt"
	containers = "kubectl_[sw]*.txt" // streams and workloads
)

// TestKubectl plays the sessions against one node, and again against another
// after the first was killed.
func TestKubectl(t *testing.T) {
	n := start(t)
	n.play(sessions, "n1")
	n.lose("n1", "n4")
	n.replay(sessions, "n4")
}

// TestKubectlOnPodman plays those of the sessions that do something with containers, where
// they are real ones.
func TestKubectlOnPodman(t *testing.T) {
	t.Parallel()
	n := startOn(t, "podman")
	n.play(containers, "n1")
	n.inHalves(func(half *testnet) {
		half.replay(containers, "n1")
		half.replay(containers, "n3")
	})
	n.lose("n1", "n4")
	n.replay(containers, "n4")
}

// TestKubectlInHalves plays the sessions in each half of a split, neither of which has a
// majority, one after the other, and again when all is healed.
func TestKubectlInHalves(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.inHalves(func(half *testnet) {
		half.play(sessions, "n1")
		half.replay(sessions, "n3")
	})
	n.replay(sessions, "n2")
}

// inHalves splits the cluster between n2 and n3, plays, and heals it.
func (n *testnet) inHalves(play func(half *testnet)) {
	n.t.Helper()
	n.verb("partition", "n1,n2|n3,n4")
	n.split = true
	n.t.Run("split", func(t *testing.T) {
		half := *n
		half.t = t
		play(&half)
	})
	n.verb("heal")
	n.split = false
}

// TestOldKubectl plays the basics with the kubectl of Debian 12, which is 1.20.
func TestOldKubectl(t *testing.T) {
	t.Parallel()
	start(t, "kubectl-debian").play("old_kubectl.txt", "n3")
}

// TestVolumes plays what becomes of data when pods, daemons and nodes go.
func TestVolumes(t *testing.T) {
	t.Parallel()
	start(t).play("volumes.txt", "n2")
}

func TestHelm(t *testing.T) { start(t, "helm").play("helm*.txt", "n2") }
