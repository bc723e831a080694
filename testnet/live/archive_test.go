package live

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// oddFiles fills a directory with what a copy could get wrong. Its file starts is that of the pod in counting.
const oddFiles = `cd "$1"
echo "$2" > starts; chown 999:999 .; chmod 777 .
mkdir -p owned/empty; echo secret > owned/file; chown -R 999:70 owned; chmod 2750 owned; chmod 400 owned/file
ln owned/file hard; ln -s /etc/passwd link; mkfifo fifo; touch -d 2001-02-03 "$(printf 'not\377text')"
truncate -s 8M holes; echo end >> holes
python3 -c 'import os; os.setxattr("holes", "user.note", b"kept")'`

// packed is an archive that GNU tar has made of oddFiles, and their directory.
func packed(t *testing.T, starts string) (archive, dir string) {
	dir = t.TempDir()
	return shell(t, oddFiles+"\ntar -c --posix --sparse --xattrs .", dir, starts), dir
}

// noise is an archive of one file that is larger than all buffers on its way.
func noise(t *testing.T, megabytes int64) string {
	dir := t.TempDir()
	data, _ := io.ReadAll(io.LimitReader(rand.Reader, megabytes<<20))
	if err := os.WriteFile(filepath.Join(dir, "noise"), data, 0o600); err != nil {
		t.Fatal(err)
	}
	return shell(t, `tar -c -C "$1" .`, dir)
}

// ended fails the test unless a command has that exit code, and has said all of some words.
func ended(t *testing.T, r result, code int, words ...string) result {
	t.Helper()
	for _, word := range words {
		if !strings.Contains(r.out+r.err, word) {
			code = -1
		}
	}
	if r.code != code {
		t.Fatalf("want %q, got exit code %d\nstdout: %.2000q\nstderr: %s", words, r.code, r.out, r.err)
	}
	return r
}

func TestVolumesTravelAsArchives(t *testing.T) {
	t.Parallel()
	eachRuntime(t, func(t *testing.T, runtime string) {
		n := up(t, 3, runtime)
		if runtime == "podman" {
			n.loadTools("sh", "sleep", "cat")
		}
		started := func(want string) {
			t.Helper()
			testenv.Eventually(t, "the pod has "+want, func() error { return logged(n.ask("n1", "logs", "db-0"), "starts: "+want) })
		}
		first, files := packed(t, "first")
		ended(t, n.feed("n1", first, "volume", "import", "data", "--node", "n2"), 0, "persistentvolumeclaim/data created", "on n2: 10 files")
		n.awaitOutput("n3", "n2", "get", "pvc", "data", "-o", `jsonpath={.metadata.annotations.volume\.kubernetes\.io/selected-node}`)
		if r := ended(t, n.ask("n3", "volume", "export", "data", n.at("out.tgz")), 0); r.err != "" {
			t.Errorf("without a pod it warns: %s", r.err)
		}
		shell(t, `tar -d -f "$1" -C "$2"; mkdir "$3"; cd "$3"; tar -x --xattrs -f "$1"; diff -r --no-dereference -x fifo . "$2"
			test "$(stat -c %b holes)" -lt 100; python3 -c 'import os; assert os.getxattr("holes", "user.note") == b"kept"'`, n.at("out.tgz"), files, n.at("out"))

		n.apply("n1", counting)
		started("first start")
		for _, node := range []string{"n1", "n2"} {
			n.awaitOutput(node, "Running", "get", "pod", "db-0", "-o", "jsonpath={.status.phase}")
			ended(t, n.ask(node, "volume", "export", "data"), 0, "in use by pod db-0", "not one point in time")
		}

		second, _ := packed(t, "second")
		ended(t, n.feed("n3", second, "volume", "import", "data"), 1, "has data on n2", "--replace")
		ended(t, n.feed("n3", second, "volume", "import", "data", "--replace", "--node", "n1"), 1, "import it there")
		ended(t, n.feed("n3", second[:len(second)/2], "volume", "import", "data", "--replace"), 1, "nothing was imported", "truncated")
		escape := shell(t, `cd "$1"; tar -cP --transform 's,^,../,' starts`, files)
		ended(t, n.feed("n2", escape, "volume", "import", "data", "--replace"), 1, "nothing was imported", "../starts")
		r := ended(t, n.feed("n3", second, "volume", "import", "data", "--replace"), 0, "the earlier volume is kept")
		started("second start")
		undo := regexp.MustCompile(`to go back: +holon (.*)`).FindStringSubmatch(r.out)[1]
		testenv.Eventually(t, "the import is undone", func() error { return says(n.ask("n2", strings.Fields(undo)...), "default/data") })
		started("first start start")

		ended(t, n.ask("n1", "volume", "ls"), 0, "BACKUP", "none")
		ended(t, n.ask("n1", "what-if", "--lose", "n2"), 3, "Data that would be lost", "default/data   n2     none", "everything")
	})
}

