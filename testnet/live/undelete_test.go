package live

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// diary is a database that adds a line to its data at each start, and logs how many it has.
const diary = `
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: main
        image: localhost/holon-tools:live
        command: [sh, -c, "echo start >> $HOLON_POD_DIR/mnt/starts; echo starts: $(cat $HOLON_POD_DIR/mnt/starts); trap 'exit 0' TERM; while :; do sleep 0.2; done"]
        volumeMounts: [{name: data, mountPath: /mnt}]
`

// finishedJob leaves a pod that has the database's volume, and is kept for its log.
const finishedJob = `
apiVersion: batch/v1
kind: Job
metadata: {name: check, namespace: shop}
spec:
  template:
    spec:
      restartPolicy: Never
      volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]
      containers: [{name: main, image: "localhost/holon-tools:live", command: [sh, -c, ":"], volumeMounts: [{name: data, mountPath: /mnt}]}]
`

// finishedPod must not run a second time.
const finishedPod = `
apiVersion: v1
kind: Pod
metadata: {name: seed, namespace: shop}
spec:
  restartPolicy: Never
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]
  containers: [{name: main, image: "localhost/holon-tools:live", command: [sh, -c, ":"], volumeMounts: [{name: data, mountPath: /mnt}]}]
`

type listedVolume struct {
	Node, Volume, State, Claim string
	InUse                      bool
}

// awaitVolumes waits until `holon volume ls` has idle volumes in these states, and no others but bound ones. It returns them.
func awaitVolumes(t *testing.T, ask func(...string) result, states ...string) (idle []listedVolume) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint("the volumes are ", states), func() error {
		var list struct{ Items []listedVolume }
		r := ask("volume", "ls", "-o", "json")
		if err := json.Unmarshal([]byte(r.out), &list); err != nil {
			return fmt.Errorf("%v: %w", r, err)
		}
		idle = slices.DeleteFunc(list.Items, func(v listedVolume) bool { return v.State == "bound" })
		if !slices.EqualFunc(idle, states, func(v listedVolume, state string) bool { return v.State == state && !v.InUse }) {
			return fmt.Errorf("%+v", idle)
		}
		return nil
	})
	return idle
}

