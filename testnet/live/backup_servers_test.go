package live

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// madeBy is a file beside the programs under test.
func madeBy(t testing.TB, path ...string) string {
	t.Helper()
	file := filepath.Join(append([]string{filepath.Dir(holonProgram)}, path...)...)
	if _, err := os.Stat(file); err != nil {
		t.Fatalf("%v; 'make test-volumes' makes it", err)
	}
	return file
}

// inDebian is the start of a script that runs in a mount namespace of its own. It prepares $1, the root of Debian's
// packages, for chroot, with the directory $2 at /mnt.
const inDebian = `mount --make-rprivate /; mount --rbind /dev "$1/dev"; mount -t tmpfs none "$1/tmp"; mount -t tmpfs none "$1/srv"; mount --bind "$2" "$1/mnt"; `

// serve runs a server on a port of loopback until stop is called or the test ends.
func serve(t testing.TB, address string, args ...string) (stop func()) {
	t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	var said bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &said, time.Second // sshd's sessions outlive it
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() {
		_ = cmd.Process.Kill() // it may have been stopped before
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		if stop(); t.Failed() {
			t.Logf("the server at %s said:\n%s", address, &said)
		}
	})
	testenv.Eventually(t, args[0]+" listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return stop
}

func freeAddress(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// sshServer is OpenSSH. Its /mnt is dir, its /srv has room for 1 MB, and its root has the password sesame.
type sshServer struct {
	dir, address string
	stop         func()
}

func newSSHServer(t testing.TB) *sshServer {
	s := &sshServer{dir: t.TempDir(), address: freeAddress(t)}
	s.startWithNewKey(t)
	return s
}

func (s *sshServer) startWithNewKey(t testing.TB) {
	t.Helper()
	root := madeBy(t, "_real", "root")
	shell(t, `exec unshare --mount sh -ec "$3" sh "$1" "$2"`, root, s.dir, inDebian+`rm -f "$2"/host*
		for key in host user; do [ -e "$2/$key" ] || chroot "$1" ssh-keygen -q -t ed25519 -N '' -f /mnt/$key; done`)
	s.stop = serve(t, s.address, "unshare", "--mount", "sh", "-ec", inDebian+`mount -o remount,size=1m "$1/srv"
		echo "root:$(openssl passwd -6 sesame):19000::::::" >"$2/shadow"; mount --bind "$2/shadow" "$1/etc/shadow"
		exec chroot "$1" /usr/sbin/sshd -D -f /dev/null -h /mnt/host -o ListenAddress=$3 -o PidFile=none -o StrictModes=no \
			-o PermitRootLogin=yes -o AuthorizedKeysFile=/mnt/user.pub -o 'Subsystem sftp /usr/lib/openssh/sftp-server'`, "sh", root, s.dir, s.address)
}

func (s *sshServer) fingerprint(t testing.TB) string {
	return strings.Fields(shell(t, `chroot "$1" ssh-keygen -lf - <"$2/host.pub"`, madeBy(t, "_real", "root"), s.dir))[1]
}

func (s *sshServer) backupTo(path string, more ...string) []string {
	return append([]string{"backup", "to", "sftp://root@" + s.address + "/" + path, "--ssh-key", s.dir + "/user"}, more...)
}

// resticOptions make restic's ssh use the test's key.
func (s *sshServer) resticOptions(t testing.TB) []string {
	host, port, _ := net.SplitHostPort(s.address)
	script := inDebian + `exec chroot "$1" ssh -F none -i /mnt/user -o UserKnownHostsFile=/tmp/known -o StrictHostKeyChecking=accept-new -p $3 root@$4 -s sftp`
	if err := os.WriteFile(s.dir+"/ssh", []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"-o", fmt.Sprintf("sftp.command=unshare --mount sh -e %[1]s/ssh %s %[1]s %[3]s %s", s.dir, madeBy(t, "_real", "root"), port, host)}
}

// serveS3 starts rclone, and puts its credentials into the environment.
func serveS3(t *testing.T) (url string, stop func()) {
	t.Setenv("AWS_ACCESS_KEY_ID", "tester")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "not-so-secret")
	address := freeAddress(t)
	return "s3:http://" + address + "/bucket/holon", serve(t, address, "rclone",
		"serve", "s3", "--quiet", "--config", "", "--addr", address, "--auth-key", "tester,not-so-secret", t.TempDir())
}

// busyPostgres runs pgbench beside its server. %s are the pod's annotations.
const busyPostgres = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  serviceName: pg
  selector: {matchLabels: {app: pg}}
  template:
    metadata: {labels: {app: pg}, annotations: {%s}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n1}
      securityContext: {runAsUser: 33, runAsGroup: 33, fsGroup: 33}
      containers:
      - name: postgres
        image: localhost/debian/postgres:12
        command:
        - sh
        - -c
        - |
          (until pg_isready -q; do sleep 1; done; psql -c 'select from pgbench_history limit 0' || pgbench -i -q -s 3; exec pgbench -n -c 2 -R 100 -T 9999) &
          exec entrypoint postgres
        env: [{name: PGDATA, value: /data/pgdata}, {name: PGHOST, value: /tmp}, {name: PGDATABASE, value: postgres}]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// awaitCommits returns how many transactions pgbench has committed, once they are more than some.
func (n *network) awaitCommits(least int) (commits int) {
	n.t.Helper()
	testenv.Eventually(n.t, "pgbench commits", func() error {
		r := n.ask("n1", "exec", "pg-0", "--", "psql", "-Atc", "select count(*) from pgbench_history")
		if _, err := fmt.Sscan(r.out, &commits); err != nil || commits <= least {
			return fmt.Errorf("no more than %d: %v", least, r)
		}
		return nil
	})
	return commits
}

