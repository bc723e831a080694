package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holon/internal/atomicfile"
	"holon/runtime"
	"holon/runtime/process/proc"
	"holon/runtime/process/shim"
	"holon/runtime/process/statefile"
)

const killSignal = unix.SIGKILL

// start makes and runs attempt number n of a container that has none running.
// The pod's lock must be held.
func (r *Runtime) start(ctx context.Context, p *pod, c *container, spec runtime.Container, n int) error {
	op := fmt.Sprintf("start container %s/%s/%s", p.record.Spec.Namespace, p.record.Spec.Name, spec.Name)
	if err := ctx.Err(); err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
	}
	order, secrets, err := r.plan(p, spec, n)
	if runtime.KindOf(err) == runtime.BadConfig {
		return err
	}
	if err != nil {
		return &runtime.Error{Kind: runtime.BadSpec, Op: op, Err: err}
	}
	a := r.attemptOf(p, c, n)
	lock, err := r.makeAttempt(a, order)
	if exists(err) {
		// Another daemon was here, in life or in its death. What it made is
		// left alone, or removed if nothing of it ever ran.
		if err = r.adoptAttempt(a); err == nil {
			return diskError(op, r.cfg.Dir, r.follow(a, spec))
		}
		if errors.Is(err, errHalfMade) {
			if err = removeDir(a.dir); err == nil {
				lock, err = r.makeAttempt(a, order)
			}
		}
	}
	if err != nil {
		return diskError(op, r.cfg.Dir, err)
	}
	err = r.launch(a, lock, secrets)
	failed := filepath.Join(containerDir(p.dir(r), spec.Name), failedFile)
	if err != nil {
		var e *runtime.Error
		if !errors.As(err, &e) {
			err = diskError(op, r.cfg.Dir, err)
		} else {
			e.Op = op
		}
		r.record(func() { c.failed = err.Error() })
		// For the next daemon's status; the disk may be what has failed.
		_ = os.WriteFile(failed, []byte(err.Error()), 0o600)
		return errors.Join(err, removeDir(a.dir), r.cgroups.forget(p.id, spec.Name, n))
	}
	os.Remove(failed)
	return diskError(op, r.cfg.Dir, r.follow(a, spec))
}

// follow makes an attempt the newest of its container, drops what is older
// than the one before, and watches for its end.
func (r *Runtime) follow(a *attempt, spec runtime.Container) error {
	p, c := a.pod, a.container
	if c.newest != nil {
		if err := r.cgroups.forget(p.id, spec.Name, c.newest.number); err != nil {
			r.cfg.Logger.Warn("cannot remove a control group yet; it remains until the pod stops", "error", err)
		}
	}
	stale := c.previous
	r.record(func() {
		if c.newest != nil {
			c.previous = c.newest
		}
		c.newest, c.failed, c.spec = a, "", spec.WithoutSecrets()
	})
	if stale != nil {
		if err := removeDir(stale.dir); err != nil {
			r.cfg.Logger.Warn("cannot remove an old log", "error", err)
		}
	}
	if a.state.Phase == shim.Exited {
		return nil // found like this
	}
	return r.watch.add(a)
}

// exists reports whether a rename was refused because its target is there.
func exists(err error) bool {
	return errors.Is(err, unix.EEXIST) || errors.Is(err, unix.ENOTEMPTY)
}

// record changes what Pods shows.
func (r *Runtime) record(change func()) {
	r.mu.Lock()
	change()
	r.mu.Unlock()
	r.changed()
}

