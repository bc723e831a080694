package podman

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holon/runtime"
)

func TestDetailsOfAGroup(t *testing.T) {
	want := runtime.GroupUsage{Memory: 9000, RSS: 5000, Cache: 3000, OOMKills: 1, Periods: 10, ThrottledPeriods: 4, Throttled: 7000}
	for name, files := range map[string]map[string]string{
		"v2": {
			"cpu.stat": "usage_usec 1500\nnr_periods 10\nnr_throttled 4\nthrottled_usec 7\n", "memory.current": "9000\n",
			"memory.stat": "anon 5000\nfile 3000\nanon_thp 1\n", "memory.events": "oom 2\noom_kill 1\n",
		},
		"v1": {
			"cpu.stat": "nr_periods 10\nnr_throttled 4\nthrottled_time 7000\n", "memory.usage_in_bytes": "9000\n",
			"memory.stat": "rss 1\ntotal_cache 3000\ntotal_rss 5000\n", "memory.oom_control": "oom_kill_disable 0\noom_kill 1\n",
		},
	} {
		dirs := []string{t.TempDir(), t.TempDir()}
		for file, text := range files {
			if err := os.WriteFile(filepath.Join(dirs[1], file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := groupDetails(dirs); *got != want {
			t.Errorf("%s: %+v", name, *got)
		}
	}
	if got := groupPath("1:name=systemd:/\n0::/machine.slice/libpod-abc.scope/container\n", "abc"); got != "/machine.slice/libpod-abc.scope" {
		t.Errorf("the path is %q", got)
	}
}

func TestOnlyGroupsThatCountAreRead(t *testing.T) {
	if got := counting("5:cpuset:/a\n4:cpu,cpuacct:/a\n3:memory:/a\n1:name=systemd:/a\n0::/a\n"); got != "4:cpu,cpuacct:/a\n3:memory:/a\n0::/a\n" {
		t.Errorf("%q", got)
	}
}

func TestLinksOfAPod(t *testing.T) {
	got := linksOf(`Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo:      9       9    0    0    0     0          0         0        9       9    0    0    0     0       0          0
  eth0:12345678901 2    3    4    0     0          0         0        5       6    7    8    0     0       0          0
`)
	want := []runtime.LinkUsage{{
		Name: "eth0", Received: runtime.Traffic{Bytes: 12345678901, Packets: 2, Errors: 3, Dropped: 4}, Sent: runtime.Traffic{Bytes: 5, Packets: 6, Errors: 7, Dropped: 8},
	}}
	if !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}
