package live

import (
	"fmt"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// appending keeps writing to a file, in which it also notes each start and stop.
const appending = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger}
spec:
  serviceName: ledger
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      containers:
      - name: main
        image: localhost/holon-tools:live
        command:
        - sh
        - -c
        - |
          cd $HOLON_POD_DIR/mnt; trap 'echo stop >>numbers; exit 0' TERM
          echo start >>numbers; echo "found: $(grep -c start numbers) starts, $(grep -c stop numbers) stops"
          while :; do echo $RANDOM >>numbers; sleep 0.1; done
        volumeMounts: [{name: data, mountPath: /mnt}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// TestAVolumeMoves moves a pod that keeps writing, by itself and then with a drain. The last line that it
// writes, while it stops, has to arrive each time.
func TestAVolumeMoves(t *testing.T) {
	eachRuntime(t, func(t *testing.T, runtime string) {
		net := up(t, 3, runtime)
		net.loadTools("sh", "sleep", "grep", "stat", "chown", "chmod", "ln", "truncate", "readlink")
		net.apply("n1", appending)
		started := func(times int) (node string) {
			t.Helper()
			testenv.Eventually(t, fmt.Sprintf("start %d finds all that was written before", times), func() error {
				pods, err := net.pods("n1", "app=ledger")
				if err != nil || len(pods) != 1 || !pods[0].ready() {
					return fmt.Errorf("%v %v", describe(pods), err)
				}
				node = pods[0].node()
				return logged(net.ask("n1", "logs", "ledger-0"), fmt.Sprintf("found: %d starts, %d stops", times, times-1))
			})
			return node
		}
		inPod := func(script string) string {
			return net.on("n1", "exec", "ledger-0", "--", "sh", "-ec", "cd $HOLON_POD_DIR/mnt; "+script)
		}
		const look = `stat -c '%n %u:%g %a %Y %h %s %b' owned second hole; readlink link; stat -c %s "$(printf 'caf\351')"`

		first := started(1)
		inPod(`echo x >owned; chown 70:71 owned; chmod 4750 owned; ln owned second; ln -s /etc/passwd link; truncate -s 1G hole; echo x >"$(printf 'caf\351')"`)
		before := inPod(look)

		to := others(net.names(), first)[0]
		net.must("kill", to)
		if r := net.ask(first, "volume", "move", "data-ledger-0", to); r.code == 0 || !strings.Contains(r.err, to) {
			t.Errorf("a move to a node that is down: %v", r)
		}
		net.must("start", to)
		testenv.Eventually(t, "the move succeeds", func() error {
			return says(net.ask(others(net.names(), first, to)[0], "volume", "move", "data-ledger-0", to), "moved from "+first+" to "+to)
		})
		if now := started(2); now != to {
			t.Fatalf("the pod is on %s, want %s", now, to)
		}

		net.on("n1", "drain", to, "--move-volumes")
		third := started(3)
		if third == to {
			t.Fatalf("the pod is still on %s", to)
		}
		if after := inPod(look); after != before {
			t.Errorf("the files were\n%s\nand are\n%s", before, after)
		}
	})
}