// TestDeletedDataComesBack deletes a database in the ways that people do. Commands go to a node that does not have the data.
func TestDeletedDataComesBack(t *testing.T) {
	t.Parallel()
	eachRuntime(t, func(t *testing.T, runtime string) {
		n := up(t, 2, runtime)
		if runtime == "podman" {
			n.loadTools("sh", "sleep", "cat")
		}
		other := "n1"
		ask := func(args ...string) result { return n.ask(other, args...) }
		do := func(want string, args ...string) {
			t.Helper()
			if r := ask(args...); r.code != 0 || says(r, want) != nil {
				t.Fatalf("%v: %v, want %q", args, r, want)
			}
		}
		started := func(times int) {
			t.Helper()
			testenv.Eventually(t, fmt.Sprintf("the database has started %d times with this data", times), func() error {
				return logged(ask("logs", "-n", "shop", "db-0"), "starts:"+strings.Repeat(" start", times))
			})
		}
		n.apply(other, diary)
		started(1)
		holder := n.on(other, "get", "pod", "-n", "shop", "db-0", "-o", "jsonpath={.spec.nodeName}")
		other = others(n.names(), holder)[0]
		file := n.at("cluster.snap")
		n.on(holder, "snapshot", "save", file)

		// The same snapshot finds the data twice, although the claim has another UID by then.
		for times := 2; times <= 3; times++ {
			do("deleted", "delete", "namespace", "shop")
			awaitVolumes(t, ask, "deleted")
			if times == 2 {
				n.must("kill", holder)
				n.must("start", holder)
				awaitVolumes(t, ask, "deleted")
			}
			do("created, with its data on "+holder, "snapshot", "restore", file, "--objects", "namespaces,pvc,statefulsets", "-A")
			started(times)
		}

		// The claim is deleted under a running and a finished pod, and the set makes another.
		n.apply(other, finishedJob)
		n.awaitOutput(other, "1", "get", "job", "-n", "shop", "check", "-o", "jsonpath={.status.succeeded}")
		do("deleted", "delete", "pvc", "-n", "shop", "data-db-0")
		n.awaitOutput(other, "Pending", "get", "pvc", "-n", "shop", "data-db-0", "-o", "jsonpath={.status.phase}")
		do("has its earlier data on "+holder, "volume", "undelete", "shop/data-db-0")
		started(4)

		// The same manifest starts empty, until somebody asks for the old data. Then the new data is kept.
		do("deleted", "delete", "namespace", "shop")
		awaitVolumes(t, ask, "deleted")
		n.apply(other, diary)
		started(1)
		n.apply(other, finishedPod)
		n.awaitOutput(other, "Succeeded", "get", "pod", "-n", "shop", "seed", "-o", "jsonpath={.status.phase}")
		if r := ask("volume", "undelete", "shop/data-db-0"); r.code == 0 || !strings.Contains(r.err, "pod seed has finished") {
			t.Fatalf("beside a finished pod: %v", r)
		}
		do("deleted", "delete", "pod", "-n", "shop", "seed")
		do("is kept", "volume", "undelete", "shop/data-db-0")
		started(5)
		newer := awaitVolumes(t, ask, "unused")[0]
		do("is kept", "volume", "undelete", "shop/data-db-0", "--from", newer.Node+"/"+newer.Volume)
		started(2)

		do("deleted", "delete", "namespace", "shop")
		last := awaitVolumes(t, ask, "deleted", "deleted")[0]
		do("removed", "volume", "rm", last.Node+"/"+last.Volume)
		awaitVolumes(t, ask, "deleted")
		do("annotated", "annotate", "namespace", "kube-system", "holon.dev/keep-deleted=1s")
		awaitVolumes(t, ask)
	})
}

// TestDeletedDataMakesRoom fills a disk on which deleted data waits, so fast that the store stops taking writes.
func TestDeletedDataMakesRoom(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := startDaemon(t, dir, loneAddress(), onSmallDisk(dir, ",size=400m"))
	d.root = "/proc/" + itoa(d.cmd.Process.Pid) + "/root"
	d.awaitUp()
	var waiting []string
	for _, namespace := range []string{"older", "younger"} {
		if r := d.apply(strings.ReplaceAll(diary, "shop", namespace)); r.code != 0 {
			t.Fatal(r)
		}
		testenv.Eventually(t, "the database runs", func() error { return logged(d.ask("logs", "-n", namespace, "db-0"), "starts: start") })
		volume := d.must("get", "pvc", "-n", namespace, "data-db-0", "-o", "jsonpath={.spec.volumeName}")
		if err := os.WriteFile(filepath.Join(d.root+dir, "process/volumes", volume, "table"), make([]byte, 100<<20), 0o600); err != nil {
			t.Fatal(err)
		}
		d.must("delete", "namespace", namespace)
		waiting = append(waiting, "deleted")
		awaitVolumes(t, d.ask, waiting...)
	}
	// Only what is free now: a writer that went on until it failed would also take the room that the node makes meanwhile.
	shell(t, `dd if=/dev/zero of="$1/filler" bs=64k count=$(($(stat -fc '%a * %S' "$1") / 65536)) 2>/dev/null || true`, d.root+dir)
	d.ask("create", "namespace", "refused")
	awaitVolumes(t, d.ask, "deleted")
	testenv.Eventually(t, "an Event says why the older one has gone", func() error { return says(d.ask("events", "-n", "older"), "VolumeRemovedEarly") })
	if r := d.ask("volume", "undelete", "younger/data-db-0"); r.code != 0 || !strings.Contains(r.out, "100.0 MiB") {
		t.Errorf("the younger one: %v", r)
	}
}
