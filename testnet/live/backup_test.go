package live

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// bank runs SQLite on n1. Each transaction adds a row and counts it in another table.
const bank = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  serviceName: bank
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n1}
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: localhost/holon-sqlite:live
        command:
        - sh
        - -c
        - |
          cd $HOLON_POD_DIR/mnt
          { echo "pragma journal_mode=wal; pragma wal_autocheckpoint=20; pragma busy_timeout=9000;"
            echo "create table if not exists rows(b); create table if not exists total as select 0 n;"
            while :; do echo "begin; insert into rows values (randomblob(2000)); update total set n=n+1; commit;"; sleep 0.02; echo >>beat; done
          } | sqlite3 bank.db
        volumeMounts: [{name: data, mountPath: /mnt}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

const bankClaim = "data-bank-0"

// openBank starts bank, from an image of this machine's sqlite3, and returns once it writes.
func (n *network) openBank() {
	n.t.Helper()
	image := []string{"localhost/holon-sqlite:live"}
	for name, program := range map[string]string{"sh": "busybox", "sleep": "busybox", "cat": "busybox", "sqlite3": "sqlite3"} {
		path, err := exec.LookPath(program)
		if err != nil {
			n.t.Fatalf("%v; 'make deps' installs it", err)
		}
		image = append(image, "/bin/"+name+"="+path)
	}
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(shell(n.t, `ldd "$(command -v sqlite3)"`), -1) {
		image = append(image, library+"="+library)
	}
	n.must("load-image", image...)
	n.apply("n1", bank)
	n.awaitRowsAbove(0)
}

// awaitRowsAbove returns how many transactions bank has committed, once they are more than some.
func (n *network) awaitRowsAbove(least int) (rows int) {
	n.t.Helper()
	testenv.Eventually(n.t, "SQLite writes", func() error {
		r := n.ask("n1", "exec", "bank-0", "--", "sh", "-c", `sqlite3 $HOLON_POD_DIR/mnt/bank.db "select n from total"`)
		if _, err := fmt.Sscan(r.out, &rows); err != nil || rows <= least {
			return fmt.Errorf("no more than %d rows: %v", least, r)
		}
		return nil
	})
	return rows
}

// resticRestores runs the command that holon prints for a claim, after restic's own check. It returns where the files are.
func (n *network) resticRestores(target, claim string, options ...string) string {
	n.t.Helper()
	dir := n.t.TempDir()
	line := strings.TrimSpace(n.on("n1", "backup", "restic", claim, "--target", target))
	restic, _, _ := strings.Cut(line, " restore ")
	shell(n.t, `cd "$1"; export RESTIC_PASSWORD="$2" RESTIC_CACHE_DIR="$1/cache"; shift 2; `+restic+` "$@" check --read-data; `+line+` "$@"`,
		append([]string{dir, strings.TrimSpace(n.on("n1", "backup", "password", target))}, options...)...)
	return filepath.Join(dir, "restored")
}

// wantSoundBank looks at restored files. They must have all rows that were committed before the backup was asked for.
func wantSoundBank(t testing.TB, dir string, least int) {
	t.Helper()
	query := fmt.Sprintf("pragma integrity_check; select n = (select count(*) from rows), n >= %d from total", least)
	if got := shell(t, `sqlite3 "$1/bank.db" "$2"`, dir, query); got != "ok\n1|1\n" {
		t.Errorf("%s gives %q", query, got)
	}
}

// refuses types a command that has to fail with some words.
func (n *network) refuses(words string, args ...string) {
	n.t.Helper()
	if r := n.ask("n1", args...); r.code != 1 || !strings.Contains(r.out+r.err, words) {
		n.t.Errorf("holon %s does not fail with %q: %v", strings.Join(args, " "), words, r)
	}
}

func (n *network) awaitSentence(node, words string) {
	n.t.Helper()
	testenv.Eventually(n.t, "the status of "+node, func() error { return says(n.ask(node, "status"), words) })
}

// TestBackupsOfSQLite sets backups up with one line while SQLite writes, and has restic read them.
func TestBackupsOfSQLite(t *testing.T) {
	eachRuntime(t, func(t *testing.T, runtime string) {
		n := up(t, 2, runtime)
		n.openBank()
		rows := n.awaitRowsAbove(10)
		out := n.on("n1", "backup", "to", "dir:n2:"+n.at("backups"))
		if !strings.Contains(out, "    "+n.on("n2", "backup", "password")) || !strings.Contains(out, bankClaim+": backed up") {
			t.Fatalf("backup to says:\n%s", out)
		}
		wantSoundBank(t, n.resticRestores("n2", bankClaim), rows)

		rows = n.awaitRowsAbove(n.awaitRowsAbove(0)) // so it was thawed
		n.on("n2", "backup", "now")
		wantSoundBank(t, n.resticRestores("n2", bankClaim), rows)
		if err := says(n.ask("n1", "backup", "check"), bankClaim+": sound", "2 backups"); err != nil {
			t.Error(err)
		}
		if pods, err := n.pods("n1", "app=bank"); err != nil || len(pods) != 1 || pods[0].restarts() != 0 {
			t.Errorf("the pod has suffered: %v %v", describe(pods), err)
		}
	})
}

// TestBackupTroubleIsTold damages a directory's backups in ways that a user must hear of.
func TestBackupTroubleIsTold(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "process")
	n.openBank()
	url := "dir:n2:" + n.at("backups")
	n.refuses("no member named n9", "backup", "to", "dir:n9:"+n.at("backups"))
	n.refuses("data directory", "backup", "to", "dir:n2:"+n.at("net", "n2", "backups"))
	n.on("n1", "backup", "to", url)
	password := n.at("password")
	shell(t, `printf %s "$2" >"$1"`, password, n.on("n1", "backup", "password"))

	// A user of one namespace cannot look the targets up, and must not wait for ever for a wrong one.
	n.apply("n1", "apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBinding\nmetadata: {name: eve}\n"+
		"roleRef: {kind: ClusterRole, name: edit}\nsubjects: [{kind: User, name: eve}]")
	shell(t, `printf %s "$2" >"$1"`, n.at("eve"), n.on("n1", "kubeconfig", "--user", "eve"))
	for target, code := range map[string]int{"n2": 0, "typo": 1} {
		if r := command(t, "", "--kubeconfig", n.at("eve"), "backup", "now", bankClaim, "--target", target); r.code != code {
			t.Errorf("eve's backup to %s: %v", target, r)
		}
	}

	secret := strings.TrimSpace(n.on("n1", "get", "backuptarget", "n2", "-o", "jsonpath={.spec.secretRef.name}"))
	n.on("n1", "patch", "secret", secret, "-n", "kube-system", "-p", `{"stringData": {"RESTIC_PASSWORD": "wrong"}}`)
	n.refuses("wrong password", "backup", "now", bankClaim)
	n.awaitSentence("n2", "Backups to n2 have failed for default/"+bankClaim)
	n.on("n1", "backup", "to", url, "--password-file", password)
	if status := n.on("n1", "status"); strings.Contains(status, "Backups") {
		t.Errorf("after a good backup the status is:\n%s", status)
	}

	shell(t, `for f in "$1"/*/volumes/*/*/*/data/*/*; do printf damage | dd of="$f" bs=1 seek=40 conv=notrunc; done`, n.at("backups"))
	n.refuses(bankClaim+": NOT sound", "backup", "check")
	shell(t, `rm -r "$1"/*/volumes`, n.at("backups"))
	n.refuses("has no repository", "backup", "check")

	n.must("kill", "n2")
	n.awaitSentence("n1", "unreachable")
	n.refuses("n2 has been unreachable", "backup", "now", bankClaim)
}

