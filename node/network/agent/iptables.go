package agent

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"time"

	"holon/node/network"
)

// Docker and ufw have iptables drop what no rule of the same chain accepts, so the pod network needs rules there. They go
// through the program, as Podman's do: only that knows which of the kernel's two packet filters it stands for.

const (
	iptablesTimeout = 10 * time.Second
	ownRule         = " -m comment --comment holon-pods -j ACCEPT"
)

// passes are what pods need, as iptables prints it: to reach each other, and the addresses of Services.
func passes(services netip.Prefix) []string {
	return []string{
		"FORWARD -i " + network.Tunnel + ownRule,
		"FORWARD -o " + network.Tunnel + " -m conntrack --ctstate RELATED,ESTABLISHED,DNAT" + ownRule,
		fmt.Sprintf("INPUT -d %s -i %s%s", services, network.Bridge, ownRule),
	}
}

// keepPasses has iptables hold these of holon's rules and no others.
func keepPasses(wanted []string) error {
	if _, err := exec.LookPath("iptables"); err != nil {
		return nil
	}
	listed, err := iptables("-S")
	if err != nil {
		return err
	}
	for _, edit := range passEdits(strings.Split(listed, "\n"), wanted) {
		if _, err := iptables(edit); err != nil {
			return err
		}
	}
	return nil
}

// passEdits adds rules only to chains that drop by default, and at their end: what an operator has forbidden stays so.
func passEdits(listed, wanted []string) (edits []string) {
	for _, line := range listed {
		if rule := strings.TrimPrefix(line, "-A "); strings.HasSuffix(rule, ownRule) && !slices.Contains(wanted, rule) {
			edits = append(edits, "-D "+rule)
		}
	}
	for _, rule := range wanted {
		if chain, _, _ := strings.Cut(rule, " "); slices.Contains(listed, "-P "+chain+" DROP") && !slices.Contains(listed, "-A "+rule) {
			edits = append(edits, "-A "+rule)
		}
	}
	return edits
}

func iptables(args string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), iptablesTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, "iptables", strings.Fields("-w "+args)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("iptables %s: %w: %s", args, err, strings.TrimSpace(string(out)))
	}
	return string(out), nil
}
