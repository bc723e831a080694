package shim

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"holon/runtime/process/proc"
)

// spawn runs on a locked thread that nothing else uses afterwards. gate has the last word.
func (o *Order) spawn(stdout, stderr *os.File, gate func() error) (proc.ID, error) {
	if err := o.enterNamespace(); err != nil {
		return proc.ID{}, err
	}
	for _, group := range o.threadGroups() {
		if err := proc.WriteCgroup(group, "tasks", fmt.Sprint(unix.Gettid())); err != nil {
			return proc.ID{}, fmt.Errorf("enter control group: %w", err)
		}
	}
	if !o.Cgroups.V2 && o.Cgroups.Shims != "" {
		// With a thread in the container's group, the shim would kill itself along with what the program leaves, and lose the exit code.
		defer func() { _ = proc.WriteCgroup(o.Cgroups.Shims, "tasks", fmt.Sprint(unix.Gettid())) }()
	}
	path, err := lookPath(o.Argv[0], o.Env, o.WorkingDir)
	if err != nil {
		return proc.ID{}, badCommand(o.Argv[0], err)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		return proc.ID{}, err
	}
	defer null.Close()
	attr := &os.ProcAttr{
		Dir: o.WorkingDir, Env: o.Env, Files: []*os.File{null, stdout, stderr},
		Sys: &unix.SysProcAttr{Setsid: true, Pdeathsig: unix.SIGKILL},
	}
	if err := o.Identity.prepare(attr, o.WorkingDir); err != nil {
		return proc.ID{}, err
	}
	if o.Cgroups.V2 {
		group, err := os.Open(o.Cgroups.Track)
		if err != nil {
			return proc.ID{}, fmt.Errorf("enter control group: %w", err)
		}
		defer group.Close()
		attr.Sys.UseCgroupFD, attr.Sys.CgroupFD = true, int(group.Fd())
	}
	restore := o.Identity.rank()
	if err := gate(); err != nil {
		restore()
		return proc.ID{}, err
	}
	p, err := os.StartProcess(path, o.Argv, attr)
	restore()
	if err != nil {
		return proc.ID{}, badCommand(o.Argv[0], err)
	}
	id, err := proc.Identify(p.Pid) // not reaped yet, so it is there
	p.Release()
	return id, err
}

// threadGroups are the v1 groups, which a single thread can enter.
func (o *Order) threadGroups() []string {
	if o.Cgroups.V2 || o.Cgroups.Track == "" {
		return o.Cgroups.V1
	}
	return append([]string{o.Cgroups.Track}, o.Cgroups.V1...)
}

// lookPath finds a command as execvp(3) would in the container.
func lookPath(command string, env []string, dir string) (string, error) {
	if command == "" {
		return "", errors.New("it is empty")
	}
	if strings.Contains(command, "/") {
		if !filepath.IsAbs(command) {
			command = filepath.Join(dir, command)
		}
		return command, executable(command)
	}
	var path string
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "PATH="); ok {
			path = v
		}
	}
	for _, d := range filepath.SplitList(path) {
		if !filepath.IsAbs(d) {
			d = filepath.Join(dir, d)
		}
		if file := filepath.Join(d, command); executable(file) == nil {
			return file, nil
		}
	}
	return "", fmt.Errorf("it is not in PATH (%s)", path)
}

func executable(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errors.New("there is no such file")
	case err != nil:
		return err
	case info.IsDir():
		return errors.New("it is a directory")
	}
	if unix.Access(path, unix.X_OK) != nil {
		return errors.New("it is not executable")
	}
	return nil
}

// badCommand says why a command cannot run: for lack of room, or for ever.
func badCommand(command string, err error) error {
	kind := BadCommand
	if errors.Is(err, unix.ENOMEM) || errors.Is(err, unix.EAGAIN) {
		kind = OutOfMemory
	}
	return &Error{Kind: kind, Err: fmt.Errorf("command %q cannot be run: %w", command, err)}
}
