package podman

import (
	"log/slog"
	"path/filepath"
	"time"

	"holon/runtime/guard"
)

// DefaultLogBytesMax is the default size of one piece of an attempt's log.
const DefaultLogBytesMax = 10 << 20

// Config says which Podman a Runtime uses and as whom.
type Config struct {
	// URL of the Podman service (unix://, ssh:// or tcp://). Empty: found as
	// Podman's users expect, see FindURL, anew on each attempt to connect.
	URL string
	// Cluster and Node own the pods. Both are written on each pod as labels
	// and select what this Runtime sees.
	Cluster, Node string
	// HostIP is where hostPorts without an address of their own bind; empty:
	// on all addresses.
	HostIP string
	// Dir holds the pods' volumes, Dir/<run>/<volume>. It must be a path that
	// Podman's host sees too, absolute.
	Dir string
	// LogBytesMax is the size in bytes at which the log of an attempt is rotated;
	// the piece before is kept. 0: DefaultLogBytesMax.
	LogBytesMax int64
	// PullTimeout is how long the download of an image may make no progress; 0: 10 minutes.
	PullTimeout time.Duration
	// GuardProgram is the init of each container of a pod with a Guard. Any user must be able to run it.
	// Nil: such pods are refused.
	GuardProgram guard.Program
	// Logger gets what happens between calls (connection lost and found
	// again); nil: nothing is logged.
	Logger *slog.Logger
}

// GuardDir is the place in Config.Dir for a copy of the GuardProgram. Its name is no RunID.
func GuardDir(dir string) string { return filepath.Join(dir, "guard-program") }

// ServiceConfig describes a private Podman service.
type ServiceConfig struct {
	// Dir is owned by the service: storage, sockets, configuration, log. A
	// socket's path is limited to 107 bytes, so keep it short.
	Dir string
	// Podman is the program; empty: "podman" from PATH.
	Podman string
	// Logger gets each trial and its outcome; nil: nothing is logged.
	Logger *slog.Logger
}

// socketName is the service's socket inside ServiceConfig.Dir.
const socketName = "podman.sock"

// missingPackages is the next step when a program that Podman needs is absent.
const missingPackages = "install podman, runc, conmon, netavark, iptables and catatonit"
