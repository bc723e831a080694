//go:build remote

package podman

import (
	"context"
	"regexp"

	"github.com/containers/podman/v5/libpod/define"
	"github.com/containers/podman/v5/pkg/bindings/containers"
)

// endedMeanwhile is how Podman 4.3 fails to inspect a container whose process ends after Podman has opened its file in /proc, and
// before it has read it. Later versions take that for a container that has stopped.
var endedMeanwhile = regexp.MustCompile(`read /proc/\d+/cgroup: no such process`)

// inspectContainer is the only way to inspect a container here, since any container may end at any moment.
func inspectContainer(ctx context.Context, id string) (*define.InspectContainerData, error) {
	data, err := containers.Inspect(ctx, id, nil)
	if err != nil && endedMeanwhile.MatchString(err.Error()) {
		// A process ends only once. Now its file is gone, which every Podman understands.
		return containers.Inspect(ctx, id, nil)
	}
	return data, err
}

func (r *Runtime) inspect(ctx context.Context, op, id string) (*define.InspectContainerData, error) {
	var data *define.InspectContainerData
	err := r.look(ctx, op, func(ctx context.Context) (err error) {
		data, err = inspectContainer(ctx, id)
		return err
	})
	return data, err
}
