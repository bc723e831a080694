// Package local knows what holon keeps on this machine: where a node has its files, which
// process it is, and how several commands change one file. It asks no node.
package local

import (
	"cmp"
	"os"
	"path/filepath"
)

// Files of a data directory.
const (
	SocketName = "holon.sock"
	// Of the network agent.
	NetworkSocketName = "net.sock"
	NetworkPIDName    = "net.pid"
	KubeconfigName    = "kubeconfig" // the owner's
	PIDFileName       = "holon.pid"
	DiskPIDName       = "disk.pid" // of the process that serves replicated volumes
)

// Where the runtimes have their pods and volumes, in a data directory.
func ProcessDir(dataDir string) string { return filepath.Join(dataDir, "process") }
func PodmanDir(dataDir string) string  { return filepath.Join(dataDir, "podman") }

const (
	// SystemDataDir is the default data directory of root's node.
	SystemDataDir = "/var/lib/holon"
	// DataDirEnv names another data directory, for all commands. It wins over the configuration file.
	DataDirEnv = "HOLON_DATA_DIR"
)

// DataDir is where a node of this user keeps its state unless a flag says otherwise.
func DataDir() string {
	return cmp.Or(os.Getenv(DataDirEnv), configuredDataDir(), DefaultDataDir())
}

// DefaultDataDir is DataDir without a look at the configuration file.
func DefaultDataDir() string {
	if d := os.Getenv(DataDirEnv); d != "" {
		return d
	}
	if os.Geteuid() == 0 {
		return SystemDataDir
	}
	return UserDir("XDG_DATA_HOME", ".local/share")
}

// UserDir is holon's directory for a user's files of one kind: $env/holon, or fallback below $HOME.
func UserDir(env, fallback string) string {
	if d := os.Getenv(env); d != "" {
		return filepath.Join(d, "holon")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		home = "/"
	}
	return filepath.Join(home, fallback, "holon")
}
