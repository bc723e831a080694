package live

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// hopeless is the exit code with which a daemon says that it need not be started again.
const hopeless = 4

// pinned has its data on the second node.
const pinned = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  nodeName: second
  terminationGracePeriodSeconds: 1
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  containers: [{name: main, image: none, command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /mnt}]}]
`

// TestEvictedMeansEvicted: what starts a node at each boot does not bring it back into the
// cluster, nor into one of its own, until somebody makes a new token for it.
func TestEvictedMeansEvicted(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	first := startDaemon(t, filepath.Join(base, "first"), loneAddress(), nil).awaitUp()
	token := first.must("token", "create", "--uses", "5") // of the unit
	spare := first.must("token", "create")
	dir, ip := filepath.Join(base, "second"), loneAddress()
	boot := func(flags ...string) *daemon { return startDaemon(t, dir, ip, nil, flags...) }
	second := boot("--join", token).awaitUp()
	testenv.Eventually(t, "the second is a member", func() error { return sees(first, "second") })

	if r := first.apply(pinned); r.code != 0 {
		t.Fatal(r)
	}
	testenv.Eventually(t, "the claim has its data there", func() error { return says(first.ask("volume", "ls"), "default/data", "second", "bound") })

	evesSerial := regexp.MustCompile(`[0-9a-f]{32}`).FindString(second.ask("kubeconfig", "--user", "eve").err)
	testenv.Eventually(t, "the first hears of eve", func() error { return says(first.ask("get", "issuedcredentials"), "eve") })
	ownersAccess := func() result { // with the second's kubeconfig, at the first
		config, server := []byte(first.must("kubeconfig", "--data-dir", dir)), regexp.MustCompile(`server: \S+`)
		config = server.ReplaceAll(config, []byte(server.FindString(first.must("kubeconfig"))))
		if err := os.WriteFile(filepath.Join(base, "copy"), config, 0o600); err != nil {
			t.Fatal(err)
		}
		return command(t, "", "--kubeconfig", filepath.Join(base, "copy"), "get", "secrets")
	}
	if r := ownersAccess(); r.code != 0 {
		t.Fatal(r)
	}

	r := first.ask("node", "evict", "second")
	for _, want := range []string{
		"second has the only data of default/data", "anyone with one of these tokens can still join", "the kubeconfig of second is revoked",
		evesSerial + "   eve ",
	} {
		if r.code != 0 || !strings.Contains(r.err, want) {
			t.Errorf("the eviction does not say %q: %v", want, r)
		}
	}
	first.must("delete", "pod/db", "persistentvolumeclaim/data") // or it is back when the node is
	if code := second.awaitExit(); code != 0 {
		t.Errorf("the evicted daemon ended with code %d", code)
	}
	for name, flags := range map[string][]string{"the unit's token": {"--join", token}, "another old token": {"--join", spare}, "no token": nil} {
		d := boot(flags...)
		d.fails("second was evicted from cluster", "through first", "holon token create")
		if code := d.cmd.ProcessState.ExitCode(); code != hopeless {
			t.Errorf("with %s it ends with code %d, want %d", name, code, hopeless)
		}
	}
	if r := ownersAccess(); r.code == 0 || !strings.Contains(r.err, "its node second was evicted") {
		t.Errorf("the kubeconfig of the evicted node: %v", r)
	}
	if sees(first, "second") == nil {
		t.Error("it is back")
	}

	again := boot("--join", first.must("token", "create")).awaitUp()
	testenv.Eventually(t, "a new token brings it back", func() error { return sees(first, "second") })
	if r := ownersAccess(); r.code != 0 {
		t.Errorf("the kubeconfig of the new member: %v", r)
	}
	again.stop()
	boot("--join", token).awaitUp() // the unit still says so, and it is a member
	testenv.Eventually(t, "it stays one", func() error { return sees(first, "second") })
	if _, err := os.Stat(filepath.Join(dir, "identity.json.left")); err != nil {
		t.Error(err)
	}
}
