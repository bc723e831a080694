package daemon

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/network"
	"holon/node/network/agent"
	"holon/p2p/ports"
	"holon/runtime/podman"
)

// NetworkVerb is the first argument of a network agent: this program is also what carries
// connections to Services, in a process that outlives the daemon.
const NetworkVerb = "network"

// hostResolver is where this host says which name servers it asks.
const hostResolver = "/etc/resolv.conf"

// RunNetwork is a network agent: the data directory of its node, and the version of the program.
func RunNetwork(ctx context.Context, args []string) int {
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if len(args) != 2 {
		log.Error("this is an internal command that only 'holon up' runs")
		return term.ExitUsage
	}
	if err := local.WriteProcess(filepath.Join(args[0], local.NetworkPIDName)); err != nil {
		log.Error("cannot save the process ID of the network agent", "error", err)
		return term.ExitFailed
	}
	go manageMemory(ctx)
	// Nothing to do with the network, but this is the process that is there while the daemon is down.
	go podman.KeepLogs(ctx, local.PodmanDir(args[0]), log)
	err := agent.Run(ctx, agent.Config{Socket: filepath.Join(args[0], local.NetworkSocketName), Version: args[1], HostConfig: hostResolver, Log: log})
	if err != nil {
		log.Error("the network agent stopped", "error", err)
		return term.ExitFailed
	}
	return 0
}

// place is where this node listens for Services.
func (o *options) place() (p network.Place, err error) {
	switch o.servicePath {
	case "", "auto", noServices:
	case "proxy":
		p.ProxyOnly = true
	default:
		return p, term.Usagef("--service-path %q: use auto, proxy or none", o.servicePath)
	}
	p.Range, p.Web = state.ServiceRange, o.web
	if o.serviceRange != "" {
		if p.Range, err = parseRange(o.serviceRange); err != nil {
			return p, term.Usagef("--service-range %q: %v", o.serviceRange, err)
		}
	}
	p.Local = p.Range
	if o.serviceListen != "" {
		if p.Local, err = parseRange(o.serviceListen); err != nil || p.Local.Bits() != p.Range.Bits() {
			return p, term.Usagef("--service-listen %q is not a network of the same size as %s", o.serviceListen, p.Range)
		}
		address, err := netip.ParseAddr(o.hostIP) // it shares the host with other nodes
		if err != nil {
			return p, term.Usagef("--service-listen needs --host-ip")
		}
		p.NodePorts = []netip.Addr{address}
	}
	p.Pods, err = o.pods(p.Range)
	return p, err
}

const (
	noServices = "none" // as --service-path
	noPodRange = "none"
	tunnelPort = ports.Tunnel
)

// pods is the range of the pod network; zero: this node takes no part. Nodes that share a host need none.
func (o *options) pods(services netip.Prefix) (none netip.Prefix, err error) {
	if o.podRange == noPodRange {
		return none, nil
	}
	within, err := parseRange(cmp.Or(o.podRange, state.PodRange.String()))
	switch {
	case err != nil:
		return none, term.Usagef("--pod-range %q: %v", o.podRange, err)
	case o.podRange != "" && within.Overlaps(services):
		return none, term.Usagef("--pod-range %s overlaps with the range of Services, %s", within, services)
	case o.runtime != "podman" || o.serviceListen != "":
		return none, nil
	}
	return within, nil
}

func parseRange(text string) (netip.Prefix, error) {
	p, err := netip.ParsePrefix(text)
	switch {
	case err != nil:
		return p, err
	case !p.Addr().Is4() || p.Bits() > state.RangeBitsMax:
		return p, fmt.Errorf("an IPv4 network of /%d or larger is needed", state.RangeBitsMax)
	}
	return p.Masked(), nil
}

