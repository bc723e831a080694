//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"holon/runtime"
)

const (
	// cleanStep bounds one podman command of the cleaning.
	cleanStep = 2 * time.Minute
	killWait  = 10 * time.Second
)

// CleanService removes a private service and all it made: containers, their
// processes and conmons, mounts, network, bridge, rules, the directory. It
// works whatever state they are in, also after SIGKILL of everything, and for
// a directory that is not there. What it cannot remove it names. What others have
// made stays, also where it stands beside what is removed, or mentions it.
func CleanService(ctx context.Context, dir string) error {
	op := "clean the Podman service in " + dir
	dir, err := filepath.Abs(dir)
	if err != nil {
		return failed(op, err)
	}
	s := &Service{Dir: dir}
	if _, err := os.Stat(s.path(storageName)); errors.Is(err, fs.ErrNotExist) {
		// No service has been here: it begins with its storage.
		if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return failed(op, err)
		}
		return nil
	}
	var problems []error
	if err := s.load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		problems = append(problems, err)
	}
	clean := func() { problems = append(problems, s.clean(ctx)) }
	// Bridge and rules are in the network that the service was started from.
	if !isProcess(s.settings.PID, s.settings.Started) || within(usualThread(s.settings.PID), clean) != nil {
		clean()
	}
	if err := errors.Join(problems...); err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err, Next: "remove these by hand, then try again"}
	}
	return nil
}

// usualThread returns a thread of a process that is in the same network as most of the others. Podman makes a pod's network
// by moving a thread there for good, and if that was the first one, /proc/PID shows the pod's network as the process's.
func usualThread(pid int) int {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // if the process has just ended, the caller finds out
	usual, most, counts := pid, 0, map[string]int{}
	for _, t := range threads {
		network, err := os.Readlink(fmt.Sprintf("/proc/%d/task/%s/ns/net", pid, t.Name()))
		if counts[network]++; err == nil && counts[network] > most {
			most = counts[network]
			usual, _ = strconv.Atoi(t.Name())
		}
	}
	return usual
}

func (s *Service) clean(ctx context.Context) error {
	var problems []error
	traces := tracesOf(s.Dir)
	if s.settings.Podman != "" {
		problems = append(problems, s.Stop(ctx), s.removeAll(ctx))
	}
	problems = append(problems, killAll(ctx, s.Dir), traces.remove())
	if s.settings.Bridge != "" && os.Geteuid() == 0 { // those of a rootless Podman are in a network of its own, which has ended
		problems = append(problems, removeRules(ctx, s.settings), removeBridge(ctx, s.settings.Bridge))
	}
	return errors.Join(append(problems, runtime.RemoveAll(s.Dir))...)
}

// removeAll lets Podman remove its containers, with their networks, while
// nobody else works on the storage. The first try may fail on a container whose
// process and conmon were killed: Podman learns of it by failing.
func (s *Service) removeAll(ctx context.Context) error {
	ids, err := s.settings.command(ctx, s.Dir, "pod", "ps", "--quiet", "--no-trunc").Output()
	if err == nil {
		defer func() {
			var rest litter
			for _, id := range strings.Fields(string(ids)) {
				rest.add("/libpod_parent/" + id)
			}
			rest.sweepAll()
		}()
	}
	for range removeTries {
		err = errors.Join(
			s.run(ctx, "pod", "rm", "--all", "--force", "--time", "0"),
			s.run(ctx, "rm", "--all", "--force", "--time", "0"))
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

// run runs one podman command on the service's storage.
func (s *Service) run(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, cleanStep)
	defer cancel()
	out, err := s.settings.command(ctx, s.Dir, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("podman %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
