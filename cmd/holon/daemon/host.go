package daemon

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	goruntime "runtime"
	"strings"

	"golang.org/x/sys/unix"

	"holon/crdt/state"
	"holon/node/core"
	"holon/p2p/cert"
)

// maxPods is how many pods a node takes, as a kubelet by default.
const maxPods = 110

// hostFacts are what is known before anybody looks; all but the addresses stays so.
func (d *daemon) hostFacts() core.Host {
	h := core.Host{
		HostIP: d.hostIP(), OS: goruntime.GOOS, Arch: goruntime.GOARCH, Kernel: kernelVersion(), HolonVersion: "holon-" + d.options.version, Network: d.place,
		Allocatable:  state.Resources{CPU: int64(goruntime.NumCPU()) * 1000, Memory: allocatableMemory(), Pods: maxPods},
		NetworkError: d.networkError(),
	}
	if d.options.witness {
		h.Witness, h.Allocatable.Pods = true, 0
	}
	return h
}

func kernelVersion() string {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return ""
	}
	return unix.ByteSliceToString(u.Release[:])
}

// allocatableMemory is what pods may ask for: what the machine has, less a tenth for itself.
func allocatableMemory() int64 {
	f, err := os.Open("/proc/meminfo")
	if err != nil {
		return 0
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		var kib int64
		if _, err := fmt.Sscanf(s.Text(), "MemTotal: %d kB", &kib); err == nil {
			return kib * 1024 / 10 * 9
		}
	}
	return 0
}

// dnsLabel makes a DNS label of a host name.
func dnsLabel(host string) string {
	host, _, _ = strings.Cut(strings.ToLower(host), ".")
	label := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '-'
	}, host)
	label = strings.Trim(label, "-")
	if !cert.ValidName(label) {
		return "node"
	}
	return label
}

// newLogger writes one line per fact, for people and for journald, which adds the
// time by itself.
func newLogger(w io.Writer, verbose bool) *slog.Logger {
	level := slog.LevelInfo
	if verbose {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
}

// settleIn makes this process fit to look after its machine. The nodes of a testnet are only guests there.
func (d *daemon) settleIn() {
	if d.options.control {
		return
	}
	if err := shieldFromOOMKiller(oomScoreFile); err != nil {
		d.log.Debug("the daemon is not shielded from the OOM killer", "error", err) // as without root, or in a container
	}
	d.joinSystemd()
}
