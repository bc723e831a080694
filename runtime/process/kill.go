package process

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holon/runtime"
	"holon/runtime/process/proc"
	"holon/runtime/process/shim"
	"holon/runtime/process/statefile"
)

// Kill kills every process of every pod of the node with this state directory,
// shims too, as a power cut would. It needs no daemon; one that runs would see
// the containers as Exited and may start them again, so end it first. Files
// stay: the next daemon finds the pods Exited with 137.
func Kill(dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	groups := findCgroups(dir)
	all := groups.thaw("*")
	if groups.track != "" {
		all = errors.Join(all, proc.KillCgroup(groups.track))
	}
	var shims []proc.ID
	var alive []string
	err = eachAttempt(dir, func(path string) {
		if locked(path) {
			alive = append(alive, path)
		}
		var state shim.State
		if statefile.Read(filepath.Join(path, shim.StateFile), shim.StateFileBytesMax, &state) == nil && state.Phase != shim.Exited {
			all = errors.Join(all, state.Shim.Signal(killSignal), state.Main.Signal(killSignal))
			shims = append(shims, state.Shim)
		}
	})
	all = errors.Join(all, err, killShims(alive), killMarked(podsDir(dir)))
	for _, s := range shims {
		s.AwaitGone(proc.KillTimeout)
	}
	return errors.Join(all, runtime.ForgetMemory(runtime.MemoryDir(dir), "")) // a power cut empties memory
}

// Clean is Kill, and removes the pods' files and control groups: nothing of
// the node's pods is left.
func Clean(dir string) error {
	if err := Kill(dir); err != nil {
		return err
	}
	real, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	groups := findCgroups(real)
	for _, tree := range groups.podPaths("") {
		err = errors.Join(err, removeCgroup(tree))
		os.Remove(filepath.Dir(tree)) // shared by all nodes of the host; the last one succeeds
	}
	err = errors.Join(err, runtime.ForgetMemory(runtime.MemoryDir(real), ""))
	return errors.Join(err, runtime.RemoveAll(podsDir(real)), runtime.RemoveAll(shimDir(real)))
}

// killShims kills what holds the locks of attempts. A shim that has just been started is in no
// file yet, and what a daemon has forked may still be on its way to become one when the daemon
// is dead: its arguments tell it as soon as it is, and its lock before.
func killShims(attempts []string) error {
	for deadline := time.Now().Add(proc.KillTimeout); ; time.Sleep(10 * time.Millisecond) {
		if attempts = slices.DeleteFunc(attempts, func(dir string) bool { return !locked(dir) }); len(attempts) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the process that manages %s cannot be killed", attempts[0])
		}
		proc.Each(func(s proc.Stat) {
			args, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", s.PID))
			if err == nil && slices.ContainsFunc(strings.Split(string(args), "\x00"), func(arg string) bool { return slices.Contains(attempts, arg) }) {
				_ = s.Signal(killSignal)
			}
		})
	}
}

// eachAttempt visits every attempt directory of a state directory.
func eachAttempt(dir string, visit func(path string)) error {
	pods, err := os.ReadDir(podsDir(dir))
	if err != nil {
		return ignoreMissing(err)
	}
	for _, p := range pods {
		pod := podDir(dir, runtime.RunID(p.Name()))
		containers, err := os.ReadDir(filepath.Join(pod, "containers"))
		if err := ignoreMissing(err); err != nil {
			return err
		}
		for _, c := range containers {
			numbers, err := attempts(containerDir(pod, c.Name()))
			if err != nil {
				return err
			}
			for _, n := range numbers {
				visit(attemptDir(pod, c.Name(), n))
			}
		}
	}
	return nil
}

// waitOr waits for done, at most limit.
func waitOr(done <-chan struct{}, limit time.Duration) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-done:
	case <-timer.C:
	}
}

// killMarked kills every process that has HOLON_POD_DIR in or under dir in
// its environment, until a look finds none. It is the last resort where there
// are no control groups: a program that has cleared its environment escapes.
func killMarked(dir string) error {
	marker := []byte("\x00" + shim.PodDirEnv + "=" + dir)
	deadline := time.Now().Add(proc.KillTimeout)
	for {
		found := 0
		proc.Each(func(s proc.Stat) {
			env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", s.PID))
			if err != nil || s.PID == os.Getpid() {
				return
			}
			_, after, marked := bytes.Cut(append([]byte{0}, env...), marker)
			if marked && len(after) > 0 && (after[0] == 0 || after[0] == '/') && s.State != 'Z' {
				_ = s.Signal(unix.SIGKILL)
				found++
			}
		})
		if found == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%d processes of %s cannot be killed", found, dir)
		}
		time.Sleep(10 * time.Millisecond) // several processes, none ours: nothing to wait on
	}
}
