package shim

import (
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	goruntime "runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"holon/runtime/process/crilog"
	"holon/runtime/process/proc"
	"holon/runtime/process/statefile"
)

// supervisor keeps one attempt of one container.
type supervisor struct {
	dir   string
	order Order
	state State
	log   *crilog.Writer
	pipes sync.WaitGroup // the readers of stdout and stderr
	// message is what the program may write its end's reason to; nil: it cannot.
	message *os.File
	guard   *guarded // nil: it has no lease
}

func run(dir string) int {
	unix.CloseOnExec(lockFD)
	unix.CloseOnExec(answerFD)
	unix.CloseOnExec(secretsFD)
	reply := os.NewFile(answerFD, "answer")
	surviveSignals()

	s := &supervisor{dir: dir}
	err := s.start()
	if err != nil {
		_ = json.NewEncoder(reply).Encode(Answer{Kind: KindOf(err), Error: err.Error()})
		return 1
	}
	_ = json.NewEncoder(reply).Encode(Answer{State: s.state})
	reply.Close()
	shrink()
	if err := s.keep(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// surviveSignals uses a handler, not SIG_IGN: the program must not inherit ignored signals.
func surviveSignals() {
	signal.Notify(make(chan os.Signal, 1), unix.SIGHUP, unix.SIGINT, unix.SIGTERM, unix.SIGQUIT, unix.SIGPIPE)
}

// shrink makes the collector eager, now that it cannot delay the start. It collects at once only if there is much to gain, as when
// the shim is the whole of holon: the collector's first run costs memory too.
func shrink() {
	debug.SetGCPercent(gcPercent)
	var stats goruntime.MemStats
	if goruntime.ReadMemStats(&stats); stats.TotalAlloc > garbageBytesMax {
		debug.FreeOSMemory()
	}
}

// start brings the attempt to running.
func (s *supervisor) start() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("become a subreaper: %w", err)
	}
	if err := statefile.Read(filepath.Join(s.dir, StartFile), StartFileBytesMax, &s.order); err != nil {
		return err
	}
	secrets, err := readSecrets(os.NewFile(secretsFD, "secrets"))
	if err != nil {
		return err
	}
	env := s.order.Env
	s.order.Env = append(slices.Clip(env), secrets...)
	defer func() { s.order.Env = env }() // the program has them now
	self, err := proc.Identify(os.Getpid())
	if err != nil {
		return err
	}
	if s.order.Cgroups.Shims != "" {
		if err := proc.WriteCgroup(s.order.Cgroups.Shims, "cgroup.procs", "0"); err != nil {
			return fmt.Errorf("enter control group: %w", err)
		}
	}
	s.openMessage()
	s.state = State{Phase: Starting, Shim: self, Message: strings.Join(s.order.Notes, "; ")}
	if err := statefile.Write(filepath.Join(s.dir, StateFile), &s.state, statefile.Volatile); err != nil {
		return err
	}
	if s.log, err = crilog.Open(s.dir, s.order.LogBytesMax); err != nil {
		return err
	}
	for _, f := range s.order.Forwards {
		if err := f.Start(); err != nil {
			return PortError(f.Listen, err)
		}
	}
	if s.guard, err = startGuard(s.dir, &s.order); err == nil {
		s.state.Main, err = s.launch()
	}
	if err != nil {
		s.guard.abandon()
		return err
	}
	s.guard.watch(&s.order, s.state.Main)
	s.state.Phase, s.state.StartedAt = Running, time.Now()
	return statefile.Write(filepath.Join(s.dir, StateFile), &s.state, statefile.Durable)
}

// launch starts the program with its output going to the log.
func (s *supervisor) launch() (proc.ID, error) {
	var files [2]*os.File
	for i, stream := range []string{"stdout", "stderr"} {
		r, w, err := os.Pipe()
		if err != nil {
			return proc.ID{}, err
		}
		defer w.Close()
		files[i] = w
		s.pipes.Go(func() { s.log.Copy(stream, r) })
	}
	type result struct {
		id  proc.ID
		err error
	}
	done := make(chan result, 1)
	go func() {
		// The thread is the program's parent: it must live as long as the shim
		// (PDEATHSIG), and it is in the program's namespace and groups.
		goruntime.LockOSThread()
		id, err := s.order.spawn(files[0], files[1], s.guard.gate)
		done <- result{id, err}
		select {}
	}()
	r := <-done
	return r.id, r.err
}
