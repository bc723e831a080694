package host

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// TestSpareOfAHost: the memory of the machine, or of the container that it is.
func TestSpareOfAHost(t *testing.T) {
	const meminfo = "MemTotal: 4000 kB\nMemFree: 1 kB\nMemAvailable: 3000 kB\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  core.Gauge
	}{
		"nothing":    {nil, core.Gauge{}},
		"no /proc":   {map[string]string{"sys/fs/cgroup/memory.max": "1000\n", "sys/fs/cgroup/memory.current": "1\n", "sys/fs/cgroup/memory.stat": "inactive_file 0\n"}, core.Gauge{}},
		"a machine":  {map[string]string{"proc/meminfo": meminfo}, core.Gauge{Free: 3000 << 10, Total: 4000 << 10}},
		"a root":     {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory.stat": "inactive_file 5\n"}, core.Gauge{Free: 3000 << 10, Total: 4000 << 10}},
		"no limit":   {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory.max": "max\n", "sys/fs/cgroup/memory.current": "1\n", "sys/fs/cgroup/memory.stat": "inactive_file 0\n"}, core.Gauge{Free: 3000 << 10, Total: 4000 << 10}},
		"a limit":    {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory.max": "1000\n", "sys/fs/cgroup/memory.current": "900\n", "sys/fs/cgroup/memory.stat": "anon 7\ninactive_file 300\nactive_file 3\n"}, core.Gauge{Free: 400, Total: 1000}},
		"overdrawn":  {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory.max": "1000\n", "sys/fs/cgroup/memory.current": "1900\n", "sys/fs/cgroup/memory.stat": "inactive_file 0\n"}, core.Gauge{Total: 1000}},
		"version 1":  {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n", "sys/fs/cgroup/memory/memory.usage_in_bytes": "900\n", "sys/fs/cgroup/memory/memory.stat": "inactive_file 1\ntotal_inactive_file 300\n"}, core.Gauge{Free: 400, Total: 1000}},
		"v1, none":   {map[string]string{"proc/meminfo": meminfo, "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n", "sys/fs/cgroup/memory/memory.usage_in_bytes": "900\n", "sys/fs/cgroup/memory/memory.stat": "total_inactive_file 300\n"}, core.Gauge{Free: 3000 << 10, Total: 4000 << 10}},
		"half of it": {map[string]string{"proc/meminfo": "MemTotal: 4000 kB\n"}, core.Gauge{}},
	} {
		root := t.TempDir()
		for file, text := range c.files {
			file = filepath.Join(root, file)
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := spareOf(root, nil); !reflect.DeepEqual(got, core.Spare{Memory: c.want}) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
	dir := t.TempDir()
	here := ThisHostSpare(dir, dir, "", filepath.Join(dir, "none"))
	if here.Memory.Free <= 0 || here.Memory.Free > here.Memory.Total || len(here.Disks) != 1 || here.Disks[0].Free <= 0 || here.Disks[0].Free > here.Disks[0].Total {
		t.Errorf("this machine: %+v", here)
	}
}

func TestUsageOfThisHost(t *testing.T) {
	const (
		stat   = "cpu  100 20 30 9999 8888 4 6 7777 50 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n"
		memory = "MemTotal:        1000 kB\nMemFree:          100 kB\nMemAvailable:     600 kB\n"
	)
	got, err := hostUsageOf(stat, memory)
	if want := (HostUsage{CPU: 1600 * time.Millisecond, Memory: 400 << 10}); err != nil || got != want {
		t.Errorf("%+v, error %v, want %+v", got, err, want)
	}
	for _, bad := range [][2]string{{"", memory}, {"intr 1", memory}, {"cpu a b c d e f g h i", memory}, {stat, "MemTotal: 5 kB"}} {
		if got, err := hostUsageOf(bad[0], bad[1]); err == nil {
			t.Errorf("%q: %+v", bad, got)
		}
	}
	if here, err := ThisHostUsage(); err != nil || here.CPU <= 0 || here.Memory <= 0 {
		t.Errorf("this machine: %+v, error %v", here, err)
	}
}

// Windows go from one question to the next, but for those that come too soon or too late.
func TestWindowsOfUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		n := NewMeter(MeterConfig{
			Node: "n1", Now: func() core.Instant { return time.Since(start) }, Runtime: idle{},
			Host:  func() (HostUsage, error) { return HostUsage{CPU: 2 * time.Since(start)}, nil },
			Peers: peers.New(peers.Config{View: func() *core.View { return &core.View{} }}),
		})
		for _, ask := range []struct{ after, takes, window time.Duration }{
			{0, usageWindowMin, usageWindowMin},                    // the first one
			{usageFresh - 1, 0, usageWindowMin},                    // the same answer again
			{30 * time.Second, 0, 30*time.Second + usageFresh - 1}, // since then
			{usageWindowMax + 1, usageWindowMin, usageWindowMin},
		} {
			time.Sleep(ask.after)
			begin := time.Now()
			usage, _, err := n.Usage(t.Context(), holonv1.UsageQuery{})
			if err != nil || len(usage) != 1 {
				t.Fatalf("%+v, error %v", usage, err)
			}
			if took := time.Since(begin); took != ask.takes || usage[0].Took != ask.window || usage[0].CPU != 2e9 {
				t.Errorf("asked after %v: answered in %v, window %v, %d billionths of a core; want %v, %v and two cores",
					ask.after, took, usage[0].Took, usage[0].CPU, ask.takes, ask.window)
			}
		}
	})
}

// idle is a runtime without pods.
type idle struct{ runtime.Runtime }

func (idle) Usage(context.Context) ([]runtime.PodUsage, error) { return nil, nil }
