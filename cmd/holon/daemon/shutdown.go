package daemon

// How the daemon of holon.service takes part in the shutdown of its machine.
//
// systemd stops all units at once unless they are ordered, and each container is a unit. So the daemon orders them all
// before itself, which has it stopped first. When it then gets SIGTERM, it asks whether the whole machine is stopping.
// kubelet uses an inhibitor lock instead, which logind cuts short after a few seconds and which `reboot` may bypass.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// orderFiles are drop-ins below /run/systemd/system. The daemon writes them at each start, so they reach a service that any
// version has installed, and the containers that already run. The prefix libpod- covers Podman's containers and their monitors.
var orderFiles = map[string]string{
	"libpod-.scope.d/holon.conf": `# Written by holon, which ends its pods itself when the machine shuts down.
[Unit]
Before=holon.service
`,
	unitName + ".d/shutdown.conf": `# Written by holon, which needs these to end its pods when the machine shuts down.
[Unit]
After=podman.service dbus.service remote-fs.target

[Service]
NotifyAccess=main
`,
}

const (
	// A daemon that is ending pods asks for more time again and again, so one that hangs is still killed.
	extendEvery = 10 * time.Second
	extendBy    = 90 * time.Second
	// scopeStopTime bounds how long a network process can hold up a shutdown. It runs iptables several times as it
	// ends, which takes seconds each on a slow machine.
	scopeStopTime = time.Minute
)

// joinSystemd gets the daemon of holon.service ready for a shutdown. Other daemons, such as a testnet's, leave systemd alone.
func (d *daemon) joinSystemd() {
	if d.isService = d.systemd.runsProcess(os.Getpid()); !d.isService {
		return
	}
	crashBySignal()
	_ = os.Unsetenv("NOTIFY_SOCKET") // systemd complains about children that use it
	if err := d.systemd.orderShutdown(); err != nil {
		d.log.Warn("a shutdown of this machine will end pods without their hooks and grace periods", "error", err)
	}
}

// shutDown ends the pods if the machine is shutting down, and reports whether it is.
func (d *daemon) shutDown(ctx context.Context) bool {
	if !d.isService || d.left.Load() {
		return false
	}
	ctx, done := context.WithCancel(ctx)
	var extending sync.WaitGroup
	defer extending.Wait()
	defer done()
	extending.Go(func() {
		if err := d.systemd.extendTimeout(ctx); err != nil {
			d.log.Warn("systemd may not wait for pods with a long grace period", "error", err)
		}
	})
	if !d.systemd.stopping() { // on an overloaded machine, even this answer can take longer than systemd waits
		return false
	}
	d.printf("the machine is shutting down; the pods of %s start again after the boot", d.identity.Name)
	if err := d.node.ShutDown(ctx, func(step string) { d.printf("%s", step) }); err != nil {
		d.log.Warn("systemd ends the remaining pods", "error", err)
	}
	return true
}

// giveScope moves a network or disk process out of holon.service, which it outlives, and has it stopped after the daemon.
func (d *daemon) giveScope(verb string, pid int) {
	if !d.isService {
		return
	}
	if err := startScope(verb, pid); err != nil {
		d.log.Warn("the "+verb+" process stays in the control group of "+unitName, "error", err)
	}
}

func startScope(verb string, pid int) error {
	ctx, cancel := context.WithTimeout(context.Background(), systemctlTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "busctl", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
		"org.freedesktop.systemd1.Manager", "StartTransientUnit", "ssa(sv)a(sa(sv))", fmt.Sprintf("holon-%s-%d.scope", verb, pid), "fail",
		"5", // properties
		"Description", "s", "holon's "+verb+" process",
		"PIDs", "au", "1", strconv.Itoa(pid),
		"Before", "as", "1", unitName,
		"TimeoutStopUSec", "t", fmt.Sprint(scopeStopTime.Microseconds()),
		"CollectMode", "s", "inactive-or-failed",
		"0", // auxiliary units
	).CombinedOutput()
	if err != nil {
		return fmt.Errorf("busctl: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// runsProcess reports whether a process is the main one of the service.
func (s systemd) runsProcess(pid int) bool {
	if os.Getenv("INVOCATION_ID") == "" || !s.running() {
		return false
	}
	main, _ := s.ask("show", "--property=MainPID", "--value", unitName)
	return main == strconv.Itoa(pid)
}

// stopping reports whether the machine is shutting down.
func (s systemd) stopping() bool {
	state, _ := s.ask("is-system-running") // fails for every state but "running"
	return state == "stopping"
}

func (s systemd) orderPath(name string) string {
	return filepath.Join(s.root, "run/systemd/system", name)
}

// orderShutdown writes orderFiles, and has systemd read them unless they were there.
func (s systemd) orderShutdown() error {
	changed := false
	for name, text := range orderFiles {
		if was, _ := os.ReadFile(s.orderPath(name)); string(was) == text {
			continue
		}
		if err := writeOrRemove(s.orderPath(name), text); err != nil {
			return err
		}
		changed = true
	}
	if !changed {
		return nil
	}
	if err := s.control("daemon-reload"); err != nil {
		return errors.Join(err, s.removeOrder()) // so that the next start tries again
	}
	return nil
}

func (s systemd) removeOrder() (err error) {
	for name := range orderFiles {
		err = errors.Join(err, writeOrRemove(s.orderPath(name), ""))
		os.Remove(filepath.Dir(s.orderPath(name))) // succeeds only if it is empty
	}
	return err
}

// extendTimeout keeps systemd waiting for this process until ctx ends, see sd_notify(3).
func (s systemd) extendTimeout(ctx context.Context) error {
	for {
		if err := s.notify(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", extendBy.Microseconds())); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(extendEvery):
		}
	}
}
