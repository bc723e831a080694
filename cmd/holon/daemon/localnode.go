package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"holon/cmd/holon/local"
	"holon/node"
)

// Where holds the flags that name a node of this machine, running or not.
type Where struct{ DataDir, PodmanURL string }

func (w *Where) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&w.DataDir, "data-dir", "", "data directory of the node (default: the service's, or as for 'holon up')")
	c.Flags().StringVar(&w.PodmanURL, "podman-url", "", "Podman service of a stopped node (default: the one that it last used)")
	_ = c.MarkFlagDirname("data-dir")
}

// LocalNode is a node of this machine, seen from outside its daemon.
type LocalNode struct {
	Dir     string
	Name    string        // empty: it is no member of a cluster
	Alone   bool          // it knows of no other member
	Service bool          // holon.service runs it
	Daemon  local.Process // not alive if the node is stopped

	podmanURL string
	systemd   systemd
}

// Find goes by the flags, then by the command line of the service, then by the configuration file.
func (w Where) Find() (*LocalNode, error) { return w.find(hostSystemd) }

func (w Where) find(s systemd) (*LocalNode, error) {
	dir := cmp.Or(w.DataDir, os.Getenv(local.DataDirEnv))
	o, err := s.settings()
	if err != nil {
		return nil, err
	}
	n := &LocalNode{systemd: s, Service: o != nil && (dir == "" || sameDir(dir, o.dataDir))}
	if !n.Service {
		o = newOptions("")
		if _, err := o.readConfig(); err != nil {
			return nil, err
		}
	}
	if n.Dir, err = filepath.Abs(cmp.Or(dir, o.dataDir, local.DefaultDataDir())); err != nil {
		return nil, err
	}
	lastUsed, _ := os.ReadFile(n.path(podmanURLFile)) // earlier versions wrote none
	n.podmanURL = cmp.Or(w.PodmanURL, string(lastUsed), o.podmanURL)
	if id, err := node.LoadIdentity(n.Dir); err == nil {
		n.Name, n.Alone = id.Name, node.Alone(n.Dir, &id)
	} else if !errors.Is(err, node.ErrNoIdentity) {
		return nil, err
	}
	n.Daemon, err = daemonIn(n.Dir)
	return n, err
}

// settings are the options that the service runs with; nil if this user has none.
func (s systemd) settings() (*options, error) {
	if s == hostSystemd && os.Geteuid() != 0 {
		return nil, nil
	}
	command, err := s.command()
	if err != nil || !slices.Contains(command, "up") {
		return nil, err
	}
	o := newOptions("")
	o.flags.ParseErrorsAllowlist.UnknownFlags = true // those of a later version
	if err := o.flags.Parse(command); err != nil {
		return nil, fmt.Errorf("cannot read the command line of %s: %w; see 'systemctl cat holon'", unitName, err)
	}
	if o.config = cmp.Or(o.config, filepath.Join(s.root, local.SystemConfig)); o.flags.Changed("config") || exists(o.config) {
		_, err = o.readConfig()
	}
	o.dataDir = cmp.Or(o.dataDir, filepath.Join(s.root, local.SystemDataDir))
	return o, err
}

func sameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// daemonIn is the daemon that has last run in a data directory.
func daemonIn(dir string) (p local.Process, err error) {
	err = local.ReadJSON(filepath.Join(dir, local.PIDFileName), &p)
	return p, ignoreMissing(err)
}

func (n *LocalNode) path(name string) string { return filepath.Join(n.Dir, name) }

// Socket is where the daemon serves the API to its owner.
func (n *LocalNode) Socket() string { return n.path(local.SocketName) }

// StopService stops the node's service, if it has one, and keeps it from starting at boot.
func (n *LocalNode) StopService() error {
	if !n.Service {
		return nil
	}
	return n.systemd.stop()
}

// RemoveService deletes what `up --install` has written. A package's unit is the package's to remove.
func (n *LocalNode) RemoveService() error {
	if !n.Service {
		return nil
	}
	return n.systemd.remove()
}

// DisablePodman disables Podman's socket if this node has enabled it. Containers keep running without it.
func (n *LocalNode) DisablePodman() (disabled bool, err error) {
	if !exists(n.path(enabledSocketFile)) || !n.systemd.running() || !podmanInstalled() {
		return false, nil
	}
	if err := n.systemd.control(socketArgs("disable", "--now")...); err != nil {
		return false, err
	}
	return true, os.Remove(n.path(enabledSocketFile))
}
