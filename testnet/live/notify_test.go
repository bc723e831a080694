package live

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// drillAfter is how long a problem must last in the drills. A node that starts on a busy machine must be Ready by then.
const drillAfter = 10 * time.Second

type message struct {
	State, Node, Title, Text string
}

// receiver is a webhook, and at /beat a heartbeat URL.
type receiver struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	messages []message
	beats    int
	refusals int // of the next messages
}

func startReceiver(t *testing.T) *receiver {
	r := &receiver{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		r.mu.Lock()
		defer r.mu.Unlock()
		var m message
		switch {
		case request.URL.Path == "/beat":
			r.beats++
		case r.refusals > 0:
			r.refusals--
			w.WriteHeader(http.StatusServiceUnavailable)
		case request.URL.Path == "/secret-hook" && json.NewDecoder(request.Body).Decode(&m) == nil:
			r.messages = append(r.messages, m)
		default:
			http.NotFound(w, request)
		}
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *receiver) add() []string {
	return []string{"notify", "add", "webhook", r.url + "/secret-hook", "--after", drillAfter.String()}
}

// expect waits for the next messages, one for each of want in the order of their nodes. Each has the state, and the words in its text.
// Any other message fails this call or the next.
func (r *receiver) expect(state string, want ...[]string) {
	r.t.Helper()
	var got []message
	testenv.Eventually(r.t, fmt.Sprintf("messages with %q", want), func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.messages) < len(want) {
			return fmt.Errorf("there are %+v", r.messages)
		}
		got, r.messages = r.messages, nil
		return nil
	})
	slices.SortFunc(got, func(a, b message) int { return strings.Compare(a.Node, b.Node) })
	for i, m := range got {
		r.t.Logf("%s\n%s", m.Title, m.Text)
		if i >= len(want) || m.State != state || slices.ContainsFunc(want[i], func(word string) bool { return !strings.Contains(m.Text, word) }) {
			r.t.Errorf("want %s with %q", state, want)
		}
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// silent fails if a message comes in the time that a second sender would need.
func (r *receiver) silent() {
	r.t.Helper()
	time.Sleep(drillAfter)
	r.expect("nothing")
}

// refuseOnce makes the next attempt fail, as if its node had no way out.
func (r *receiver) refuseOnce() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refusals = 1
}

func (r *receiver) awaitBeat() {
	r.t.Helper()
	r.mu.Lock()
	r.beats = 0
	r.mu.Unlock()
	testenv.Eventually(r.t, "a heartbeat", func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.beats == 0 {
			return fmt.Errorf("none yet")
		}
		return nil
	})
}

const failingJob = `apiVersion: batch/v1
kind: Job
metadata: {name: nightly}
spec:
  backoffLimit: 0
  template: {spec: {restartPolicy: Never, containers: [{name: main, image: host, command: [sh, -c, "exit 1"]}]}}
`

const pinnedToN1 = `apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n1}
      containers: [{name: main, image: host, command: [sleep, "600"]}]
`

// TestNotifyDrill has a Job fail and cuts the sender's power. Each gives one message and one all-clear.
func TestNotifyDrill(t *testing.T) {
	t.Parallel()
	n, r := up(t, 3, "process"), startReceiver(t)
	if got := n.ask("n2", "notify", "add", "webhook", r.url+"/secret-typo"); got.code != 1 || !strings.Contains(got.err, "404") || strings.Contains(got.err, "secret-") {
		t.Errorf("a wrong URL: %v", got)
	}
	n.apply("n2", pinnedToN1)
	n.on("n2", "rollout", "status", "deploy/till")
	r.refuseOnce()
	if got := n.ask("n2", r.add()...); got.code != 0 || !strings.Contains(got.err, "n2 could not send it") || !strings.Contains(got.out, "n1 has sent") {
		t.Fatalf("another node did not help: %v", got)
	}
	r.expect("test", []string{"Seen by n2"})
	n.on("n2", "notify", "add", "heartbeat", r.url+"/beat", "--every", "5s")

	r.refuseOnce()
	n.apply("n3", failingJob)
	r.expect("firing", []string{"nightly", "Seen by n1"})
	n.on("n3", append(r.add(), "--replace", "--no-test")...) // which must not forget what was told
	n.on("n3", "delete", "job", "nightly")
	r.expect("resolved", []string{"nightly", "All clear"})

	testenv.Eventually(t, "n2 knows that the all-clear has arrived", func() error { // or it would rightly send that again
		if out := n.on("n2", "notify", "ls", "-o", "yaml"); strings.Count(out, "open: []") != 2 || strings.Count(out, "waiting: 0") != 2 {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	n.must("kill", "n1")
	r.expect("firing", []string{"n1 is unreachable", "till", "Seen by n2"})
	r.awaitBeat()
	n.must("start", "n1")
	r.expect("resolved", []string{"n1 is unreachable", "till", "All clear"})
	r.silent()

	logs, _ := filepath.Glob(n.at("net", "n*", "daemon.log"))
	said := n.on("n3", "get", "receivers", "-o", "yaml") + n.on("n3", "events", "-A")
	for _, log := range logs {
		text, _ := os.ReadFile(log)
		said += string(text)
	}
	if strings.Contains(said, "secret-") {
		t.Errorf("the URL got out:\n%s", said)
	}
	n.on("n3", "notify", "rm", "webhook", "heartbeat")
	if out := n.on("n3", "get", "receivers,secrets", "-A", "-o", "name"); strings.TrimSpace(out) != "" {
		t.Errorf("left behind: %s", out)
	}
}

// TestNotifyInASplit hears one message from each side, and one all-clear after the heal.
func TestNotifyInASplit(t *testing.T) {
	t.Parallel()
	n, r := up(t, 3, "process"), startReceiver(t)
	n.on("n1", r.add()...)
	r.expect("test", nil)
	n.awaitOutput("n3", "webhook", "get", "receivers", "-o", "jsonpath={.items[*].metadata.name}")
	n.must("partition", "n1,n2|n3")
	r.expect("firing", []string{"Seen by n1", "2 of 3 nodes; it does not reach n3"}, []string{"Seen by n3", "1 of 3 nodes; it does not reach n1, n2"})
	n.must("heal")
	r.expect("resolved", []string{"n1 is unreachable", "n2 is unreachable", "n3 is unreachable", "All clear"})
	r.silent()
}

// TestNotifyOfAFullDisk fills the disk of the node that sends.
func TestNotifyOfAFullDisk(t *testing.T) {
	t.Parallel()
	const noServices = "--service-path=none" // only one node of a host can have the range, and the other would report that too
	peer, r := startDaemon(t, filepath.Join(t.TempDir(), "wide"), loneAddress(), nil, noServices).awaitUp(), startReceiver(t)
	dir := filepath.Join(t.TempDir(), "small")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d := startDaemon(t, dir, loneAddress(), onSmallDisk(dir, ""), noServices, "--join", peer.must("token", "create"))
	d.root = "/proc/" + itoa(d.cmd.Process.Pid) + "/root"
	d.awaitUp().must(r.add()...)
	r.expect("test", nil)
	filler := filepath.Join(d.root+dir, "filler")
	shell(t, `dd if=/dev/zero of="$1" bs=64k 2>/dev/null || true`, filler)
	fillStore(t, d)
	r.expect("firing", []string{"CRITICAL: Node small"})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	r.expect("resolved", []string{"Node small", "All clear"})
	r.silent()
}
