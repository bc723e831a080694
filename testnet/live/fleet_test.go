package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	fleetPatience  = 2 * time.Minute
	fleetLookEvery = time.Second
	fleetSayEvery  = 15 * time.Second // what a long wait is waiting for
	// settledFor is how long a settled cluster must stay so: the count is also right for a moment before a home takes its slot back.
	settledFor = 3 * time.Second
	// downTime is kept back from the -timeout of go test, which would leave the nodes running.
	downTime = 3 * time.Minute

	podsPath     = "/api/v1/namespaces/default/pods"
	sleepersPath = "/apis/apps/v1/namespaces/default/deployments/sleepers"
)

// sleepers is a Deployment whose program costs next to nothing.
type sleepers struct{ replicas, version int }

func (s sleepers) manifest() string {
	return fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: sleepers}
spec:
  replicas: %d
  selector: {matchLabels: {app: sleepers}}
  template:
    metadata: {labels: {app: sleepers}}
    spec:
      containers:
      - {name: sleep, image: none, command: [sh, -c, "echo asleep; exec sleep 86400"], env: [{name: VERSION, value: "%d"}]}
`, s.replicas, s.version)
}

// fleet is the testnet of a long test. It is observed through its sockets and /proc: a command for each look would cost more than
// the nodes do. A failure is reported and the test goes on, so that one run shows them all.
type fleet struct {
	*network
	ctx     context.Context // ends early enough to take the testnet down
	nodes   []string
	apis    map[string]*api
	logRead map[string]int // how much of each log has been searched for verdicts
}

func upFleet(t *testing.T, program string, size int) *fleet {
	t.Helper()
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM, syscall.SIGPIPE)
	t.Cleanup(stop)
	if deadline, ok := t.Deadline(); ok {
		ctx, stop = context.WithDeadlineCause(ctx, deadline.Add(-downTime), errors.New("the -timeout of go test is near"))
		t.Cleanup(stop)
	}
	f := &fleet{network: upWith(t, program, size, "process"), ctx: ctx, apis: map[string]*api{}, logRead: map[string]int{}}
	for i := range size {
		node := "n" + itoa(i+1)
		f.nodes, f.apis[node] = append(f.nodes, node), newAPI(f.at("net", node, "holon.sock"))
		f.apis[node].Timeout = fleetPatience
	}
	t.Cleanup(f.end)
	t.Logf("the testnet is in %s", f.at("net"))
	return f
}

// end takes the testnet down. It keeps the logs of a failed test, as the cause may lie an hour back.
func (f *fleet) end() {
	if f.t.Failed() {
		kept := f.dir + "-logs"
		err := os.Mkdir(kept, 0o700)
		for _, node := range f.nodes {
			err = errors.Join(err, os.Link(f.at("net", node, "daemon.log"), filepath.Join(kept, node+".log")))
		}
		if err != nil {
			f.t.Error(err)
		}
		f.t.Logf("the logs of all nodes are kept in %s", kept)
	}
	began := time.Now()
	f.down()
	f.t.Logf("down, and the search for leftovers: %.1f s", time.Since(began).Seconds())
}

// call sends a node a request without a body, and hands a successful answer to read.
func (f *fleet) call(ctx context.Context, node, method, path string, read func(io.Reader) error) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://holon"+path, nil)
	if err != nil {
		return err
	}
	return f.send(node, request, read)
}

func (f *fleet) send(node string, request *http.Request, read func(io.Reader) error) error {
	answer, err := f.apis[node].Do(request)
	if err != nil {
		return fmt.Errorf("%s: %w", node, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 != 2 {
		text, _ := io.ReadAll(answer.Body)
		return fmt.Errorf("%s: %s %s: %s: %.300s", node, request.Method, request.URL.RequestURI(), answer.Status, text)
	}
	return read(answer.Body)
}

func (f *fleet) read(node, path string, into any) error {
	return f.call(f.ctx, node, http.MethodGet, path, func(body io.Reader) error {
		return errors.Join(json.NewDecoder(body).Decode(into), discard(body))
	})
}

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// await looks until look returns nil, or fails the test with what it saw last. Only an interrupt ends the test here.
func (f *fleet) await(what string, look func() error) bool {
	f.t.Helper()
	began, said := time.Now(), time.Now()
	for {
		err := look()
		switch waited := time.Since(began).Round(time.Second); {
		case err == nil:
			return true
		case f.ctx.Err() != nil:
			f.t.Fatalf("%v, while waiting for %s: %v", context.Cause(f.ctx), what, err)
		case waited > max(fleetPatience, f.extra):
			f.t.Errorf("VIOLATION at %s: waited %v for %s: %v", time.Now().Format(time.TimeOnly), waited, what, err)
			return false
		case time.Since(said) > fleetSayEvery:
			said = time.Now()
			f.t.Logf("waiting for %s, %v so far: %v", what, waited, err)
		}
		pause(f.ctx, fleetLookEvery)
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// insist repeats a command until it succeeds: what follows would mean nothing without it.
func (f *fleet) insist(what string, run func() result) {
	f.t.Helper()
	f.await(what, func() error {
		if r := run(); r.code != 0 {
			f.t.Logf("%s: %v", what, r)
			return errors.New(r.err)
		}
		return nil
	})
}

func (f *fleet) do(verb ...string) {
	f.t.Helper()
	f.insist("testnet "+verb[0], func() result { return f.testnet(verb[0], verb[1:]...) })
}

func (f *fleet) deploy(node string, s sleepers) {
	f.t.Helper()
	f.insist("apply on "+node, func() result { return f.feed(node, s.manifest(), "apply", "-f", "-") })
}

// side is a group of nodes that reach each other and nobody else, and what they should run.
type side struct {
	nodes []string
	want  sleepers
}

// settle waits until each side runs and shows exactly what it should, and returns since when it has. If it never does, that is now.
func (f *fleet) settle(what string, sides ...side) (since time.Time) {
	f.t.Helper()
	late := make([]int, len(sides))
	look := func() (err error) {
		for i, s := range sides {
			err = errors.Join(err, f.allShow(s, &late[i]), f.runs(s))
		}
		if err == nil && len(sides[0].nodes) == len(f.nodes) {
			err = f.listsExactly(sides[0].want.replicas)
		}
		return err
	}
	settled := f.await(what, func() error {
		if err := look(); err != nil {
			return err
		}
		since = time.Now()
		pause(f.ctx, settledFor)
		return look()
	})
	if !settled {
		return time.Now()
	}
	return since
}

// allShow starts with the node that was late the last time, so that most looks ask only that one.
func (f *fleet) allShow(s side, late *int) error {
	for range s.nodes {
		if err := f.shows(s.nodes[*late], s); err != nil {
			return err
		}
		*late = (*late + 1) % len(s.nodes)
	}
	return nil
}

func (f *fleet) shows(node string, s side) error {
	var view struct {
		Members []struct{ Name, State string }
	}
	if err := f.read(node, "/apis/holon.dev/v1/status", &view); err != nil {
		return err
	}
	var reached []string
	for _, m := range view.Members {
		if m.State == "alive" || m.State == "suspect" {
			reached = append(reached, m.Name)
		}
	}
	if missing := others(s.nodes, reached...); len(missing) > 0 {
		return fmt.Errorf("%s does not reach %v", node, missing)
	}
	if gone := others(reached, s.nodes...); len(gone) > 0 {
		return fmt.Errorf("%s has not noticed the loss of %v", node, gone)
	}
	type counts struct{ Replicas, UpdatedReplicas, ReadyReplicas int }
	var deployment struct{ Status counts }
	if err := f.read(node, sleepersPath, &deployment); err != nil {
		return err
	}
	if n := s.want.replicas; deployment.Status != (counts{n, n, n}) {
		return fmt.Errorf("%s shows %+v, want %d of each", node, deployment.Status, n)
	}
	return nil
}

func (f *fleet) listsExactly(want int) error {
	var list struct{ Items []pod }
	if err := f.read("n1", podsPath, &list); err != nil {
		return err
	}
	if have := len(list.Items); have != want {
		unready := slices.DeleteFunc(list.Items, func(p pod) bool { return p.ready() })
		return fmt.Errorf("n1 lists %d pods, want %d; not ready: %.1000s", have, want, strings.Join(describe(unready), ""))
	}
	return nil
}

// runs counts the sleepers' processes on a side, whatever its nodes say about them.
func (f *fleet) runs(s side) error {
	total, outdated := 0, 0
	for _, pid := range processes() {
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid)); string(name) != "sleep\n" {
			continue
		}
		env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		_, dir, _ := strings.Cut(string(env), "HOLON_POD_DIR="+f.at("net")+"/")
		if node, _, _ := strings.Cut(dir, "/"); !slices.Contains(s.nodes, node) || !strings.Contains(string(env), "\x00VERSION=") {
			continue
		}
		total++
		if !slices.Contains(strings.Split(string(env), "\x00"), "VERSION="+itoa(s.want.version)) {
			outdated++
		}
	}
	if total != s.want.replicas || outdated > 0 {
		return fmt.Errorf("the side of %s runs %d processes (%d of another version), want %d", s.nodes[0], total, outdated, s.want.replicas)
	}
	return nil
}

// verdicts finds where nodes have called others unreachable since the last call. That is right only between one of the nodes that
// were cut off or killed and one of the rest.
func (f *fleet) verdicts(away []string) (right int, wrong []string) {
	f.t.Helper()
	for _, node := range f.nodes {
		log, err := os.ReadFile(f.at("net", node, "daemon.log"))
		if err != nil {
			f.t.Error(err)
			continue
		}
		for line := range strings.Lines(string(log[f.logRead[node]:])) {
			if !strings.HasSuffix(line, "\n") {
				break // still being written
			}
			f.logRead[node] += len(line)
			switch _, about, found := strings.Cut(line, "reason=NodeUnreachable about=nodes//"); {
			case !found:
			case slices.Contains(away, node) != slices.Contains(away, strings.Fields(about)[0]):
				right++
			default:
				wrong = append(wrong, node+": "+strings.TrimSpace(line))
			}
		}
	}
	return right, wrong
}
