package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// written is an archive in testdata/released.
type written struct {
	commit  string
	volumes []string // the pods whose volume holds a file
	backups bool
	votes   bool   // a pod needs the node's vote
	project bool   // it has a Compose project, the CA for private names and an audit record
	changes string // what the changelog says an update changes
}

// These tests need no old program, and so no history. Each has a network of its own: the archives name ports, a floating address and a
// webhook.
func TestWhatReleasesWroteOpensWhole(t *testing.T) {
	t.Parallel()
	testenv.Need(t, testenv.Time, testenv.Root, testenv.Program("tar", "mkfs.ext4"), testenv.FUSE, testenv.LoopDevices)
	for _, w := range []written{
		{commit: "2738428", changes: "|" + clusterAddress},
		{commit: "921c3eb", volumes: []string{"db-0"}},
		{commit: "de1bc2fc", volumes: []string{"db-0", "ledger-0"}, backups: true, votes: true},
		{commit: "6b16eacf", volumes: []string{"db-0", "ledger-0"}, backups: true, votes: true, project: true},
	} {
		t.Run(w.commit, func(t *testing.T) {
			testenv.Isolated(t, func() { w.open(t) })
		})
	}
}

const (
	clusterAddress = `"clusterIP":"[\d.]+","clusterIPs":\["[\d.]+"\]`
	// chosenAnew is what a new cluster has of its own.
	chosenAnew = "|" + clusterAddress + `|,"volumeName":"pvc-[^"]+"|controller-uid":"[^"]+"|"ca.crt":"[^"]+"`
	// filledIn are Kubernetes' defaults that the releases lacked. A restore from backups writes through the API, which adds them.
	filledIn = `|,"type":""|"persistentVolumeClaimRetentionPolicy":\{"whenDeleted":"Retain","whenScaled":"Retain"\},`
)

func (w written) open(t *testing.T) {
	// A floating address is only restored where its subnet is.
	if err := errors.Join(testenv.AsMachine(), testenv.Script("ip address add 192.0.2.10/24 dev lan")()); err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "live") // short enough for sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	at := func(name string) string { return filepath.Join(dir, name) }
	ended(t, execute(t, "", "tar", "-C", dir, "-xzf", "testdata/released/"+w.commit+".tar.gz"), 0)

	t.Run("the data directory", func(t *testing.T) {
		if w.votes {
			hideTheCopy(t, at("data/mark"))
		}
		n := startAlone(t, at("data"))
		n.hasObjects(at("exp"), w.changes, asStored)
		w.hasFiles(n)
		if w.project {
			n.hasProjectAndCA(at("ca.crt"))
			ended(t, n.ask("audit", "secret/holon-project-notes", "-n", "shop"), 0, "create", "holon-admin")
		}
	})
	t.Run("the snapshot", func(t *testing.T) {
		ended(t, command(t, "", "snapshot", "restore", at("released.snap"), "--new-cluster", "--data-dir", at("again"), "--name", "old1",
			"--identity", at("data/identity.json")), 0)
		startAlone(t, at("again")).hasObjects(at("exp"), chosenAnew, asRestored)
	})
	if w.backups {
		t.Run("the backups", func(t *testing.T) {
			n := startAlone(t, at("new"))
			ended(t, n.ask("restore", "dir:old1:"+at("backups"), "--password-file", at("password"), "--yes"), 0)
			n.hasObjects(at("exp"), chosenAnew+filledIn, asRestoredFromBackups)
			w.hasFiles(n)
			if w.project {
				n.hasProjectAndCA(at("ca.crt"))
			}
		})
	}
}

