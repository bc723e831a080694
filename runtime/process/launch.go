package process

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holon/runtime"
	"holon/runtime/process/proc"
	"holon/runtime/process/shim"
)

// launch runs the shim and waits for its answer. It is not given up with a
// context: a shim that has begun must be known to us.
func (r *Runtime) launch(a *attempt, lock *os.File, secrets []string) error {
	defer lock.Close()
	answers, reply, err := os.Pipe()
	if err != nil {
		return err
	}
	defer answers.Close()
	words, err := os.OpenFile(filepath.Join(a.dir, shimFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		reply.Close()
		return err
	}
	defer words.Close()
	hidden, err := shim.SecretsFile(secrets)
	if err != nil {
		reply.Close()
		return err
	}
	argv := r.program.command("run", a.dir)
	child, err := spawnShim(argv, words, lock, reply, hidden)
	reply.Close()
	hidden.Close()
	if err != nil {
		return &runtime.Error{Kind: runtime.Failed, Err: fmt.Errorf("run the shim %q: %w", argv[0], err),
			Next: "check that this program still exists"}
	}
	_ = answers.SetReadDeadline(time.Now().Add(startTimeout))
	var got shim.Answer
	if err := json.NewDecoder(io.LimitReader(answers, 2*shim.StateFileBytesMax)).Decode(&got); err != nil {
		_ = child.Signal(killSignal)
		_ = r.killContainer(a)
		child.AwaitGone(proc.KillTimeout)
		reap(child.PID)
		return &runtime.Error{Kind: runtime.Failed, Err: fmt.Errorf("the shim exited without reporting a result (%v): %s", err, lastWords(a.dir))}
	}
	if got.Error != "" {
		child.AwaitGone(proc.KillTimeout)
		reap(child.PID)
		return shimError("", got.Kind, errors.New(got.Error))
	}
	a.state, a.shim, a.main = got.State, got.State.Shim, got.State.Main
	return nil
}

func shimError(op string, kind shim.Kind, err error) error {
	return &runtime.Error{Kind: runtime.Kind(kind), Op: op, Err: err, Next: nextStep(runtime.Kind(kind))}
}

func nextStep(kind runtime.Kind) string {
	switch kind {
	case runtime.BadSpec, runtime.BadCommand:
		return "fix the pod: it runs as a process with the files of this host, not those of its image"
	case runtime.PortTaken:
		return "free the port or choose another"
	}
	return ""
}

// spawnShim starts a shim in a session of its own, so that no signal meant
// for the daemon reaches it.
func spawnShim(argv []string, stderr, lock, reply, hidden *os.File) (proc.ID, error) {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return proc.ID{}, err
	}
	defer null.Close()
	p, err := os.StartProcess(argv[0], argv, &os.ProcAttr{
		Dir:   "/",
		Env:   []string{"PATH=" + pathOrDefault(), "GOMAXPROCS=1"}, // one thread of Go code keeps it small
		Files: []*os.File{null, stderr, stderr, lock, reply, hidden},
		Sys:   &unix.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return proc.ID{}, err
	}
	defer p.Release()
	return proc.Identify(p.Pid) // our child, not reaped yet
}

// lastWords returns the end of what a shim wrote to its stderr.
func lastWords(dir string) string {
	data, _ := os.ReadFile(filepath.Join(dir, shimFile))
	return strings.TrimSpace(string(data[max(0, len(data)-shimNotesBytesMax):]))
}
