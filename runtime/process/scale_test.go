package process

import (
	"fmt"
	"os"
	goruntime "runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/runtime"
)

// Many pods cost the daemon no goroutine each, and a list of them is cheap.
// HOLON_TEST_PODS sets their number.
func TestManyPods(t *testing.T) {
	pods := 50
	if n := os.Getenv("HOLON_TEST_PODS"); n != "" {
		fmt.Sscan(n, &pods)
	}
	cfg := testConfig(t)
	cleaned(t, cfg.Dir)
	r := open(t, cfg)
	r.program.content = buildShim(t)
	goroutines := goruntime.NumGoroutine()
	start := time.Now()
	each := func(do func(id string) error) {
		t.Helper()
		slots := make(chan struct{}, 4) // at most 4 starts at once per node
		var wg sync.WaitGroup
		for i := range pods {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				if err := do(fmt.Sprint("p", i)); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
	}
	each(func(id string) error { return r.EnsurePod(ctx, shPod(id, "exec sleep 1000")) })
	took := time.Since(start)
	if n := goruntime.NumGoroutine(); n > goroutines+2 {
		t.Errorf("%d goroutines with %d pods, %d without", n, pods, goroutines)
	}
	list, err := r.Pods(ctx)
	if err != nil || len(list) != pods {
		t.Fatalf("%d pods, %v", len(list), err)
	}
	start = time.Now()
	for range 100 {
		r.Pods(ctx)
	}
	perList := time.Since(start) / 100
	var pss int64
	for _, p := range list {
		if p.Containers[0].State != runtime.Running {
			t.Errorf("%+v", p)
		}
		pss += memoryOf(newestOf(t, r, p.ID, "c0").Shim.PID)
	}
	t.Logf("%d pods started in %v (%v each), shim PSS %d KiB, Pods %v",
		pods, took.Round(time.Millisecond), (took / time.Duration(pods)).Round(time.Microsecond), pss>>10/int64(pods), perList)
	r.Close()
	start = time.Now()
	r = open(t, cfg)
	t.Logf("adopted in %v", time.Since(start).Round(time.Microsecond))
	start = time.Now()
	each(func(id string) error { return r.StopPod(ctx, runtime.RunID(id), 0) })
	t.Logf("stopped in %v", time.Since(start).Round(time.Millisecond))
}

// BenchmarkStart times EnsurePod, and reports what each shim has cost once its program runs. HOLON_TEST_SHIM names a holon
// whose subcommand "shim" is measured instead of holon-shim.
func BenchmarkStart(b *testing.B) {
	cfg := testConfig(b)
	cleaned(b, cfg.Dir)
	r := open(b, cfg)
	if program := os.Getenv("HOLON_TEST_SHIM"); program != "" {
		r.program.fallback = []string{program, "shim"}
	} else {
		r.program.content = buildShim(b)
	}
	r.program.command()
	var shims []int
	before := cpuOf(os.Getpid())
	for b.Loop() {
		spec := shPod(fmt.Sprint("p", len(shims)), "exec sleep 1000")
		spec.HostNetwork = true // the subnet has only so many addresses
		ensure(b, r, spec)
		shims = append(shims, newestOf(b, r, spec.ID, "c0").Shim.PID)
	}
	b.ReportMetric((cpuOf(os.Getpid())-before)/float64(b.N), "daemon-cpu-ms/op")
	var cpu, pss float64
	for _, pid := range shims {
		cpu, pss = cpu+cpuOf(pid), pss+float64(memoryOf(pid)>>10)
	}
	b.ReportMetric(cpu/float64(b.N), "shim-cpu-ms/op")
	b.ReportMetric(pss/float64(b.N), "shim-PSS-KiB/op")
}

// cpuOf returns the processor time of a process in milliseconds, from the clock that clock_getcpuclockid(3) would name.
func cpuOf(pid int) float64 {
	var used unix.Timespec
	unix.ClockGettime(^int32(pid)<<3|2, &used)
	return float64(used.Nano()) / 1e6
}
