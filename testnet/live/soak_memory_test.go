package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	memoryLookEvery = 2 * time.Second
	// memoryWarmUp is the shortest first half: until then, the bounded histories of changes and Events are still filling.
	memoryWarmUp = 15 * time.Minute
	// Memory is flat if the last quarter of a soak exceeds the third by no more than the larger of these.
	memorySlackShare, memorySlackMiB = 0.1, 2.0
)

// watchMemory samples one process of a node until ctx ends, and then judges it.
func (s *soak) watchMemory(ctx context.Context, node, process, pidFile string) {
	var p struct{ PID int }
	text, err := os.ReadFile(s.at("net", node, pidFile))
	if err := errors.Join(err, json.Unmarshal(text, &p)); err != nil {
		s.t.Errorf("the %s of %s is not found: %v", process, node, err)
		return
	}
	var memory, files []float64
	began := time.Now()
	for ; ctx.Err() == nil; pause(ctx, memoryLookEvery) {
		mib, err := anonymousMiB(p.PID)
		if err != nil {
			s.t.Errorf("VIOLATION: the %s of %s has ended, though nobody killed it: %v", process, node, err)
			return
		}
		open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.PID))
		memory, files = append(memory, mib), append(files, float64(len(open)))
	}
	q := quarters(memory)
	s.t.Logf("%s, %s, by quarter: %.1f MiB of anonymous memory, %.0f open files", node, process, q, quarters(files))
	switch {
	case isFlat(q):
	case time.Since(began).Round(time.Minute) < 2*memoryWarmUp:
		s.t.Logf("%s, %s: still growing, which fails only a soak of %v or more", node, process, 2*memoryWarmUp)
	default:
		s.t.Errorf("VIOLATION: the %s of %s grew from %.1f to %.1f MiB in the second half", process, node, q[2], q[3])
	}
}

// anonymousMiB is the RSS without mapped files, whose pages come and go as the kernel likes.
func anonymousMiB(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	var kib float64
	_, value, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(value, &kib)
	return kib / 1024, err
}

// quarters is the lower quartile of each quarter of the samples: a leak raises it, and garbage that awaits collection does not.
func quarters(samples []float64) (q [4]float64) {
	for i := range q {
		if part := slices.Sorted(slices.Values(samples[i*len(samples)/4 : (i+1)*len(samples)/4])); len(part) > 0 {
			q[i] = part[len(part)/4]
		}
	}
	return q
}

func isFlat(q [4]float64) bool { return q[3]-q[2] <= max(memorySlackShare*q[2], memorySlackMiB) }

func TestOnlyALeakIsNotFlat(t *testing.T) {
	for name, mib := range map[string]func(minute int) int{
		"warm-up":     func(minute int) int { return 20 + min(minute, 30) },
		"late bursts": func(minute int) int { return 30 + minute/45*(minute%2)*32 },
		"leak":        func(minute int) int { return 20 + minute/3 },
	} {
		var samples []float64
		for minute := range 60 {
			samples = append(samples, float64(mib(minute)))
		}
		if q := quarters(samples); isFlat(q) == (name == "leak") {
			t.Errorf("%s: isFlat(%v) = %v", name, q, isFlat(q))
		}
	}
}