// hideTheCopy takes the machine and the inode out of a data directory's mark. A node that finds itself copied gives up its vote, and
// these tests are about one that is updated where it is.
func hideTheCopy(t *testing.T, mark string) {
	text, err := os.ReadFile(mark)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	body := regexp.MustCompile(`,"machine":\{.*\},"inode":\d+(,"origin":"\w+")?`).ReplaceAllString(lines[1], "")
	sum := crc32.Checksum([]byte(body), crc32.MakeTable(crc32.Castagnoli))
	if err := os.WriteFile(mark, fmt.Appendf(nil, "%s\n%s\n%08x\n", lines[0], body, sum), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (w written) hasFiles(n loneNode) {
	for _, pod := range w.volumes {
		testenv.Eventually(n.t, "the file in the volume of "+pod, func() error {
			r := n.ask("exec", "-n", "shop", pod, "--", "sh", "-c", `cat "$HOLON_POD_DIR/data/f"`)
			return testenv.Unless(r.code == 0 && strings.TrimSpace(r.out) == "written-once-by-"+w.commit, r)
		})
	}
}

// loneNode is a node without peers, so all that it shows comes from its disk.
type loneNode struct {
	t   *testing.T
	dir string
}

// startAlone runs the node old1 in dir until the test ends.
func startAlone(t *testing.T, dir string) loneNode {
	n := loneNode{t, dir}
	log, err := os.Create(dir + ".log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	daemon := exec.Command(holonProgram, "up", "--data-dir", dir, "--name", "old1", "--runtime", "process", "--host-ip", "127.0.0.1")
	daemon.Stdout, daemon.Stderr = log, log
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if r := command(t, "", "down", "--data-dir", dir); r.code != 0 {
			t.Errorf("down: %v", r)
		}
		_ = daemon.Process.Kill() // in case down has failed
		_ = daemon.Wait()
		if t.Failed() {
			said, _ := os.ReadFile(log.Name())
			t.Logf("the node's log:\n%s", said)
		}
	})
	testenv.Eventually(t, "the node answers", func() error {
		r := n.ask("get", "node", "old1")
		return testenv.Unless(r.code == 0, r)
	})
	return n
}

func (n loneNode) ask(args ...string) result {
	n.t.Helper()
	return command(n.t, "", append([]string{"--kubeconfig", filepath.Join(n.dir, "kubeconfig")}, args...)...)
}

// hasProjectAndCA reads the Compose project from the files that the cluster keeps, and compares the root for private names with a file.
func (n loneNode) hasProjectAndCA(rootFile string) {
	n.t.Helper()
	ended(n.t, n.ask("compose", "-p", "notes", "-n", "shop", "config"), 0, "hello", "pages")
	root, err := os.ReadFile(rootFile)
	if err != nil {
		n.t.Fatal(err)
	}
	ended(n.t, n.ask("ca"), 0, "BEGIN CERTIFICATE", string(root))
}

// hasObjects compares the node's objects with those in the files KIND.json of a directory. Text that matches changes may differ.
func (n loneNode) hasObjects(dir, changes string, view view) {
	n.t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*.json"))
	if len(files) == 0 {
		n.t.Fatalf("%s names no objects", dir)
	}
	ignored := regexp.MustCompile(defaultsShown + changes)
	for _, file := range files {
		kind := strings.TrimSuffix(filepath.Base(file), ".json")
		was, err := os.ReadFile(file)
		if err != nil {
			n.t.Fatal(err)
		}
		now := byName(n.t, ended(n.t, n.ask("get", kind, "-n", "shop", "-o", "json"), 0).out, view)
		for name, want := range byName(n.t, string(was), view) {
			if ignored.ReplaceAllString(now[name], "") != ignored.ReplaceAllString(want, "") {
				n.t.Errorf("%s/%s was %s\nand is %s", kind, name, want, now[name])
			}
		}
	}
}

// byName returns the objects of a list as JSON.
func byName(t *testing.T, text string, view view) map[string]string {
	t.Helper()
	var list struct{ Items []map[string]any }
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	objects := map[string]string{}
	for _, o := range list.Items {
		meta := o["metadata"].(map[string]any)
		name := meta["name"].(string)
		delete(o, "status")
		if view(o, meta) {
			text, _ := json.Marshal(o)
			objects[name] = string(text)
		}
	}
	return objects
}

// A view deletes the fields of an object that may change, and reports whether the object has to be there at all.
type view func(object, meta map[string]any) bool

func asStored(_, meta map[string]any) bool {
	delete(meta, "resourceVersion")
	return true
}

// asRestored: a new cluster makes new objects, and new volumes for the claims.
func asRestored(object, meta map[string]any) bool {
	object["metadata"] = meta["labels"]
	return !strings.HasPrefix(meta["name"].(string), "pvc-")
}

// asRestoredFromBackups: a finished Job does not run again, and the backups go to where they were found.
func asRestoredFromBackups(object, meta map[string]any) bool {
	return asRestored(object, meta) && object["kind"] != "Job" && object["kind"] != "BackupTarget"
}
