package firewall

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

const iptablesTimeout = 10 * time.Second

// The rules go through the programs, as Podman's do: only they know which of the kernel's two packet filters they stand for.

// listRules is empty on a host without iptables.
func listRules() (string, error) {
	if _, err := exec.LookPath("iptables"); err != nil {
		return "", nil
	}
	return run("", "iptables", "-w", "-S")
}

func restoreRules(script string) error {
	if script == "" {
		return nil
	}
	_, err := run(script, "iptables-restore", "-w", "--noflush")
	return err
}

func run(stdin, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), iptablesTimeout)
	defer cancel()
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return string(out), nil
}
