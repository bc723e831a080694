// Package userns runs a program as root of a user namespace with the same IDs as rootless Podman's. What the users of a rootless
// container write belongs to subordinate IDs, and a node without root can read or remove it only from there.
package userns

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// Process is a program running in a user namespace. The caller of Start must call Wait.
type Process struct {
	cmd    *exec.Cmd
	stderr bytes.Buffer
	reaper sync.WaitGroup
}

// Start starts a command and passes it files as descriptors 3 and up.
func Start(files []*os.File, command ...string) (*Process, error) {
	p := &Process{cmd: exec.Command("unshare", append([]string{"--map-auto", "--map-root-user"}, command...)...)}
	p.cmd.ExtraFiles, p.cmd.Stderr = files, &p.stderr
	// A separate process group lets us kill leftovers. It also means that Ctrl-C reaches only the parent, which may want to finish first.
	p.cmd.SysProcAttr = &unix.SysProcAttr{Setpgid: true}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	p.reaper.Go(p.killLeftovers)
	return p, nil
}

// Run starts a command and waits for it.
func Run(command ...string) error {
	p, err := Start(nil, command...)
	if err != nil {
		return err
	}
	return p.Wait()
}

// Pid is the program's process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Wait waits for the program to exit. On failure it returns the program's stderr as the error, or the exit status if stderr is empty.
func (p *Process) Wait() error {
	p.reaper.Wait()
	err := p.cmd.Wait()
	if said := strings.TrimSpace(p.stderr.String()); err != nil && said != "" {
		return errors.New(said)
	}
	return err
}

// killLeftovers kills the process group once the program has exited. If the kernel refuses the namespace, unshare exits but leaves a
// child running. That child holds our pipes and sockets open, so our reads would never see EOF.
func (p *Process) killLeftovers() {
	err := error(unix.EINTR)
	for errors.Is(err, unix.EINTR) {
		err = unix.Waitid(unix.P_PID, p.Pid(), new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil) // until Wait reaps it, its ID is not reused
	}
	if err == nil {
		_ = unix.Kill(-p.Pid(), unix.SIGKILL) // usually nobody is left
	}
}
