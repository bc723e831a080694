package hosts

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Holon types a command of holon on the host.
func (h *Host) Holon(ctx context.Context, stdin string, args ...string) (string, error) {
	line, err := h.inside(false, append([]string{h.fabric.cfg.Holon, "--socket", h.at("data", "holon.sock")}, args...)...)
	if err != nil {
		return "", err
	}
	return output(ctx, stdin, line...)
}

// HolonAs types a command of holon on the host that goes over the wire to another one, with
// the kubeconfig that the daemon there keeps.
func (h *Host) HolonAs(ctx context.Context, other *Host, args ...string) (string, error) {
	line, err := h.inside(false, append([]string{h.fabric.cfg.Holon, "--kubeconfig", other.at("data", "kubeconfig"), "--context", other.Name}, args...)...)
	if err != nil {
		return "", err
	}
	return output(ctx, "", line...)
}

// Start starts the daemon, on a host without power after a boot. The first time it
// makes a cluster, or with a token becomes a member of one.
func (h *Host) Start(ctx context.Context, token string) error {
	if !h.first.running() {
		if err := h.PowerOn(ctx); err != nil {
			return err
		}
	}
	if h.daemon.running() {
		return fmt.Errorf("the daemon of %s runs already", h.Name)
	}
	args := []string{cmp.Or(h.Program, h.fabric.cfg.Holon), "up", "--data-dir", h.at("data")}
	if h.Witness {
		args = append(args, "--witness")
	} else {
		args = append(args, "--runtime", "podman", "--podman-url", podmanURL)
	}
	if h.Profile != "" {
		args = append(args, "--profile", h.Profile)
	}
	if h.Advertise != "" {
		args = append(args, "--advertise", h.Advertise)
	}
	if !h.joined && token != "" {
		args = append(args, "--join", token)
	}
	env, err := h.beginService(ctx)
	if err != nil {
		return err
	}
	daemon, err := h.spawn(ctx, "daemon", env, args...)
	if err != nil {
		return err
	}
	h.daemon = daemon
	if err := daemon.await(ctx, func() error { _, err := h.Holon(ctx, "", "get", "nodes"); return err }); err != nil {
		return err
	}
	h.joined = true
	return h.endServiceStart(ctx)
}

// Token asks the daemon for a token with which others may join.
func (h *Host) Token(ctx context.Context, uses int) (string, error) {
	out, err := h.Holon(ctx, "", "token", "create", "--uses", fmt.Sprint(uses))
	return strings.TrimSpace(out), err
}

// Found makes a cluster of hosts whose daemons never ran.
func (f *Fabric) Found(ctx context.Context) error {
	token := ""
	for i, h := range f.Hosts {
		if err := h.Start(ctx, token); err != nil {
			return err
		}
		if i == 0 && len(f.Hosts) > 1 {
			var err error
			if token, err = h.Token(ctx, len(f.Hosts)-1); err != nil {
				return err
			}
		}
	}
	return nil
}

// Stop ends the daemon as Ctrl-C does; containers go on.
func (h *Host) Stop(ctx context.Context) error { return h.daemon.end(ctx, syscall.SIGTERM) }

// Kill ends the daemon by SIGKILL; containers go on.
func (h *Host) Kill(ctx context.Context) error { return h.daemon.kill(ctx) }

// Pause suspends the daemon by SIGSTOP; containers go on.
func (h *Host) Pause() error {
	if !h.daemon.running() {
		return fmt.Errorf("the daemon of %s does not run", h.Name)
	}
	return h.daemon.self.Signal(syscall.SIGSTOP)
}

// Resume undoes Pause. The signal goes to nsenter, which stops when its child does and passes it on.
func (h *Host) Resume() error {
	if !h.daemon.running() {
		return nil
	}
	if err := h.daemon.outer.Signal(syscall.SIGCONT); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// KillNetwork ends the network process by SIGKILL.
func (h *Host) KillNetwork(ctx context.Context) error {
	text, err := os.ReadFile(h.at("data", "net.pid"))
	if err != nil {
		return err
	}
	var agent struct{ PID int } // among the host's own process numbers
	if err := json.Unmarshal(text, &agent); err != nil {
		return err
	}
	_, err = h.Enter(ctx, "", "sh", "-ec", fmt.Sprintf("kill -9 %[1]d; while [ -e /proc/%[1]d ]; do sleep 0.01; done", agent.PID))
	return err
}

// Down types `holon down`.
func (h *Host) Down(ctx context.Context) error {
	if _, err := h.Enter(ctx, "", h.fabric.cfg.Holon, "down", "--data-dir", h.at("data")); err != nil {
		return err
	}
	return h.daemon.gone(ctx)
}

// Uninstall types `holon uninstall`, and fails if the data directory is left.
func (h *Host) Uninstall(ctx context.Context) error {
	_, err := h.Enter(ctx, "", "sh", "-ec", `"$0" uninstall --yes --data-dir "$1"; ! ls -A "$1"`, h.fabric.cfg.Holon, h.at("data"))
	return err
}

// Up reports whether the daemon runs.
func (h *Host) Up() bool { return h.daemon.running() }

// Plugged reports whether the cable is in.
func (h *Host) Plugged() bool { return !h.cut }

// PodmanUp reports whether the Podman service runs.
func (h *Host) PodmanUp() bool { return h.podman.running() }

// Said counts the lines with a word that the daemons here wrote.
func (h *Host) Said(word string) (int, error) { return h.SaidAll(word) }

// SaidAll counts the lines that have all of some words.
func (h *Host) SaidAll(words ...string) (int, error) {
	log, err := os.ReadFile(h.at("daemon.log"))
	n := 0
	for line := range bytes.Lines(log) {
		if !slices.ContainsFunc(words, func(word string) bool { return !bytes.Contains(line, []byte(word)) }) {
			n++
		}
	}
	return n, err
}

// Log is the end of what the daemons here wrote.
func (h *Host) Log() string { return lastOf(h.at("daemon.log")) }
