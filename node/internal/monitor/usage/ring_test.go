package usage

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/testnet/golden"
)

var morning = time.Date(2026, 5, 6, 7, 8, 13, 400e6, time.UTC)

// live records a node at half a core, and some workloads at a quarter, once a minute.
func live(h *history, from time.Time, minutes int, keys ...string) (end time.Time) {
	if h.Workloads == nil {
		h.Workloads = map[string]series{}
	}
	for range minutes {
		to := from.Add(time.Minute)
		h.Node = h.Node.record(from, to, cell{CPU: 30, Memory: 1 << 30, Disk: 5 << 30})
		for _, key := range keys {
			h.Workloads[key] = h.Workloads[key].record(from, to, cell{CPU: 15, Memory: 8 << 20})
		}
		h.tidy(to.Unix())
		from = to
	}
	return from
}

func TestADayHasNoHolesAndOldPointsAreCoarser(t *testing.T) {
	var h history
	now := live(&h, morning, 30*60, "web").Unix()
	points := h.points(h.Workloads["web"], now)
	for i, p := range points {
		if math.Abs(p.CPU-250) > 0.1 || p.Memory != 8<<20 {
			t.Fatalf("point %d is %+v, want 250 millicores and 8 MiB", i, p)
		}
		if before := points[max(i-1, 0)]; i > 0 && (before.Time.Unix()+before.Seconds != p.Time.Unix() || before.Seconds < p.Seconds) {
			t.Fatalf("%+v follows %+v", p, before)
		}
	}
	first, last := points[0], points[len(points)-1]
	if age := now - first.Time.Unix(); age < coarseFor || age > coarseFor+coarse || first.Seconds != coarse || last.Seconds != fine || now-last.Time.Unix() >= fine {
		t.Errorf("the points go from %+v to %+v", first, last)
	}
	if len(h.Node) > 280 {
		t.Errorf("a day takes %d cells", len(h.Node))
	}
}

func TestAShortRunKeepsItsPeakAndItsShareOfTime(t *testing.T) {
	var h history
	now := live(&h, morning.Truncate(time.Hour), 3)
	now = live(&h, live(&h, now, 1, "job"), 120)
	if p := h.points(h.Workloads["job"], now.Unix()); len(p) != 1 || p[0].Seconds != coarse || p[0].CPU != 25 || p[0].Memory != 8<<20 {
		t.Errorf("one minute of ten shows as %+v", p)
	}
}

func TestTheWorkloadsThatRanLongestAgoGoFirst(t *testing.T) {
	var h history
	now := morning
	for i := range 2 * workloadsMax {
		now = live(&h, now, 1, "web", fmt.Sprint("job", i))
	}
	if len(h.Workloads) != workloadsMax || h.Workloads["web"] == nil || h.Workloads["job0"] != nil || h.Workloads[fmt.Sprint("job", 2*workloadsMax-1)] == nil {
		t.Errorf("%d workloads are kept, web with %d cells", len(h.Workloads), len(h.Workloads["web"]))
	}
}

func TestABootWithoutAClockKeepsTheHistory(t *testing.T) {
	var h history
	now := live(&h, morning, 120)
	want := len(h.points(h.Node, now.Unix()))
	early := live(&h, time.Unix(30, 0), 2)
	if got := h.points(h.Node, early.Unix()); len(got) != 12 {
		t.Errorf("two minutes in 1970 have %d points", len(got))
	}
	if h.tidy(now.Unix()); len(h.points(h.Node, now.Unix())) != want {
		t.Errorf("%d points are left of %d", len(h.points(h.Node, now.Unix())), want)
	}
	for day := range 20 { // a clock that keeps going back
		live(&h, morning.AddDate(0, 0, -day), 20)
	}
	if len(h.Node) > cellsMax {
		t.Errorf("%d cells", len(h.Node))
	}
}

func TestCPUOfContainersThatComeAndGo(t *testing.T) {
	r := run{last: map[string]runtime.ContainerUsage{}}
	for _, step := range []struct {
		what            string
		attempt         int
		used, age       time.Duration
		cpu, ran, total time.Duration
	}{
		{"older than the daemon", 0, 600 * time.Second, time.Hour, 10 * time.Second, time.Minute, 600 * time.Second},
		{"goes on", 0, 630 * time.Second, time.Hour, 30 * time.Second, time.Minute, 630 * time.Second},
		{"seems to fall", 0, 629 * time.Second, time.Hour, 0, time.Minute, 630 * time.Second},
		{"restarted", 1, 2 * time.Second, 20 * time.Second, 2 * time.Second, 20 * time.Second, 632 * time.Second},
	} {
		cpu, ran := r.advance(&runtime.ContainerUsage{Name: "app", Attempt: step.attempt, CPU: int64(step.used)}, step.age, time.Minute)
		if cpu != step.cpu || ran != step.ran || r.cpu != step.total {
			t.Errorf("%s: %v in %v, %v in all", step.what, cpu, ran, r.cpu)
		}
	}
}

func sampleFile(t testing.TB, version int) []byte {
	s := saved{Version: version, Cluster: "c"}
	live(&s.history, morning, 1, "deployments.apps/default/web")
	data, err := s.encode()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestAFileOfNoUseBeginsANewHistory(t *testing.T) {
	good := sampleFile(t, fileVersion)
	for name, c := range map[string]struct {
		data    []byte
		cluster string
		kept    bool
	}{
		"good": {good, "c", true}, "cut": {good[:len(good)/2], "c", false}, "later": {sampleFile(t, fileVersion+1), "c", false}, "foreign": {good, "d", false},
	} {
		r := Recorder{cfg: Config{Cluster: c.cluster, DataDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}}
		if err := os.WriteFile(filepath.Join(r.cfg.DataDir, File), c.data, 0o600); err != nil {
			t.Fatal(err)
		}
		if r.load(); len(r.history.Node) > 0 != c.kept || r.history.Workloads == nil {
			t.Errorf("%s: %+v", name, r.history)
		}
	}
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "usage.v1", Make: func(t *testing.T) []byte { return sampleFile(t, fileVersion) },
		Read: func(data []byte) (string, error) {
			s, err := decodeSaved(data)
			var words strings.Builder
			fmt.Fprintf(&words, "cluster %s\n", s.Cluster)
			for _, c := range append(s.Node, s.Workloads["deployments.apps/default/web"]...) {
				fmt.Fprintf(&words, "from %d for %.1f s: CPU %.2f s, memory %d, disk %d\n", c.Start, c.Seconds, c.CPU, c.Memory, c.Disk)
			}
			return words.String(), err
		},
	})
}

func FuzzSaved(f *testing.F) {
	f.Add(sampleFile(f, fileVersion))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := decodeSaved(data)
		if err != nil {
			return
		}
		now := live(&s.history, morning, 1, "web").Unix()
		for _, w := range s.Workloads {
			if points := s.points(w, now); len(points) > cellsMax || len(s.Workloads) > workloadsMax {
				t.Fatalf("%d points, %d workloads", len(points), len(s.Workloads))
			}
		}
	})
}