// plan resolves a container into what its shim runs, and the variables that no
// file may hold.
func (r *Runtime) plan(p *pod, spec runtime.Container, n int) (*shim.Order, []string, error) {
	dir := workDir(p.dir(r), spec.Name)
	base := []runtime.Env{
		{Name: "PATH", Value: escape(pathOrDefault())},
		{Name: "HOME", Value: escape(dir)},
		{Name: "HOSTNAME", Value: escape(p.record.Spec.HostName())},
		{Name: shim.PodDirEnv, Value: escape(dir)},
		{Name: "POD_IP", PodIP: true},
	}
	resolved := spec
	resolved.Env = append(base, spec.Env...)
	command, args, env := resolved.Resolve(p.record.IP)
	order := &shim.Order{
		Argv: append(command, args...), WorkingDir: dir, PodDir: dir, PodIP: p.record.IP,
		Private: r.private, LogBytesMax: r.cfg.LogBytesMax, Guard: p.record.Spec.Guard,
	}
	var secrets []string
	order.Env, secrets = splitSecrets(spec, env)
	for _, variable := range secrets {
		name, _, _ := strings.Cut(variable, "=")
		order.SecretEnv = append(order.SecretEnv, name)
	}
	if len(order.Argv) == 0 {
		return nil, nil, errors.New("the process runtime ignores images: give a command")
	}
	if spec.WorkingDir != "" {
		order.WorkingDir = workingDir(dir, spec.WorkingDir)
	}
	var err error
	var notes []string
	if order.Mounts, notes, err = planMounts(p.dir(r), p.record.Spec, spec, r.private); err != nil {
		return nil, nil, err
	}
	if err := makeSubPaths(p.dir(r), &p.record.Spec, &spec); err != nil {
		return nil, nil, err
	}
	order.Notes = append(order.Notes, notes...)
	message, mounts, note := planMessage(dir, &spec, r.private)
	order.Message, order.Mounts = message, append(order.Mounts, mounts...)
	if note != "" {
		order.Notes = append(order.Notes, note)
	}
	if order.Listens, order.Forwards, err = planPorts(spec, p.record.IP, r.hostAddress(&p.record.Spec), r.ownAddress(&p.record.Spec)); err != nil {
		return nil, nil, err
	}
	if mounts, note, err = planNames(p.dir(r), dir, &p.record.Spec, r.private); err != nil {
		return nil, nil, err
	}
	if order.Mounts = append(order.Mounts, mounts...); note != "" {
		order.Notes = append(order.Notes, note)
	}
	if spec.Stdin || spec.TTY {
		order.Notes = append(order.Notes, "the process runtime supports neither standard input nor a terminal: attach only shows output")
	}
	if len(p.record.Spec.Sysctls) > 0 {
		order.Notes = append(order.Notes, "sysctls have no effect: a process shares the kernel parameters of its host")
	}
	if order.Identity, notes, err = identityOf(&spec, dir); err != nil {
		return nil, nil, err
	}
	order.Notes = append(order.Notes, notes...)
	order.Cgroups, notes = r.cgroups.attempt(p.id, spec, n)
	order.Notes = append(order.Notes, notes...)
	return order, secrets, nil
}

// escape keeps Resolve from expanding a value of ours.
func escape(s string) string { return strings.ReplaceAll(s, "$", "$$") }

func pathOrDefault() string {
	if path := os.Getenv("PATH"); path != "" {
		return path
	}
	return "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
}

// workingDir is the host's directory if there is one, else a directory of
// that name in the container's own.
func workingDir(podDir, wanted string) string {
	if info, err := os.Stat(wanted); filepath.IsAbs(wanted) && err == nil && info.IsDir() {
		return wanted
	}
	return filepath.Join(podDir, filepath.Clean("/"+wanted))
}

// makeAttempt makes the attempt's directory appear in one step, locked and
// complete. An attempt that is there already is an error.
func (r *Runtime) makeAttempt(a *attempt, order *shim.Order) (lock *os.File, err error) {
	parent := filepath.Dir(a.dir)
	if err := os.MkdirAll(order.WorkingDir, 0o755); err != nil {
		return nil, err
	}
	if err := order.Identity.Own(order.PodDir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(parent, 0o711); err != nil {
		return nil, err
	}
	temp, err := os.MkdirTemp(parent, statefile.NewPrefix+strconv.Itoa(a.number)+"-")
	if err != nil {
		return nil, err
	}
	if lock, err = takeLock(temp); err == nil {
		if err = statefile.Write(filepath.Join(temp, shim.StartFile), order, statefile.Volatile); err == nil {
			err = os.Rename(temp, a.dir)
		}
		if err == nil {
			err = atomicfile.SyncDir(parent)
		}
		if err != nil {
			lock.Close()
		}
	}
	if err != nil {
		os.RemoveAll(temp)
		return nil, err
	}
	return lock, nil
}

// attemptEnded runs when the shim of an attempt is gone.
func (r *Runtime) attemptEnded(a *attempt) {
	said := shim.ReadMessage(a.dir)
	final := &attempt{pod: a.pod, container: a.container, number: a.number, dir: a.dir, state: a.state, ended: a.ended}
	var onDisk shim.State
	if err := statefile.Read(filepath.Join(a.dir, shim.StateFile), shim.StateFileBytesMax, &onDisk); err == nil {
		final.state = onDisk
	}
	if final.state.Phase == shim.Exited {
		defer close(a.ended)
	} else if err := r.buryAttempt(final); err != nil {
		r.cfg.Logger.Error("cannot kill the processes of a container", "dir", a.dir, "error", err)
		final.state.Phase, final.state.ExitCode, final.state.FinishedAt = shim.Exited, 137, time.Now()
		final.state.Message = err.Error()
		defer close(a.ended)
	}
	r.record(func() { a.state, a.said = final.state, said })
}

// killContainer kills all processes of an attempt whose shim is gone.
func (r *Runtime) killContainer(a *attempt) error {
	if r.cgroups.track != "" {
		return proc.KillCgroup(filepath.Join(r.cgroups.track, string(a.pod.id), groupOf(a.container.spec.Name, a.number)))
	}
	return killMarked(workDir(a.pod.dir(r), a.container.spec.Name))
}
