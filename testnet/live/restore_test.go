package live

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// homeDiary says at each start what it finds in its volume, and a Job beside it must not run twice.
const homeDiary = `
apiVersion: v1
kind: Namespace
metadata: {name: home}
---
apiVersion: v1
kind: Secret
metadata: {name: word, namespace: home}
stringData: {WORD: sesame}
---
apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: home}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "localhost/holon-tools:live", command: [sh, -c, "exit 0"]}]}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: diary, namespace: home}
spec:
  serviceName: diary
  selector: {matchLabels: {app: diary}}
  template:
    metadata: {labels: {app: diary}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n2}
      containers:
      - name: main
        image: localhost/holon-tools:live
        envFrom: [{secretRef: {name: word}}]
        command: [sh, -c, 'trap exit TERM; echo "$WORD finds [$(cat $HOLON_POD_DIR/mnt/notes/page)]"; while :; do sleep 0.1; done']
        volumeMounts: [{name: data, mountPath: /mnt}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

const fromSnapshot = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: second, namespace: home}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
  dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: %s}
---
apiVersion: v1
kind: Pod
metadata: {name: reader, namespace: home}
spec:
  restartPolicy: Never
  containers: [{name: main, image: "localhost/holon-tools:live", command: [sh, -c, 'cat $HOLON_POD_DIR/mnt/notes/page'], volumeMounts: [{name: data, mountPath: /mnt}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: second}}]
`

// diarist runs the commands of the restore tests in the namespace home.
type diarist struct {
	*network
	place, password string
}

