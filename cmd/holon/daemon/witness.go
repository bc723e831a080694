package daemon

// A witness is a member that only votes. It needs no container runtime, no network process and no root.

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/runtime"
	"holon/runtime/process"
)

// checkWitness refuses to make a witness of a node whose pods would run on unattended, or whose data nobody could reach.
func (o *options) checkWitness() error {
	for _, kind := range []string{"podman", "process"} {
		has, err := runtimeStateOf(o.dataDir, kind)
		if err != nil {
			return err
		}
		if !has.empty() {
			return term.Permanentf("%s has %v of this node, and a witness has neither; leave out --witness, or empty the node first: "+
				"'holon drain', 'holon volume move' for each of its volumes, then 'holon down'", kind, has)
		}
	}
	return nil
}

// noRuntime is the runtime of a witness: it is always there, has nothing, and starts nothing.
type noRuntime struct{ dataDir string }

func notOnAWitness(kind runtime.Kind, op string) error {
	return &runtime.Error{
		Kind: kind, Op: op, Err: errors.New("this node is a witness, which has no pods and no volumes"),
		Next: "use another node, or start this one without --witness",
	}
}

func (noRuntime) Info(context.Context) (runtime.Info, error) { return runtime.Info{Name: "none"}, nil }

func (noRuntime) EnsurePod(_ context.Context, spec runtime.Spec) error {
	return notOnAWitness(runtime.BadSpec, "start pod "+spec.Name)
}

func (noRuntime) StartContainer(_ context.Context, _ runtime.Spec, container string, _ int) error {
	return notOnAWitness(runtime.NotFound, "start container "+container)
}

func (noRuntime) UpdateFiles(_ context.Context, spec runtime.Spec) error {
	return notOnAWitness(runtime.NotFound, "write the files of pod "+spec.Name)
}

func (noRuntime) DirSize(_ context.Context, _ runtime.RunID, volume string) (int64, error) {
	return 0, notOnAWitness(runtime.NotFound, "measure volume "+volume)
}

func (noRuntime) VolumeSize(_ context.Context, name string) (int64, error) {
	return 0, notOnAWitness(runtime.NotFound, "measure volume "+name)
}

func (noRuntime) Logs(_ context.Context, _ runtime.RunID, container string, _ runtime.LogOptions, _ io.Writer) error {
	return notOnAWitness(runtime.NotFound, "read the log of "+container)
}

func (noRuntime) Exec(_ context.Context, _ runtime.RunID, container string, _ runtime.ExecOptions) (int, error) {
	return 0, notOnAWitness(runtime.NotFound, "run a command in "+container)
}

func (noRuntime) Attach(_ context.Context, _ runtime.RunID, container string, _ runtime.AttachOptions) error {
	return notOnAWitness(runtime.NotFound, "attach to "+container)
}

func (noRuntime) Dial(context.Context, runtime.RunID, int) (net.Conn, error) {
	return nil, notOnAWitness(runtime.NotFound, "connect to a pod")
}

func (noRuntime) StopContainer(context.Context, runtime.RunID, string, int, time.Duration) error {
	return nil
}

func (noRuntime) StopPod(context.Context, runtime.RunID, time.Duration) error { return nil }
func (noRuntime) Pods(context.Context) ([]runtime.Status, error)              { return nil, nil }
func (noRuntime) Usage(context.Context) ([]runtime.PodUsage, error)           { return nil, nil }
func (noRuntime) Volumes(context.Context) ([]string, error)                   { return nil, nil }
func (noRuntime) RemoveVolume(context.Context, string) error                  { return nil }
func (noRuntime) Changes() <-chan struct{}                                    { return nil }
func (noRuntime) Close() error                                                { return nil }

func (r noRuntime) VolumeStore() runtime.VolumeStore {
	return noVolumes{runtime.DirStore{
		Dir:     process.KeptIn(local.ProcessDir(r.dataDir)),
		InUse:   func(context.Context, string) (bool, error) { return false, nil },
		Explain: func(op string, err error) error { return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err} },
	}}
}

// noVolumes is a store that checkWitness has found empty, and that stays so.
type noVolumes struct{ runtime.DirStore }

func (noVolumes) Create(_ context.Context, name string) error {
	return notOnAWitness(runtime.Failed, "create volume "+name)
}

func (noVolumes) Stage(_ context.Context, staged string) (string, error) {
	return "", notOnAWitness(runtime.Failed, "receive volume "+staged)
}
