package live

import (
	"fmt"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// TestAVolumeIsConvertedAndBack converts the volume of a pod that keeps writing, moves it while it is replicated, and converts it
// back. The last line that the pod writes, while it stops, has to arrive each time.
func TestAVolumeIsConvertedAndBack(t *testing.T) {
	net := up(t, 2, "process")
	net.loadTools("sh", "sleep", "grep", "stat", "chown", "chmod", "ln", "readlink")
	manifest := strings.Replace(appending, "1Gi", "64Mi", 1)
	net.apply("n1", manifest)
	started := func(times int, class string) (node string) {
		t.Helper()
		testenv.Eventually(t, fmt.Sprintf("start %d finds all that was written before", times), func() error {
			pods, err := net.pods("n1", "app=ledger")
			if err != nil || len(pods) != 1 || !pods[0].ready() {
				return fmt.Errorf("%v %v", describe(pods), err)
			}
			node = pods[0].node()
			if err := says(net.ask("n1", "get", "pvc", "data-ledger-0"), class); err != nil {
				return err
			}
			return logged(net.ask("n1", "logs", "ledger-0"), fmt.Sprintf("found: %d starts, %d stops", times, times-1))
		})
		return node
	}
	inPod := func(script string) string {
		return net.on("n1", "exec", "ledger-0", "--", "sh", "-ec", "cd $HOLON_POD_DIR/mnt; "+script)
	}
	const look = `stat -c '%n %u:%g %a %Y %h %s' owned second; readlink link`

	first := started(1, "local")
	other := others(net.names(), first)[0]
	inPod(`echo x >owned; chown 70:71 owned; chmod 4750 owned; ln owned second; ln -s /etc/passwd link`)
	before := inPod(look)

	net.on(other, "volume", "convert", "data-ledger-0", "replicated")
	started(2, "replicated")
	testenv.Eventually(t, "it has its copy", func() error { return says(net.ask(other, "volume", "ls"), "primary, healthy 2/2") })
	if r := net.ask(first, "volume", "promote", "data-ledger-0", other, "--force"); r.code == 0 || !strings.Contains(r.err, "volume move") {
		t.Errorf("a promotion while the primary works: %v", r)
	}
	net.on(first, "volume", "move", "data-ledger-0")
	if now := started(3, "replicated"); now != other {
		t.Fatalf("the pod is on %s, want %s", now, other)
	}

	lines := strings.Split(strings.TrimSpace(net.on(first, "volume", "convert", "data-ledger-0", "local")), "\n")
	if started(4, "local"); inPod(look) != before {
		t.Errorf("the files were\n%s\nand are\n%s", before, inPod(look))
	}
	remove := strings.Fields(lines[len(lines)-1])[1:]
	if len(remove) != 4 {
		t.Fatalf("it does not say how to remove the two images: %q", lines)
	}
	for _, image := range remove[2:] {
		testenv.Eventually(t, "an image is removed", func() error { return says(net.ask(first, "volume", "rm", image), "removed") })
	}
}
