package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func (t *testnet) pids(ctx context.Context) ([]int, error) {
	all, err := t.statuses(ctx)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, n := range t.nodes {
		pids = append(pids, all[n].PID)
	}
	return pids, nil
}

// allPIDs lists the daemons and their network processes, which are all of a node without pods and volumes.
func (t *testnet) allPIDs(ctx context.Context) (pids []int, err error) {
	err = await(ctx, func() (err error) {
		if pids, err = t.networkPIDs(); err == nil && len(pids) < len(t.nodes) {
			return fmt.Errorf("%d of %d nodes have a network process", len(pids), len(t.nodes))
		}
		return err
	})
	daemons, daemonsErr := t.pids(ctx)
	return append(daemons, pids...), errors.Join(err, daemonsErr)
}

// networkPIDs lists the network processes of the nodes that have one.
func (t *testnet) networkPIDs() ([]int, error) {
	var pids []int
	for _, node := range t.nodes {
		text, err := os.ReadFile(filepath.Join(t.dir, node, "net.pid"))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var process struct{ PID int }
		if err := errors.Join(err, json.Unmarshal(text, &process)); err != nil {
			return nil, fmt.Errorf("the network process of %s: %w", node, err)
		}
		pids = append(pids, process.PID)
	}
	return pids, nil
}

func pidsOf(children []*child) (pids []int) {
	for _, c := range children {
		pids = append(pids, c.pid())
	}
	return pids
}

// mebibytes adds up one line of the processes' /proc/PID/status.
func mebibytes(pids []int, field string) (sum float64) {
	for _, pid := range pids {
		sum += float64(procNumber(fmt.Sprintf("/proc/%d/status", pid), field)) / 1024
	}
	return sum
}

// family is a process and its children.
func (c *child) family() ([]int, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", c.pid(), c.pid()))
	pids := []int{c.pid()}
	for field := range strings.FieldsSeq(string(text)) {
		pid, err := strconv.Atoi(field)
		if err != nil {
			return nil, err
		}
		pids = append(pids, pid)
	}
	return pids, err
}

// cpuSeconds is what processes have used of the processor so far, in user and kernel mode. Unlike wall time it hardly
// depends on what else the machine does. It reads their clocks, as the ticks in /proc are too coarse for an idle process.
func cpuSeconds(pids []int) (float64, error) {
	var total time.Duration
	for _, pid := range pids {
		clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) returns
		var used unix.Timespec
		if err := unix.ClockGettime(clock, &used); err != nil {
			return 0, fmt.Errorf("processor time of process %d, which may have ended: %w", pid, err)
		}
		total += time.Duration(used.Nano())
	}
	return total.Seconds(), nil
}

// cpuOf returns the milliseconds of processor that all processes together need
// for each of n things that body does.
func cpuOf(pids []int, n float64, body func() error) (float64, error) {
	before, err := cpuSeconds(pids)
	if err != nil {
		return 0, err
	}
	if err := body(); err != nil {
		return 0, err
	}
	after, err := cpuSeconds(pids)
	return (after - before) * 1000 / n, err
}

// procNumber reads one field of a file in /proc; 0 if it is not there.
func procNumber(path, field string) (number int) {
	scan(path, func(name, value string) {
		if name == field {
			_, _ = fmt.Sscan(value, &number)
		}
	})
	return number
}
