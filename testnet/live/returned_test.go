package live

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

const database = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: none, command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /mnt}]}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
`

// volumesIn lists the volumes in a node's data directory.
func volumesIn(d *daemon) ([]string, error) {
	return filepath.Glob(filepath.Join(d.dir, "process/volumes/pvc-*"))
}

// TestAReplacedMachineComesBack: a machine that died is replaced under its name, and then
// boots all the same. There is one database or none, never an empty one, and its data comes
// back with the machine that has it.
func TestAReplacedMachineComesBack(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	first := startDaemon(t, filepath.Join(base, "first"), loneAddress(), nil).awaitUp()
	join := func(dir, ip, name string) *daemon {
		return startDaemon(t, filepath.Join(base, dir), ip, nil, "--name", name, "--join", first.must("token", "create"))
	}
	join("third", loneAddress(), "third").awaitUp()
	ip := loneAddress()
	old := join("old", ip, "box2").awaitUp()
	testenv.Eventually(t, "box2 is a member", func() error { return sees(first, "box2") })

	first.must("cordon", "first", "third")
	if r := first.apply(database); r.code != 0 {
		t.Fatal(r)
	}
	runsOn := func(node string) func() error {
		return func() error { return says(first.ask("get", "pod", "db-0", "-o", "wide"), "Running", node) }
	}
	testenv.Eventually(t, "the database runs on box2", runsOn("box2"))
	first.must("uncordon", "first", "third")
	volumes, err := volumesIn(old)
	if err != nil || len(volumes) != 1 {
		t.Fatalf("box2 has the volumes %v, %v", volumes, err)
	}
	if err := os.WriteFile(filepath.Join(volumes[0], "row"), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := command(t, "", "down", "--data-dir", old.dir); r.code != 0 {
		t.Fatal(r)
	}
	testenv.Eventually(t, "box2 is gone", func() error { return says(first.ask("status"), "It waits for box2, which has its data") })

	successor := join("new", loneAddress(), "box2").awaitUp()
	testenv.Eventually(t, "what waits for its data is named", func() error {
		return says(first.ask("status"), "box2 does not have the data of default/data-db-0")
	})
	if volumes, err := volumesIn(successor); len(volumes) > 0 || err != nil {
		t.Errorf("the new box2 has made %v, %v", volumes, err)
	}

	former := startDaemon(t, old.dir, ip, nil, "--name", "box2")
	if code := former.awaitExit(); code != 0 {
		t.Errorf("the former box2 ended with code %d", code)
	}
	if !strings.Contains(former.words.String(), "another machine joined as box2") {
		t.Error("the former box2 does not say why it ends")
	}
	if err := sees(first, "box2"); err != nil {
		t.Errorf("the new box2 went with the old one: %v", err)
	}

	again := join("old", ip, "box5").awaitUp()
	testenv.Eventually(t, "the database runs where its data is", runsOn("box5"))
	testenv.Eventually(t, "and with it", func() error {
		volumes, err := volumesIn(again)
		if err != nil || len(volumes) != 1 {
			return fmt.Errorf("box5 has the volumes %v, %w", volumes, err)
		}
		_, err = os.Stat(filepath.Join(volumes[0], "row"))
		return err
	})
	first.must("delete", "statefulset/db") // pods outlive their daemons
	testenv.Eventually(t, "nothing runs any more", func() error {
		if r := first.ask("get", "pod", "db-0"); r.code == 0 {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
}
