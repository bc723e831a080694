package step

import (
	"cmp"
	"net/netip"
	"time"

	"holon/crdt/state"
	"holon/node/core/pressure"
	"holon/node/network"
	"holon/runtime"
)

// Host is what the shell knows of the machine and its runtime.
type Host struct {
	Runtime      runtime.Info
	RuntimeError string         // why the runtime cannot be used now; empty: it can
	Server       string         // URL of this node's API
	API          netip.AddrPort // where this host itself reaches it, also without a network
	HostIP       string
	Addresses    []string // that the host has now; HostIP is none of them while there is no network. nil: not known
	Allocatable  state.Resources
	Devices      []Device
	OS, Arch     string
	Kernel       string
	HolonVersion string
	Witness      bool   // see state.NodeStatus
	DiskError    string // why this node cannot store anything; empty: it can
	Wall         int64  // the wall clock, in milliseconds since 1970; 0: unknown. See ClusterTime
	Spare        pressure.Spare
	Enforcement  state.Enforcement
	Resolver     runtime.DNS // what its resolv.conf says
	// Troubles go into the node's status as they are.
	Troubles []state.Trouble
	// Network is where its data path listens for Services; zero: it has none.
	Network network.Place
	// NetworkError is why a node that is meant to have a data path has none; empty: it has one, or does without, as without root.
	NetworkError string
	Unheard      []string // see state.NodeStatus
	Withheld     []string // see state.Balancing
}

// NodeShutdown is why a node is not Ready whose machine shuts down.
const NodeShutdown = "NodeShutdown"

// Health says which parts of a node have stopped making progress, and why. It is apart from Host, which is measured by asking them.
type Health struct {
	Disk    string // the one with the data directory
	Volumes string // the disk process, or the disk with the images of replicated volumes
	Runtime string
	// Exited are the pods that have lost a container while the runtime lists none.
	Exited []runtime.RunID
}

// DiskError says why this node cannot store anything; empty if it can.
func (e *Env) DiskError() string { return cmp.Or(e.Health.Disk, e.Host.DiskError) }

// RuntimeError says why the runtime cannot be used now; empty if it can.
func (e *Env) RuntimeError() string { return cmp.Or(e.Host.RuntimeError, e.Health.Runtime) }

// SilentDaemonPatience is how long a machine keeps its volumes and floating addresses while its daemon is out of reach, and its
// other processes go on. systemd restarts a daemon that has crashed well within that.
const SilentDaemonPatience = 20 * time.Second