// TestBackupOfAComposeProject covers a project that comes after the target.
func TestBackupOfAComposeProject(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "podman")
	n.on("n1", "backup", "to", "dir:n2:"+n.at("backups"))
	n.loadTools("sh", "sleep")
	shell(t, `mkdir "$1"; printf %s "$2" >"$1/compose.yaml"`, n.at("notes"), `
services:
  app:
    image: localhost/holon-tools:live
    command: [sh, -c, "echo mine >/data/note; echo written; sleep 1000"]
    stop_grace_period: 1s
    volumes: ["my_data:/data"]
volumes:
  my_data:
`)
	n.on("n1", "apply", "-f", n.at("notes", "compose.yaml"))
	n.awaitOutput("n1", "written", "logs", "-n", "notes", "deploy/app")
	claim := "notes/" + n.on("n1", "get", "pvc", "-n", "notes", "-o", "jsonpath={.items[0].metadata.name}")
	if err := says(n.ask("n1", "backup", "now"), claim+": backed up"); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(n.resticRestores("n2", claim), "note")); string(got) != "mine\n" {
		t.Errorf("the note is %q, %v", got, err)
	}
}

// TestDaemonKilledDuringAFreeze kills only the daemon, whose pod has to thaw before the next one starts.
func TestDaemonKilledDuringAFreeze(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	eachRuntime(t, func(t *testing.T, runtime string) {
		n := up(t, 2, runtime)
		n.openBank()
		n.on("n1", "backup", "to", "dir:n2:"+n.at("backups"))
		n.on("n1", "annotate", "pvc", bankClaim, "holon.dev/freeze-limit=5m")
		volume := strings.TrimSpace(shell(t, `dirname "$(find "$1" -name bank.db -path '*volumes*' | head -1)"`, n.at("net")))
		// A large file that keeps changing has to be read in the freeze, which makes that long enough to hit.
		shell(t, `head -c 400M /dev/zero | tr '\0' x >"$1/large"`, volume)
		still := func(d time.Duration) bool {
			before := shell(t, `touch "$1/large"; wc -c <"$1/beat"`, volume)
			time.Sleep(d)
			return before == shell(t, `wc -c <"$1/beat"`, volume)
		}
		for try := 1; ; try++ {
			daemon := n.node("n1").PID
			n.apply("n2", fmt.Sprintf("apiVersion: snapshot.storage.k8s.io/v1\nkind: VolumeSnapshot\nmetadata: {name: try-%d}\n"+
				"spec: {source: {persistentVolumeClaimName: %s}}", try, bankClaim))
			for began := time.Now(); !still(100*time.Millisecond) && time.Since(began) < patience; {
			}
			if err := syscall.Kill(daemon, syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			frozen := still(2 * time.Second) // and not only slow
			if err := syscall.Kill(daemon, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			testenv.Eventually(t, "the pod goes on without a daemon", func() error { return testenv.Unless(!still(100*time.Millisecond), "it is frozen") })
			n.must("start", "n1")
			if frozen {
				break
			} else if try == 5 {
				t.Fatal("no kill has hit a freeze")
			}
		}
		rows := n.awaitRowsAbove(n.awaitRowsAbove(0))
		n.on("n1", "backup", "now")
		wantSoundBank(t, n.resticRestores("n2", bankClaim), rows) // restic's check needs the repository for itself
	})
}
