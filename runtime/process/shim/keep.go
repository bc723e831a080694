package shim

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"holon/runtime/guard"
	"holon/runtime/process/proc"
	"holon/runtime/process/statefile"
)

// keep waits for the program, ends what it leaves behind and writes how it
// ended. A container is its first process: when that ends, all of it ends.
func (s *supervisor) keep() error {
	oomBefore := proc.OOMKills(s.order.Cgroups.Events)
	status, err := s.reapMain()
	if err != nil {
		return err
	}
	s.state.Phase, s.state.FinishedAt = Exited, time.Now()
	s.state.ExitCode = proc.ExitCode(status)
	s.state.OOMKilled = proc.OOMKills(s.order.Cgroups.Events) > oomBefore
	leaseEnded := s.guard.killedIt(status)
	var notes []string
	if s.state.Message != "" {
		notes = append(notes, s.state.Message)
	}
	if err := s.endDescendants(); err != nil {
		notes = append(notes, err.Error())
	}
	s.drain()
	if leaseEnded {
		s.log.Say(guard.Killed)
	}
	if s.state.OOMKilled {
		notes = append(notes, "killed by the kernel: the memory limit was reached")
	}
	if note := s.explainExit(); note != "" {
		notes = append(notes, note)
	}
	if note := s.log.Close(); note != "" {
		notes = append(notes, note)
	}
	if err := s.keepMessage(); err != nil {
		notes = append(notes, fmt.Sprintf("its termination message was lost: %v", err))
	}
	s.state.Message = joinNotes(notes)
	return s.writeFinal()
}

func joinNotes(notes []string) string {
	out := ""
	for i, n := range notes {
		if i > 0 {
			out += "; "
		}
		out += n
	}
	if len(out) > StateFileBytesMax/2 {
		out = out[:StateFileBytesMax/2]
	}
	return out
}

// reapMain reaps, as subreaper, whatever ends until the first process does.
func (s *supervisor) reapMain() (unix.WaitStatus, error) {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return 0, fmt.Errorf("wait for the program: %w", err)
		case pid == s.state.Main.PID:
			return status, nil
		case s.guard != nil && pid == s.guard.backstop.PID:
			s.order.killAll(s.state.Main)
		}
	}
}

// endDescendants kills what is left of the container. Every orphan becomes a
// child of this subreaper, so killing children until there are none catches
// all, also without control groups.
func (s *supervisor) endDescendants() error {
	var err error
	if s.order.Cgroups.Track != "" {
		err = proc.KillCgroup(s.order.Cgroups.Track)
	}
	none := make(chan struct{})
	go func() {
		defer close(none)
		for {
			if pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil); errors.Is(err, unix.ECHILD) {
				return
			} else if pid > 0 || errors.Is(err, unix.EINTR) {
				continue
			}
			proc.KillChildren(os.Getpid())
			if _, err := unix.Wait4(-1, nil, 0, nil); errors.Is(err, unix.ECHILD) {
				return
			}
		}
	}()
	select {
	case <-none:
		return err
	case <-time.After(proc.KillTimeout):
		return errors.Join(err, fmt.Errorf("some of its processes could not be killed within %v", proc.KillTimeout))
	}
}

// drain waits for the rest of the output.
func (s *supervisor) drain() {
	done := make(chan struct{})
	go func() { s.pipes.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(DrainTimeout):
	}
}

// explainExit says why a program that failed at once may have failed.
func (s *supervisor) explainExit() string {
	if s.state.ExitCode == 0 || s.state.FinishedAt.Sub(s.state.StartedAt) > quickExit {
		return ""
	}
	return explainPorts(s.order.Listens, s.order.PodIP, s.log.TailText())
}

// writeFinal writes state.json. On a full disk the file that is there is
// overwritten in place, which needs no new block: an exit is never forgotten.
func (s *supervisor) writeFinal() error {
	path := filepath.Join(s.dir, StateFile)
	err := statefile.Write(path, &s.state, statefile.Durable)
	if err == nil {
		return nil
	}
	data, _ := json.Marshal(s.state)
	f, openErr := os.OpenFile(path, os.O_WRONLY, 0)
	if openErr != nil {
		return errors.Join(err, openErr)
	}
	_, writeErr := f.WriteAt(data, 0)
	return errors.Join(writeErr, f.Truncate(int64(len(data))), f.Sync(), f.Close())
}
