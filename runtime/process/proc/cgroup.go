package proc

import (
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

// WriteCgroup writes to a control file of a group.
func WriteCgroup(dir, file, value string) error {
	f, err := os.OpenFile(filepath.Join(dir, file), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(value)
	return errors.Join(err, f.Close())
}

// OOMKills reads how often the kernel killed for memory, 0 if unknown.
func OOMKills(events string) int {
	data, _ := os.ReadFile(events)
	for line := range strings.Lines(string(data)) {
		var n int
		if _, err := fmt.Sscanf(line, "oom_kill %d", &n); err == nil {
			return n
		}
	}
	return 0
}

// KillCgroup kills every process in a tree of groups until none is left. A
// tree that is not there has none.
//
// It does not write cgroup.kill: Linux 6.18 then also kills, at birth, every
// later process that is cloned from or into the tree where the two groups'
// kill counts differ, so a pod could never start again (measured). What forks
// faster than it is killed is frozen first; SIGKILL reaches frozen processes.
func KillCgroup(dir string) error {
	deadline := time.Now().Add(KillTimeout)
	for round := 0; ; round++ {
		left := cgroupProcesses(dir)
		if len(left) == 0 {
			return nil
		}
		if round == 1 && WriteCgroup(dir, "cgroup.freeze", "1") == nil {
			defer func() { _ = WriteCgroup(dir, "cgroup.freeze", "0") }()
		}
		for _, pid := range left {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%d processes in %s cannot be killed", len(left), dir)
		}
		time.Sleep(5 * time.Millisecond) // several processes, none ours: nothing to wait on
	}
}

// cgroupProcesses lists the processes in a tree of groups.
func cgroupProcesses(dir string) []int {
	var out []int
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return nil
		}
		data, _ := os.ReadFile(filepath.Join(path, "cgroup.procs"))
		for field := range strings.FieldsSeq(string(data)) {
			if pid, err := strconv.Atoi(field); err == nil && pid > 0 {
				out = append(out, pid)
			}
		}
		return nil
	})
	return out
}
