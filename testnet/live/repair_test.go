package live

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// TestADamagedVolumeIsRepaired overwrites a directory's block under a pod that keeps writing, repairs the volume from
// the other node, and removes the old images as the command suggests.
func TestADamagedVolumeIsRepaired(t *testing.T) {
	testenv.Need(t, testenv.Program("debugfs"))
	net := up(t, 2, "process")
	net.loadTools("sh", "sleep", "grep", "mkdir")
	net.apply("n1", strings.NewReplacer("1Gi", "64Mi", "{accessModes:", "{storageClassName: replicated, accessModes:").Replace(appending))
	inPod := func(script string) result {
		return net.ask("n1", "exec", "ledger-0", "--", "sh", "-ec", "cd $HOLON_POD_DIR/mnt; "+script)
	}
	started := func(times int) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprintf("start %d finds the earlier ones", times), func() error {
			return says(net.ask("n1", "logs", "ledger-0"), fmt.Sprintf("found: %d starts", times))
		})
		// A size is shown once the copy's node has listed the image, which takes a few seconds.
		testenv.Eventually(t, "it has its copy", func() error { return says(net.ask("n1", "volume", "ls"), "copy, current", "64.0 MiB") })
	}
	expect := func(r result, words ...string) {
		t.Helper()
		if err := says(r, words...); err != nil {
			t.Fatal(err)
		}
	}

	started(1)
	expect(inPod(`mkdir old; echo precious >old/letter; echo made`), "made")
	pods, err := net.pods("n1", "app=ledger")
	if err != nil || len(pods) != 1 {
		t.Fatalf("%v %v", describe(pods), err)
	}
	primary := pods[0].node()
	other := others(net.names(), primary)[0]
	expect(net.ask(other, "volume", "repair", "data-ledger-0", "--dry-run"), primary, "has room")

	// Repairing a sound volume remounts it, which empties the journal. Otherwise the journal could undo the damage below.
	expect(net.ask(other, "volume", "repair", "data-ledger-0"), "nothing wrong")
	started(2)
	images, _ := filepath.Glob(net.at("net", primary, "disks", "*", "image"))
	if len(images) != 1 {
		t.Fatalf("%s has the images %q", primary, images)
	}
	if r := execute(t, "", "debugfs", "-w", "-R", "zap_block -f /data/old -p 85 0", images[0]); r.code != 0 {
		t.Fatal(r)
	}

	repair := net.ask(other, "volume", "repair", "default/data-ledger-0")
	expect(repair, "is repaired")
	started(3)
	expect(inPod(`grep -r precious lost+found`), "precious")
	lines := strings.Split(strings.TrimSpace(repair.out), "\n")
	remove := strings.Fields(lines[len(lines)-1])[1:]
	if len(remove) != 4 {
		t.Fatalf("it does not say how to remove the two old images: %q", lines)
	}
	for _, image := range remove[2:] {
		testenv.Eventually(t, "an old image is removed", func() error { return says(net.ask(other, "volume", "rm", image), "removed") })
	}
	testenv.Eventually(t, "all is well again", func() error { return says(net.ask(other, "status", "--check"), "OK") })
}