// wantSoundPostgres starts a server on restored files, or loads their dump into a new one. Each transaction of pgbench
// changes four tables by the same amount.
func wantSoundPostgres(t testing.TB, dir string, dump bool, least int) {
	t.Helper()
	const sum = "(select sum(%sbalance) from pgbench_%s) = sum(delta)"
	query := fmt.Sprintf("select "+sum+" and "+sum+" and "+sum+", count(*) >= %d from pgbench_history", "a", "accounts", "b", "branches", "t", "tellers", least)
	script := `PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; export LANG=C PGDATA=/mnt/pgdata PGHOST=/tmp PGDATABASE=postgres; cd /
		[ $1 = false ] || { PGDATA=/tmp/new; initdb --no-sync >&2; }
		rm -f $PGDATA/postmaster.pid; pg_ctl start -t 300 -o '-k /tmp -h "" -F' >&2; trap 'pg_ctl stop -m immediate >&2' EXIT
		[ $1 = false ] || pg_restore -d postgres /mnt/dump
		pg_amcheck --install-missing --heapallindexed -t 'pgbench_*' >&2; psql -Atc "$2"`
	got := shell(t, `exec unshare --mount --ipc sh -ec "$@"`, inDebian+`chown 33 "$2"; root=$1; shift 2; exec chroot --userspec 33:33 "$root" sh -ec "$@"`,
		"sh", madeBy(t, "_real", "root"), dir, script, "sh", fmt.Sprint(dump), query)
	if got != "t|t\n" {
		t.Errorf("%s gives %q", query, got)
	}
}

// TestBackupsOfPostgreSQL backs a busy server up in each mode to each kind of target.
func TestBackupsOfPostgreSQL(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	ssh := newSSHServer(t)
	bucket, _ := serveS3(t)
	n := up(t, 2, "podman")
	n.on("n1", "image", "load", madeBy(t, "_real", "images.tar"))
	n.on("n1", "backup", "to", "dir:n2:"+n.at("backups"), "--name", "dir")
	n.on("n1", "backup", "to", bucket, "--name", "s3")
	n.on("n1", ssh.backupTo("/mnt/backups", "--name", "sftp")...)
	n.apply("n1", fmt.Sprintf(busyPostgres, ""))
	for _, mode := range []string{"freeze", "stop", "hook"} {
		n.awaitCommits(0)
		if mode == "hook" {
			n.on("n1", "annotate", "pvc", "data-pg-0", "holon.dev/backup-mode-")
			n.apply("n1", fmt.Sprintf(busyPostgres, `holon.dev/backup-before: "pg_dump -Fc -f /data/dump", holon.dev/backup-after: "rm /data/dump"`))
			n.on("n1", "rollout", "status", "statefulset/pg")
		} else {
			n.on("n1", "annotate", "--overwrite", "pvc", "data-pg-0", "holon.dev/backup-mode="+mode, "holon.dev/freeze-limit=1m")
		}
		for target, options := range map[string][]string{"dir": nil, "s3": nil, "sftp": ssh.resticOptions(t)} {
			commits := n.awaitCommits(n.awaitCommits(100))
			t.Logf("%s: %s", mode, n.on("n1", "backup", "now", "data-pg-0", "--target", target))
			wantSoundPostgres(t, n.resticRestores(target, "data-pg-0", options...), mode == "hook", commits)
		}
	}
	if r := n.ask("n1", "exec", "pg-0", "--", "ls", "/data"); r.out != "pgdata\n" {
		t.Errorf("the hook after the backup has not removed the dump: %v", r)
	}
	n.on("n2", "backup", "check")
}

// TestBackupServersInTrouble covers what SFTP and S3 servers do to their users.
func TestBackupServersInTrouble(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	ssh := newSSHServer(t)
	bucket, stopS3 := serveS3(t)
	n := up(t, 2, "process")
	n.openBank()

	if r := n.ask("n1", ssh.backupTo("/mnt/backups", "--name", "sftp")...); r.code != 0 || !strings.Contains(r.err, ssh.fingerprint(t)) {
		t.Fatalf("the host key is not shown: %v", r)
	}
	ssh.stop()
	n.refuses("connection refused", "backup", "now", bankClaim)
	ssh.startWithNewKey(t)
	n.refuses("not the pinned", "backup", "now", bankClaim)
	n.refuses("--host-key "+ssh.fingerprint(t), ssh.backupTo("/mnt/backups")...)
	rows := n.awaitRowsAbove(0)
	n.on("n1", ssh.backupTo("/mnt/backups", "--host-key", ssh.fingerprint(t))...)
	wantSoundBank(t, n.resticRestores("sftp", bankClaim, ssh.resticOptions(t)...), rows)

	n.refuses("does not let root in", ssh.backupTo("/mnt/other", "--ssh-key", ssh.dir+"/host")...)
	if r := n.feed("n1", "sesame\n", "backup", "to", "sftp://root@"+ssh.address+"//mnt/second", "--ssh-password-file", "-"); r.code != 0 {
		t.Errorf("with an SSH password: %v", r)
	}
	n.awaitRowsAbove(700) // of 2,000 random bytes
	n.refuses("the target is full", ssh.backupTo("/srv/backups")...)

	n.refuses("check the access key", "backup", "to", bucket, "--s3-key-id", "nobody")
	n.on("n1", "backup", "to", bucket)
	wantSoundBank(t, n.resticRestores("bucket", bankClaim), rows)
	stopS3()
	n.refuses("check that the target is up", "backup", "now", bankClaim, "--target", "bucket")
	n.awaitSentence("n2", "Backups to bucket have failed")
}