const archiveRoles = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: shell}, rules: [{apiGroups: [""], resources: [pods/exec], verbs: [create]},
  {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: one}, rules: [{apiGroups: [""], resources: [pods/exec], verbs: [create], resourceNames: [data]},
  {apiGroups: [""], resources: [persistentvolumeclaims], verbs: ["*"]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: shell}, roleRef: {kind: Role, name: shell}, subjects: [{kind: User, name: shell}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: one}, roleRef: {kind: Role, name: one}, subjects: [{kind: User, name: one}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: view}, roleRef: {kind: ClusterRole, name: view}, subjects: [{kind: User, name: view}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: edit}, roleRef: {kind: ClusterRole, name: edit}, subjects: [{kind: User, name: edit}]}
`

func TestTheFilesOfAClaimTakeTheRightToExec(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "process")
	archive, _ := packed(t, "x")
	n.apply("n1", archiveRoles)
	for _, claim := range []string{"data", "other/data"} {
		ended(t, n.feed("n1", archive, "volume", "import", claim, "--node", "n2"), 0)
	}
	n.awaitOutput("n1", "Bound", "get", "pvc", "-n", "other", "data", "-o", "jsonpath={.status.phase}")
	for user, may := range map[string][2]bool{"view": {}, "one": {}, "shell": {true, false}, "edit": {true, true}} {
		config := n.at(user)
		if err := os.WriteFile(config, []byte(n.on("n1", "kubeconfig", "--user", user)), 0o600); err != nil {
			t.Fatal(err)
		}
		for i, args := range [][]string{{"export", "data"}, {"import", "data", "--replace"}, {"export", "other/data"}, {"import", "other/data", "--replace"}} {
			r := command(t, archive, append([]string{"--kubeconfig", config, "volume"}, args...)...)
			if want := i < len(may) && may[i]; want != (r.code == 0) || !want && (r.out != "" || !strings.Contains(r.err, "forbidden")) {
				t.Errorf("%s: %v: allowed should be %t; exit code %d, %s", user, args, want, r.code, r.err)
			}
		}
	}
}

func TestAKilledDaemonLeavesNoHalfImportOrExport(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "process")
	archive := noise(t, 96)
	volumes := func(pattern string, want int) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprintf("n2 has %d of %s", want, pattern), func() error {
			if found, _ := filepath.Glob(n.at("net", "n2", "process", "volumes", pattern)); len(found) != want {
				return fmt.Errorf("it has %v", found)
			}
			return nil
		})
	}
	holon := func(args ...string) (*exec.Cmd, *bytes.Buffer) {
		cmd := exec.CommandContext(t.Context(), holonProgram, append([]string{"--kubeconfig", n.at("net", "kubeconfig"), "--context", "n1", "volume"}, args...)...)
		cmd.Stderr = new(bytes.Buffer)
		return cmd, cmd.Stderr.(*bytes.Buffer)
	}
	restart := func(node string) {
		n.must("start", node)
		testenv.Eventually(t, "n1 reaches n2", func() error { return says(n.ask("n1", "status"), "Every member is reachable") })
	}
	ended(t, n.feed("n1", archive, "volume", "import", "data", "--node", "n2"), 0)
	n.awaitOutput("n1", "Bound", "get", "pvc", "data", "-o", "jsonpath={.status.phase}")
	for _, victim := range []string{"n2", "n1"} {
		load, said := holon("import", "data", "--replace")
		in, _ := load.StdinPipe()
		if err := load.Start(); err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(in, archive[:1<<20])
		volumes(".staged-import-*/noise", 1)
		n.must("kill", victim)
		_, _ = io.WriteString(in, archive[1<<20:])
		if in.Close(); load.Wait() == nil || !strings.Contains(said.String(), "nothing was") {
			t.Errorf("the import without %s says: %s", victim, said)
		}
		restart(victim)
		volumes("*", 1)

		save, said := holon("export", "data")
		out, _ := save.StdoutPipe()
		if err := save.Start(); err != nil {
			t.Fatal(err)
		}
		head, _ := io.ReadAll(io.LimitReader(out, 1<<20))
		n.must("kill", victim)
		rest, _ := io.ReadAll(out)
		if save.Wait() == nil || !strings.Contains(said.String(), "the archive is incomplete") {
			t.Errorf("the export without %s says: %s", victim, said)
		}
		ended(t, execute(t, string(head)+string(rest), "tar", "-t"), 2, "Unexpected EOF")
		restart(victim)
	}
	if r := ended(t, n.ask("n1", "volume", "export", "data"), 0); !strings.Contains(r.out, archive[2048:len(archive)-20480]) {
		t.Error("the claim no longer has its data")
	}
}

func TestAnImportLeavesTheNodeSomeDisk(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "small")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d := startDaemon(t, dir, loneAddress(), onSmallDisk(dir, ""))
	d.root = "/proc/" + itoa(d.cmd.Process.Pid) + "/root"
	d.awaitUp()
	load := func(megabytes string) result {
		return execute(t, "", "sh", "-c", `cd "$1"; truncate -s "$2"M file; tar -c file | "$3" --socket "$4" volume import data`,
			"sh", t.TempDir(), megabytes, holonProgram, d.socket())
	}
	ended(t, load("300"), 1, "nothing was imported on small", "the disk is full")
	ended(t, d.ask("get", "pvc", "data"), 1, "not found")
	ended(t, load("100"), 0, "imported into default/data") // so the room is free again
}

const importedProject = `
services:
  reader:
    image: localhost/holon-tools:live
    command: [sh, -c, "echo has $$(cat /data/starts); exec sleep 1000"]
    stop_grace_period: 1s
    volumes: ["db_data:/data"]
volumes:
  db_data:
`

func TestAComposeVolumeIsImportedBeforeAndAfterItsFirstUp(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "podman")
	n.loadTools("sh", "sleep", "cat")
	compose := func(args ...string) result {
		return n.feed("n1", importedProject, append([]string{"compose", "-p", "shop", "-f", "-"}, args...)...)
	}
	load := func(text string, flags ...string) {
		t.Helper()
		archive, _ := packed(t, text)
		ended(t, n.feed("n1", archive, append([]string{"volume", "import", "shop/db-data"}, flags...)...), 0)
	}
	reads := func(text string) {
		t.Helper()
		testenv.Eventually(t, "the service has "+text, func() error { return logged(n.ask("n1", "logs", "-n", "shop", "deploy/reader"), "has "+text) })
	}
	load("before", "--node", "n2") // not the project's node
	ended(t, compose("up", "-d"), 0)
	reads("before")
	load("after", "--replace")
	reads("after")
	ended(t, compose("down", "-v"), 0)
	ended(t, n.ask("n1", "get", "pvc", "-n", "shop", "db-data"), 1, "not found") // the project has adopted it
}