// newDiarist backs up a diary that says "monday".
func newDiarist(t *testing.T, runtime string) *diarist {
	dir := t.TempDir()
	d := &diarist{up(t, 2, runtime), filepath.Join(dir, "backups"), filepath.Join(dir, "password")}
	if err := os.WriteFile(d.password, []byte("a long password\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	d.loadTools("sh", "sleep", "cat", "mkdir")
	d.apply("n1", homeDiary)
	d.finds("")
	d.home("wait", "--for=condition=Complete", "job/once")
	d.write("monday")
	d.on("n1", "backup", "to", "dir:n1:"+d.place, "--password-file", d.password)
	return d
}

func (d *diarist) home(args ...string) string {
	d.t.Helper()
	return d.on("n1", append([]string{"-n", "home"}, args...)...)
}

func (d *diarist) write(text string) {
	d.t.Helper()
	d.home("exec", "diary-0", "--", "sh", "-ec", "cd $HOLON_POD_DIR/mnt; mkdir -p notes; echo "+text+" >notes/page")
}

func (d *diarist) finds(text string) {
	d.t.Helper()
	testenv.Eventually(d.t, "the diary starts with "+text, func() error {
		return logged(d.ask("n1", "-n", "home", "logs", "diary-0"), "sesame finds ["+text+"]")
	})
}

func (d *diarist) refuses(why string, args ...string) {
	d.t.Helper()
	if r := d.ask("n1", args...); r.code == 0 || !strings.Contains(r.err, why) {
		d.t.Errorf("holon %s: %v\nwant a failure with %q", strings.Join(args, " "), r, why)
	}
}

func TestClaimsFilesAndNamespacesAreRestored(t *testing.T) {
	eachRuntime(t, func(t *testing.T, runtime string) {
		d := newDiarist(t, runtime)
		snapshot, monday, _ := strings.Cut(d.home("get", "volumesnapshots", "-o", "jsonpath={.items[0].metadata.name} {.items[0].status.backup.id}"), " ")
		d.write("tuesday")
		d.home("backup", "now")
		d.write("wednesday")

		files := t.TempDir()
		d.home("restore", "pvc/data-diary-0", "--path", "notes", "--to", files)
		if text, err := os.ReadFile(filepath.Join(files, "notes", "page")); string(text) != "tuesday\n" {
			t.Errorf("the restored file has %q, %v", text, err)
		}
		d.refuses("exists", "-n", "home", "restore", "pvc/data-diary-0", "--path", "notes", "--to", files)
		d.refuses("nowhere", "-n", "home", "restore", "pvc/data-diary-0", "--path", "nowhere", "--to", files)
		d.refuses("there is no backup", "-n", "home", "restore", "pvc/data-diary-0", "--at", "7d")

		d.apply("n1", fmt.Sprintf(fromSnapshot, snapshot))
		testenv.Eventually(t, "a dataSource fills a new claim", func() error { return logged(d.ask("n1", "-n", "home", "logs", "reader"), "monday") })

		out := d.home("restore", "pvc/data-diary-0", "--backup", monday[:8])
		d.finds("monday")
		_, undo, found := strings.Cut(out, "to go back to it: holon ")
		if !found {
			t.Fatalf("no way back in %q", out)
		}
		undo, _, _ = strings.Cut(undo, "\n")
		d.on("n1", strings.Fields(undo)...)
		d.finds("wednesday")

		d.on("n1", "delete", "ns", "home")
		d.on("n1", "backup", "now") // so that the newest backup lacks the namespace
		d.on("n1", "restore", "ns/home")
		d.finds("tuesday")
		d.refuses("not found", "-n", "home", "get", "job/once")
	})
}

// TestAClusterIsRestoredOnABadDay restores onto one node of another name, whose daemon is killed while the data is out of reach.
func TestAClusterIsRestoredOnABadDay(t *testing.T) {
	t.Parallel()
	d := newDiarist(t, "process")
	d.down()
	d.network = up(t, 1, "process")
	d.loadTools("sh", "sleep", "cat", "mkdir")
	restore := []string{"restore", "dir:n1:" + d.place, "--password-file", d.password, "--node", "n2=n1"}

	if r := d.feed("n1", "another password", "restore", "dir:n1:"+d.place, "--password-file", "-"); r.code == 0 || !strings.Contains(r.err, "password") {
		t.Errorf("with a wrong password: %v", r)
	}
	d.refuses("no backups at that place", "restore", "dir:n1:"+d.place+"-typo", "--password-file", d.password)

	packs, _ := filepath.Glob(filepath.Join(d.place, "*/volumes/home/data-diary-0/*/data"))
	if len(packs) != 1 {
		t.Fatalf("the claim's repositories: %v", packs)
	}
	if err := os.Rename(packs[0], packs[0]+"-away"); err != nil {
		t.Fatal(err)
	}
	d.refuses("its pods wait", restore...)
	d.on("n1", "backup", "now")
	if own, _ := filepath.Glob(filepath.Join(d.place, "*/volumes/home/data-diary-0/*")); len(own) != 1 {
		t.Errorf("a claim without its data was backed up: %v", own)
	}
	d.must("kill", "n1")
	if err := os.Rename(packs[0]+"-away", packs[0]); err != nil {
		t.Fatal(err)
	}
	d.must("start", "n1")
	testenv.Eventually(t, "the same command completes the restore", func() error { return says(d.ask("n1", restore...), "0 objects to create") })
	d.finds("monday")
}

func TestARestoreOntoADiskThatIsTooSmall(t *testing.T) {
	t.Parallel()
	old := newDiarist(t, "process")
	old.home("exec", "diary-0", "--", "sh", "-ec", "dd if=/dev/zero of=$HOLON_POD_DIR/mnt/big bs=1048576 count=220")
	old.on("n1", "backup", "now")
	old.down()

	dir := filepath.Join(t.TempDir(), "n2")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d := startDaemon(t, dir, loneAddress(), onSmallDisk(dir, ""))
	d.root = "/proc/" + itoa(d.cmd.Process.Pid) + "/root"
	d.awaitUp()
	if r := d.ask("restore", "dir:n2:"+old.place, "--password-file", old.password); r.code == 0 || !strings.Contains(r.err, "too full") {
		t.Errorf("the restore: %v", r)
	}
	if left, _ := filepath.Glob(d.root + dir + "/*/volumes/*/big"); len(left) > 0 {
		t.Errorf("it left %v", left)
	}
	d.must("volume", "abandon", "home/data-diary-0", "--yes")
	testenv.Eventually(t, "the pod starts empty, as it was told to", func() error { return logged(d.ask("-n", "home", "logs", "diary-0"), "sesame finds []") })
	d.must("delete", "ns", "home")
}
