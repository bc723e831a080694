package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/node"
)

// Pace of a schedule.
const (
	maxRetryInterval = time.Minute // while no node answers
	maxSleep         = time.Minute // at most at once: a timer does not count the sleep of the machine
)

// scheduleState is what a schedule remembers between two starts, in FILE.schedule:
// the files that it wrote, oldest first, and when it wrote the last one. Order and
// age go by this and by the monotonic clock: the time in a file's name is of a
// wall clock, which may be wrong.
type scheduleState struct {
	Written []scheduledFile `json:"written"`
	Boot    string          `json:"boot"` // of the machine, for which At counts
	At      time.Duration   `json:"at"`   // CLOCK_BOOTTIME
}

type scheduledFile struct {
	Name   string `json:"name"`
	SHA256 string `json:"sha256"`
}

// schedule saves a cluster again and again.
type schedule struct {
	app   *app
	file  string
	every time.Duration
	keep  int
	state scheduleState
	now   func() time.Duration // CLOCK_BOOTTIME
	sleep func(context.Context, time.Duration)
	save  func(ctx context.Context, path string) (summary, error)
}

func (a *app) saveOnSchedule(ctx context.Context, file string, o saveOptions) error {
	if _, err := a.Connect(); err != nil {
		return err // no way to any node is known: waiting does not help
	}
	abs, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	unlock, err := local.Lock(ctx, abs+".schedule.lock", 0)
	if errors.Is(err, local.ErrLocked) {
		return fmt.Errorf("another schedule already writes to %s.<time>; stop that one, or choose another file", file)
	}
	if err != nil {
		return fmt.Errorf("cannot write to the directory of %s: %w", file, err)
	}
	defer unlock()
	s := &schedule{app: a, file: abs, every: o.every, keep: o.keep, now: node.BootTime, sleep: sleep, save: a.saveFromAny}
	if err := s.open(); err != nil {
		return err
	}
	return s.run(ctx)
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(min(d, maxSleep)):
	}
}

func (s *schedule) statePath() string { return s.file + ".schedule" }

func (s *schedule) open() error {
	err := local.ReadJSON(s.statePath(), &s.state)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w; move it away, and remove the files that it lists yourself", err)
	}
	if boot := bootID(); s.state.Boot != boot {
		s.state.Boot, s.state.At = boot, 0
	}
	return nil
}

// bootID names this run of the machine.
func bootID() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "" // no proc: every start counts as one after a boot
	}
	return strings.TrimSpace(string(text))
}

// run goes on until ctx ends, which is no failure: that is how a service stops.
func (s *schedule) run(ctx context.Context) error {
	due := s.now()
	if s.state.At > 0 && s.state.Boot != "" {
		due = s.state.At + s.every
	}
	for ctx.Err() == nil {
		if wait := due - s.now(); wait > 0 {
			s.sleep(ctx, wait)
			continue
		}
		if err := s.saveOnce(ctx); err != nil {
			if ctx.Err() == nil {
				due = s.now() + min(s.every, maxRetryInterval)
				s.app.PrintError(fmt.Sprintf("%s; next attempt in %v", client.ErrorText(err), min(s.every, maxRetryInterval)))
			}
			continue
		}
		due = s.state.At + s.every
	}
	return nil
}

// saveOnce saves one file, notes it in the state and lets the oldest go.
func (s *schedule) saveOnce(ctx context.Context) error {
	began := s.now()
	path := s.freeName()
	info, err := s.save(ctx, path)
	if err != nil {
		return err
	}
	s.state.At = began
	s.state.Written = append(s.state.Written, scheduledFile{filepath.Base(path), info.SHA256})
	if err := local.WriteJSON(s.statePath(), s.state); err != nil {
		return err
	}
	term.Fprintf(s.app.Out, "saved %s, to %s; %s\n", info.String(), path, volumesNote)
	return s.prune()
}

// freeName is FILE.<time>, or with a number behind it if that is there: a clock
// that was set back must not replace a file.
func (s *schedule) freeName() string {
	name := s.file + "." + time.Now().UTC().Format("20060102T150405Z")
	for i := 2; ; i++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s.%s-%d", s.file, time.Now().UTC().Format("20060102T150405Z"), i)
	}
}

// prune removes the oldest files of the state, if they are still what was written.
func (s *schedule) prune() error {
	for len(s.state.Written) > s.keep {
		old := s.state.Written[0]
		path := filepath.Join(filepath.Dir(s.file), filepath.Base(old.Name))
		sum, err := sumOf(path)
		switch {
		case errors.Is(err, fs.ErrNotExist): // somebody was quicker
		case err != nil:
			return fmt.Errorf("%s cannot be removed: %w", path, err)
		case sum != old.SHA256:
			s.app.Warn(path + " was changed since it was saved, so it is not removed")
		default:
			if err := os.Remove(path); err != nil {
				return fmt.Errorf("an old snapshot cannot be removed: %w", err)
			}
		}
		s.state.Written = s.state.Written[1:]
		if err := local.WriteJSON(s.statePath(), s.state); err != nil {
			return err
		}
	}
	return nil
}

// sumOf reads the checksum with which a snapshot ends.
func sumOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	var sum [32]byte
	if _, err := f.Seek(-int64(len(sum)), io.SeekEnd); err != nil {
		return "", nil // shorter than any snapshot
	}
	_, err = io.ReadFull(f, sum[:])
	return fmt.Sprintf("%x", sum[:]), err
}

// saveFromAny saves from the node that the user named, or if that does not answer
// from another one of the same cluster.
func (a *app) saveFromAny(ctx context.Context, path string) (info summary, err error) {
	var failures []string
	for _, at := range a.SameClusterContexts() {
		c, err := at.Connect()
		if err == nil {
			c.Stay() // this loop goes on to the next member itself, also if a save breaks off
			err = cli.WriteFile(path, func(out io.Writer) (err error) {
				wait := a.StartProgress("saving the state of the cluster from %s", c.Server)
				defer wait.Stop()
				info, err = saveTo(ctx, c, out, wait)
				return err
			})
		}
		if err == nil || ctx.Err() != nil {
			return info, err
		}
		failures = append(failures, client.ErrorText(err))
	}
	return info, errors.New("no snapshot was saved: " + strings.Join(failures, "; "))
}
