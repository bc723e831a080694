package podman

import (
	"slices"
	"strconv"
	"strings"

	"holon/runtime"
)

// counting keeps the lines of /proc/<pid>/cgroup whose groups count CPU or memory. Version 1 has a dozen more, and
// looking for files in those would take most of a sample's time.
func counting(lines string) (kept string) {
	for line := range strings.Lines(lines) {
		if f := strings.SplitN(line, ":", 3); len(f) == 3 && slices.ContainsFunc(strings.Split(f[1], ","), func(controller string) bool {
			return controller == "" || controller == "cpu" || controller == "cpuacct" || controller == "memory"
		}) {
			kept += line
		}
	}
	return kept
}

// groupPath is the name of a container's group within its hierarchy, from the lines of /proc/<pid>/cgroup.
func groupPath(lines, container string) string {
	for line := range strings.Lines(lines) {
		if before, after, found := strings.Cut(strings.TrimSpace(line), container); found && strings.Contains(before, "/") {
			leaf, _, _ := strings.Cut(after, "/")
			return before[strings.Index(before, "/"):] + container + leaf
		}
	}
	return ""
}

// groupDetails reads what cAdvisor shows beyond CPU and the working set, from the groups of either version.
func groupDetails(dirs []string) *runtime.GroupUsage {
	g := &runtime.GroupUsage{}
	for _, f := range []struct {
		to        *int64
		file, key string
		unit      int64
	}{
		{&g.Memory, "memory.current", "", 1}, {&g.Memory, "memory.usage_in_bytes", "", 1},
		{&g.RSS, "memory.stat", "anon", 1}, {&g.RSS, "memory.stat", "total_rss", 1},
		{&g.Cache, "memory.stat", "file", 1}, {&g.Cache, "memory.stat", "total_cache", 1},
		{&g.OOMKills, "memory.events", "oom_kill", 1}, {&g.OOMKills, "memory.oom_control", "oom_kill", 1},
		{&g.Periods, "cpu.stat", "nr_periods", 1}, {&g.ThrottledPeriods, "cpu.stat", "nr_throttled", 1},
		{&g.Throttled, "cpu.stat", "throttled_usec", 1000}, {&g.Throttled, "cpu.stat", "throttled_time", 1},
	} {
		for _, dir := range dirs {
			if *f.to != 0 {
				break
			}
			if n, ok := groupNumber(dir, f.file, f.key); ok {
				*f.to = n * f.unit
			}
		}
	}
	return g
}

// linksMax bounds the interfaces of one pod: with NET_ADMIN it can make any number.
const linksMax = 8

// linksOf reads /proc/<pid>/net/dev, without the loopback interface.
func linksOf(text string) (links []runtime.LinkUsage) {
	for line := range strings.Lines(text) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields := strings.Fields(rest)
		if name == "lo" || len(fields) < 16 || len(links) == linksMax {
			continue
		}
		traffic := func(fields []string) runtime.Traffic {
			var n [4]int64
			for i := range n {
				n[i], _ = strconv.ParseInt(fields[i], 10, 64)
			}
			return runtime.Traffic{Bytes: n[0], Packets: n[1], Errors: n[2], Dropped: n[3]}
		}
		links = append(links, runtime.LinkUsage{Name: name, Received: traffic(fields), Sent: traffic(fields[8:])})
	}
	return links
}
