package update

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// service is what systemd says of holon.service, by property.
type service map[string]string

var programOfUnit = regexp.MustCompile(`path=(.*?) ; `)

// findService returns the service if restarting it would run this program.
func findService(ctx context.Context) (service, error) {
	const byHand = "restart 'holon up' the way you started it, and its pods keep running"
	out, err := systemctl(ctx, "show", "--property=ActiveState,ExecStart,MainPID")
	if err != nil {
		return nil, fmt.Errorf("%w; without systemd, %s", err, byHand)
	}
	s := service{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		s[name] = value
	}
	program := programOfUnit.FindStringSubmatch(s["ExecStart"])
	if program == nil || s["ActiveState"] == "inactive" {
		return nil, errors.New("the holon service is not running; if this machine has a node, " + byHand)
	}
	if isThisProgram(program[1]) {
		return s, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("the service runs %s, not this program; link it and try again: sudo ln -sf %s %[1]s", program[1], self)
}

func (s service) running() bool { return s["MainPID"] != "0" }

// current compares files, since two builds may have one version.
func (s service) current() bool { return isThisProgram("/proc/" + s["MainPID"] + "/exe") }

func isThisProgram(path string) bool {
	self, err := os.Stat("/proc/self/exe")
	other, otherErr := os.Stat(path)
	return err == nil && otherErr == nil && os.SameFile(self, other)
}

func restartService(ctx context.Context) error {
	_, err := systemctl(ctx, "restart")
	return err
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", append(args, "holon.service")...).CombinedOutput()
	if err != nil {
		said, _, _ := strings.Cut(string(out), "\n")
		return "", errors.New(strings.TrimRight(fmt.Sprintf("systemctl %s: %v: %s", args[0], err, said), ".: "))
	}
	return string(out), nil
}
