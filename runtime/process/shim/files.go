package shim

import (
	"time"

	"holon/runtime/process/proc"
)

// Files in the directory of an attempt.
const (
	StartFile   = "start.json"
	StateFile   = "state.json"
	messageFile = "message"
)

// PodDirEnv is the variable that names a container's own directory.
const PodDirEnv = "HOLON_POD_DIR"

// Order is start.json: all that a shim needs to run an attempt.
type Order struct {
	Version     int // statefile.Version; 0 is 1
	Argv        []string
	Env         []string
	SecretEnv   []string // names of variables that come on secretsFD
	WorkingDir  string
	PodDir      string // $HOLON_POD_DIR
	PodIP       string
	Private     bool // run in a mount namespace of its own
	Mounts      []Mount
	Cgroups     Cgroups
	Forwards    []Forward
	Listens     []Listen // declared ports, to explain a quick exit
	LogBytesMax int64
	Notes       []string // for the operator: what is not as asked
	Message     Message  `json:",omitzero"`
	Identity    Identity `json:",omitzero"`
	Guard       string   `json:",omitempty"` // the lease file, see runtime.Spec
}

// Cgroups tell a shim where its container belongs.
type Cgroups struct {
	Shims  string   // cgroup of the shim
	Track  string   // cgroup whose processes are the container's
	V2     bool     // Track is cgroup v2
	V1     []string // further v1 cgroups to join
	Events string   // file that counts OOM kills
}

// Phase is where an attempt is: starting -> running -> exited.
type Phase string

const (
	Starting Phase = "starting"
	Running  Phase = "running"
	Exited   Phase = "exited"
)

// State is state.json.
type State struct {
	Version    int // statefile.Version; 0 is 1
	Phase      Phase
	Shim       proc.ID
	Main       proc.ID // the container's first process
	StartedAt  time.Time
	FinishedAt time.Time
	ExitCode   int
	OOMKilled  bool
	Message    string
}

func (s *State) FileVersion() *int { return &s.Version }
func (o *Order) FileVersion() *int { return &o.Version }