// openNetwork finds or starts the agent that carries connections to Services. Without root the node
// works, and its Services have addresses that nobody answers at. A node that should have one and cannot gets no new pods.
func (d *daemon) openNetwork(ctx context.Context) error {
	place, err := d.options.place()
	if err != nil {
		return err
	}
	d.serviceRange = place.Range
	if d.options.witness {
		if os.Geteuid() == 0 {
			d.endNetwork() // of an earlier start
		}
		return nil
	}
	if os.Geteuid() != 0 {
		d.printf("Services: their addresses and names do not work on this host, because that needs root; everything else works")
		return nil
	}
	if d.options.servicePath == noServices {
		d.printf("Services: their addresses and names do not work on this host, because of --service-path none")
		d.endNetwork() // of an earlier start
		return nil
	}
	client := &agent.Client{Socket: filepath.Join(d.options.dataDir, local.NetworkSocketName), Version: d.options.version, Start: d.startNetwork}
	_, err = client.Apply(ctx, network.Update{Place: place})
	if refused := err; agent.Refused(refused) && place.Pods.IsValid() {
		place.Pods = netip.Prefix{}
		if _, err = client.Apply(ctx, network.Update{Place: place}); err == nil {
			text := fmt.Sprintf("other hosts reach its pods through Services only: %v", refused)
			d.printf("This node is not in the pod network, so %s", text)
			d.networkProblems = []network.Problem{{Overlay: true, Text: text}}
		}
	}
	if agent.Refused(err) {
		client.Close()
		text, effect := err.Error(), ""
		if agent.SharesHost(err) {
			// Several nodes that were started by hand on one machine have always run pods, and only the first had Services.
			d.options.servicePath = noServices
		} else {
			text += ". Then restart holon, or start it with --service-path none to run pods without Services"
			effect = ", so it gets no new pods"
		}
		d.printf("Services: their addresses and names do not work on this host%s: %s", effect, text)
		d.networkProblems = []network.Problem{{Text: text}}
		d.endNetwork() // it would have nothing to do
		return nil
	}
	if err != nil { // the node tries again
		d.printf("Services: their addresses and names do not work on this host yet: %v", err)
	}
	d.network, d.place = client, place
	return nil
}

// networkError is why the host has refused the network at the start; empty: it has not, or the node does without.
func (d *daemon) networkError() string {
	if d.network != nil || len(d.networkProblems) == 0 || d.options.servicePath == noServices {
		return ""
	}
	return d.networkProblems[0].Text
}

const (
	// networkEndTimeout bounds how long `down` waits for the agent to give everything back.
	networkEndTimeout = 5 * time.Second
	networkLog        = "network.log"
	// networkLogMax is from which size the agent's log begins anew.
	networkLogMax = 1 << 20
)

func (d *daemon) startNetwork() error {
	return d.startBeside(networkLog, NetworkVerb, d.options.dataDir, d.options.version)
}

// startBeside runs this program with a verb, as a process that outlives the daemon.
func (d *daemon) startBeside(logName, verb string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	name, flags := d.options.path(logName), os.O_CREATE|os.O_WRONLY|os.O_APPEND
	if info, err := os.Stat(name); err == nil && info.Size() > networkLogMax {
		flags |= os.O_TRUNC
	}
	log, err := os.OpenFile(name, flags, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	c := exec.Command(self, append([]string{verb}, args...)...)
	c.Stdout, c.Stderr, c.Dir = log, log, "/"
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := c.Start(); err != nil {
		return err
	}
	d.giveScope(verb, c.Process.Pid)
	go func() { _ = c.Wait() }() // it outlives this daemon, or ends and is started again
	return nil
}

// closeNetwork ends the agent of a node whose pods have stopped; else connections go on.
func (d *daemon) closeNetwork() {
	if d.network == nil {
		return
	}
	d.network.Close()
	if !d.left.Load() && !d.node.Emptied() {
		return
	}
	d.endNetwork()
	if r, ok := d.runtime.(*podman.Runtime); ok && d.place.Pods.IsValid() {
		ctx, cancel := context.WithTimeout(context.Background(), networkEndTimeout)
		defer cancel()
		if err := r.RemoveNetwork(ctx); err != nil {
			d.log.Warn("Podman keeps the network of this node's pods", "error", err)
		}
	}
}

func (d *daemon) endNetwork() {
	ctx, cancel := context.WithTimeout(context.Background(), networkEndTimeout)
	defer cancel()
	if err := agent.End(ctx, filepath.Join(d.options.dataDir, local.NetworkSocketName)); err != nil {
		d.log.Warn("the network agent, or its routes and nftables, may still be there", "error", err)
	}
}
