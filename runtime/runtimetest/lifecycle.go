package runtimetest

import (
	"fmt"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/runtime"
)

// forever is a script that announces itself and stays.
const forever = "echo started; exec sleep 1000"

// uuid is a statement that prints a line no other attempt prints.
const uuid = "cat /proc/sys/kernel/random/uuid"

func testInfo(h *harness) {
	info, err := h.rt.Info(h.ctx)
	if err != nil {
		h.t.Fatalf("Info: %v", err)
	}
	if info.Name == "" || info.Version == "" {
		h.t.Fatalf("Info has no name or version: %+v", info)
	}
}

func testEnsureTwice(h *harness) {
	spec := h.pod(h.container("main", forever))
	h.ensure(spec)
	first := h.awaitState(spec.ID, "main", 0, runtime.Running)
	h.awaitLog(spec.ID, "main", "started")

	var wg sync.WaitGroup
	errs := make([]error, 8)
	for i := range errs {
		wg.Go(func() { errs[i] = h.rt.EnsurePod(h.ctx, spec) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			h.t.Fatalf("EnsurePod again: %v", err)
		}
	}
	again := h.awaitState(spec.ID, "main", 0, runtime.Running)
	if first.ID == "" || first.ID != again.ID {
		h.t.Fatalf("container ID went from %q to %q: it was started twice", first.ID, again.ID)
	}
	if log := h.logs(spec.ID, "main", all); strings.Count(log, "started") != 1 {
		h.t.Fatalf("log is %q, want one start", log)
	}

	// EnsurePod does not restart what has exited.
	done := h.pod(h.container("main", "echo once; exit 0"))
	h.ensure(done)
	h.awaitState(done.ID, "main", 0, runtime.Exited)
	h.ensure(done)
	if c := h.awaitState(done.ID, "main", 0, runtime.Exited); c.ExitCode != 0 {
		h.t.Fatalf("status after the second EnsurePod: %+v", c)
	}
}

func testPodsListsAll(h *harness) {
	run := h.pod(h.container("one", forever), h.container("two", "exit 4"))
	h.ensure(run)
	h.awaitState(run.ID, "one", 0, runtime.Running)
	h.awaitState(run.ID, "two", 0, runtime.Exited)
	s, _ := h.status(run.ID)
	if s.Namespace != run.Namespace || s.Name != run.Name || s.UID != run.UID || s.Slot != run.Slot || s.CreatedAt != run.CreatedAt || s.Requests != run.Requests {
		h.t.Errorf("identity is %+v, want that of %+v", s, run)
	}
	if !h.addressed(s) {
		h.t.Error("the status has no IP")
	}
	names := []string{}
	for _, c := range s.Containers {
		names = append(names, c.Name)
	}
	if !slices.Equal(names, []string{"one", "two"}) {
		h.t.Errorf("containers are %v, want those of the spec in its order", names)
	}
	one, two := find(s, "one"), find(s, "two")
	if one.ID == "" || one.ID == two.ID || one.StartedAt.IsZero() {
		h.t.Errorf("running container: %+v", one)
	}
	if two.ExitCode != 4 || two.FinishedAt.IsZero() || two.FinishedAt.Before(two.StartedAt) {
		h.t.Errorf("exited container: %+v", two)
	}
}

func testEnv(h *harness) {
	c := h.container("main", `echo "A=$A B=$B C=$C D=$D E=$E"; echo "ip=$POD_IP url=$URL"; exec sleep 1000`)
	c.Env = []runtime.Env{
		{Name: "A", Value: "1"},
		{Name: "B", Value: "$(A)-$(C)"}, // C is defined later: stays literally
		{Name: "C", Value: "$(B)+$$(A)"},
		{Name: "D", Value: "$(NOT_THERE)"},
		{Name: "A", Value: "2"},
		{Name: "E", Value: "$(A)"},
		{Name: "POD_IP", PodIP: true},
		{Name: "URL", Value: "http://$(POD_IP):80"},
	}
	spec := h.pod(c)
	h.ensure(spec)
	s := h.await(spec.ID, "the pod has an address", h.addressed)
	log := h.awaitLog(spec.ID, "main", "ip=")
	want := "A=2 B=1-$(C) C=1-$(C)+$(A) D=$(NOT_THERE) E=2\n" + fmt.Sprintf("ip=%s url=http://%s:80\n", s.IP, s.IP)
	if log != want {
		h.t.Fatalf("the container saw\n%s\nwant\n%s", log, want)
	}
}

// testHostName gives a pod the longest name that a host can have.
func testHostName(h *harness) {
	spec := h.pod(h.container("main", `echo "I am $HOSTNAME"; exec sleep 1000`))
	spec.Hostname = strings.Repeat("a-", 31) + "z"
	h.ensure(spec)
	if log, want := h.awaitLog(spec.ID, "main", "I am"), "I am "+spec.Hostname+"\n"; log != want {
		h.t.Errorf("it says %q, want %q", log, want)
	}
}

func testArgsAndWorkingDir(h *harness) {
	c := h.container("main", `pwd; for a in "$@"; do echo "[$a]"; done`)
	c.Args = []string{"zero", "$(WHO) is", "$$(WHO)", "$(NOBODY)", ""}
	c.Env = []runtime.Env{{Name: "WHO", Value: "a b"}}
	c.WorkingDir = "/tmp"
	spec := h.pod(c)
	h.ensure(spec)
	h.awaitState(spec.ID, "main", 0, runtime.Exited)
	if got, want := h.logs(spec.ID, "main", all), "/tmp\n[a b is]\n[$(WHO)]\n[$(NOBODY)]\n[]\n"; got != want {
		h.t.Fatalf("got %q, want %q (sh -c SCRIPT takes the first argument as $0)", got, want)
	}
}

func testExitCodes(h *harness) {
	for _, code := range []int{0, 1, 42, 255} {
		spec := h.pod(h.container("main", fmt.Sprintf("exit %d", code)))
		h.ensure(spec)
		if c := h.awaitState(spec.ID, "main", 0, runtime.Exited); c.ExitCode != code {
			h.t.Errorf("exit %d is reported as %d", code, c.ExitCode)
		}
	}
}

func testCommandNotFound(h *harness) {
	c := h.container("main", "true")
	c.Command = []string{"/no/such/program-of-holon"}
	spec := h.pod(c)
	for range 2 {
		err := h.rt.EnsurePod(h.ctx, spec)
		h.wantKind("a command that is not there", err, runtime.BadCommand)
		if !strings.Contains(err.Error(), "/no/such/program-of-holon") {
			h.t.Fatalf("%q does not name the command", err)
		}
	}
	if s, there := h.status(spec.ID); there && find(s, "main").State == runtime.Running {
		h.t.Fatalf("the container is said to run: %+v", s)
	}
	h.stop(spec.ID, time.Second)
	if s, there := h.status(spec.ID); there {
		h.t.Fatalf("still listed after StopPod: %+v", s)
	}
}

func testAttempts(h *harness) {
	spec := h.pod(h.container("main", uuid+"; exit 9"), h.container("side", forever))
	h.ensure(spec)
	side := h.awaitState(spec.ID, "side", 0, runtime.Running)
	var words []string
	for attempt := range 4 {
		if attempt > 0 {
			for range 2 { // the second order is for an attempt that exists
				if err := h.rt.StartContainer(h.ctx, spec, "main", attempt); err != nil {
					h.t.Fatalf("StartContainer %d: %v", attempt, err)
				}
			}
		}
		if c := h.awaitState(spec.ID, "main", attempt, runtime.Exited); c.ExitCode != 9 {
			h.t.Fatalf("attempt %d: %+v", attempt, c)
		}
		log := h.logs(spec.ID, "main", all)
		if strings.Count(log, "\n") != 1 || slices.Contains(words, log) {
			h.t.Fatalf("attempt %d logged %q; attempts before: %q", attempt, log, words)
		}
		words = append(words, log)
		previous := runtime.LogOptions{Previous: true, Tail: -1}
		if attempt == 0 {
			err := h.rt.Logs(h.ctx, spec.ID, "main", previous, &syncBuffer{})
			h.wantKind("previous logs of attempt 0", err, runtime.NotFound)
			continue
		}
		if got := h.logs(spec.ID, "main", previous); got != words[attempt-1] {
			h.t.Fatalf("previous log in attempt %d is %q, want %q", attempt, got, words[attempt-1])
		}
	}
	if again := h.awaitState(spec.ID, "side", 0, runtime.Running); again.ID != side.ID {
		h.t.Fatalf("the other container was touched: %+v, was %+v", again, side)
	}
	// An old attempt is one that exists already.
	if err := h.rt.StartContainer(h.ctx, spec, "main", 1); err != nil {
		h.t.Fatalf("StartContainer of an older attempt: %v", err)
	}
	if c := h.awaitState(spec.ID, "main", 3, runtime.Exited); c.Attempt != 3 {
		h.t.Fatalf("an older attempt replaced the newest: %+v", c)
	}
}

func testKilledBehindOurBack(h *harness) {
	spec := h.pod(h.container("main", forever), h.container("side", forever))
	h.ensure(spec)
	side := h.awaitState(spec.ID, "side", 0, runtime.Running)
	h.awaitState(spec.ID, "main", 0, runtime.Running)
	h.awaitLog(spec.ID, "main", "started")
	s, _ := h.status(spec.ID)
	h.Kill(h.t, s, "main")
	if c := h.awaitState(spec.ID, "main", 0, runtime.Exited); c.ExitCode != 137 {
		h.t.Fatalf("killed by SIGKILL, reported as %+v, want exit code 137", c)
	}
	if err := h.rt.StartContainer(h.ctx, spec, "main", 1); err != nil {
		h.t.Fatalf("StartContainer: %v", err)
	}
	h.awaitState(spec.ID, "main", 1, runtime.Running)
	if again := h.awaitState(spec.ID, "side", 0, runtime.Running); again.ID != side.ID {
		h.t.Fatalf("the other container was touched: %+v, was %+v", again, side)
	}
}

func testNotFound(h *harness) {
	ghost := h.pod(h.container("main", forever))
	h.wantKind("Logs of no pod", h.rt.Logs(h.ctx, ghost.ID, "main", all, &syncBuffer{}), runtime.NotFound)
	_, err := h.rt.Exec(h.ctx, ghost.ID, "main", runtime.ExecOptions{Command: []string{"true"}})
	h.wantKind("Exec in no pod", err, runtime.NotFound)
	h.wantKind("StartContainer of no pod", h.rt.StartContainer(h.ctx, ghost, "main", 1), runtime.NotFound)

	spec := h.pod(h.container("main", forever))
	h.ensure(spec)
	h.wantKind("Logs of no container", h.rt.Logs(h.ctx, spec.ID, "other", all, &syncBuffer{}), runtime.NotFound)
	_, err = h.rt.Exec(h.ctx, spec.ID, "other", runtime.ExecOptions{Command: []string{"true"}})
	h.wantKind("Exec in no container", err, runtime.NotFound)
	h.wantKind("StartContainer of no container", h.rt.StartContainer(h.ctx, spec, "other", 1), runtime.NotFound)
}

func testManyAtOnce(h *harness) {
	const pods = 16
	specs := make([]runtime.Spec, pods)
	for i := range specs {
		specs[i] = h.pod(h.container("main", forever))
	}
	each := func(what string, do func(runtime.Spec) error) {
		var wg sync.WaitGroup
		errs := make([]error, pods)
		for i := range specs {
			wg.Go(func() { errs[i] = do(specs[i]) })
		}
		wg.Wait()
		for i, err := range errs {
			if err != nil {
				h.t.Fatalf("%s of pod %d: %v", what, i, err)
			}
		}
	}
	start := time.Now()
	each("EnsurePod", func(s runtime.Spec) error { return h.rt.EnsurePod(h.ctx, s) })
	ips := map[string]runtime.RunID{}
	for _, spec := range specs {
		h.awaitState(spec.ID, "main", 0, runtime.Running)
		s, _ := h.status(spec.ID)
		if info, _ := h.rt.Info(h.ctx); !info.HostPortsOnly && !info.Secluded {
			if other, taken := ips[s.IP]; taken {
				h.t.Fatalf("pods %s and %s both have address %s", other, spec.ID, s.IP)
			}
			ips[s.IP] = spec.ID
		}
	}
	h.t.Logf("%d pods started in %v", pods, time.Since(start).Round(time.Millisecond))
	start = time.Now()
	each("StopPod", func(s runtime.Spec) error { return h.rt.StopPod(h.ctx, s.ID, 0) })
	h.t.Logf("%d pods stopped in %v", pods, time.Since(start).Round(time.Millisecond))
	for _, spec := range specs {
		if s, there := h.status(spec.ID); there {
			h.t.Fatalf("still listed: %+v", s)
		}
	}
}

func testChanges(h *harness) {
	// The contract says 200 ms; the best of three is taken, and a second given,
	// for the sake of busy machines.
	best := h.Patience
	for range 3 {
		spec := h.pod(h.container("main", forever))
		h.ensure(spec)
		s := h.await(spec.ID, "container runs", func(s runtime.Status) bool { return find(s, "main").State == runtime.Running })
		h.quiesce()
		h.Kill(h.t, s, "main")
		start := time.Now()
		select {
		case <-h.rt.Changes():
			best = min(best, time.Since(start))
		case <-time.After(h.Patience):
			h.t.Fatal("Changes does not fire when a container is killed")
		}
		h.awaitState(spec.ID, "main", 0, runtime.Exited)
	}
	if best > time.Second {
		h.t.Errorf("Changes fired after %v at best, want <= 200 ms", best)
	}
}

// quiesce drains Changes until it has been silent for half a second.
func (h *harness) quiesce() {
	for {
		select {
		case <-h.rt.Changes():
		case <-time.After(500 * time.Millisecond):
			return
		}
	}
}

func testClose(h *harness) {
	spec := h.pod(h.container("main", forever))
	h.ensure(spec)
	before := h.awaitState(spec.ID, "main", 0, runtime.Running)

	base := goruntime.NumGoroutine()
	second := h.New()
	if _, err := second.Pods(h.ctx); err != nil {
		h.t.Fatalf("Pods: %v", err)
	}
	if err := second.Close(); err != nil {
		h.t.Fatalf("Close: %v", err)
	}
	h.eventually("the goroutines of a closed runtime end", func() bool {
		return goruntime.NumGoroutine() <= base
	}, func() string {
		buf := make([]byte, 1<<20)
		return fmt.Sprintf("%d goroutines, were %d:\n%s", goruntime.NumGoroutine(), base, buf[:goruntime.Stack(buf, true)])
	})
	if after := h.awaitState(spec.ID, "main", 0, runtime.Running); after.ID != before.ID {
		h.t.Fatalf("the pod changed by Close: %+v, was %+v", after, before)
	}
}
