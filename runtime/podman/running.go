//go:build remote

package podman

import (
	"context"
	"fmt"

	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/domain/entities/types"
	"github.com/containers/podman/v5/pkg/specgen"
	"holon/runtime"
)

var _ runtime.Resizer = (*Runtime)(nil)

// Resize implements runtime.Resizer. Podman 4 forgets the new limits when a container stops, but each attempt is made anew.
func (r *Runtime) Resize(ctx context.Context, spec runtime.Spec) error {
	v, unlock, err := r.hold(ctx, spec.ID)
	if err != nil {
		return err
	}
	defer unlock()
	if v == nil {
		return notFound("resize pod "+spec.Name, "no such pod on this node")
	}
	for i := range spec.Containers {
		c := &spec.Containers[i]
		a, limits := v.newest(c.Name), resources(&spec, c)
		if a == nil || a.state != runtime.Running || limits == nil {
			continue
		}
		err := r.change(ctx, fmt.Sprintf("resize container %s/%s", spec.Name, c.Name), func(ctx context.Context) error {
			_, err := containers.Update(ctx, &types.ContainerUpdateOptions{NameOrID: a.ID, Resources: limits})
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// joinTarget has a container see the processes of another. It names the namespace by its path: a container that Podman knows
// to depend on the target would keep that from being replaced.
func (r *Runtime) joinTarget(ctx context.Context, s *specgen.SpecGenerator, spec *runtime.Spec, c *runtime.Container) error {
	if c.Target == "" || spec.ShareIDs || spec.HostPID {
		return nil
	}
	op := "join the processes of container " + c.Target
	v, err := r.view(ctx, spec.ID)
	if err != nil {
		return err
	}
	if v == nil || v.newest(c.Target) == nil || v.newest(c.Target).state != runtime.Running {
		return notFound(op, "it does not run")
	}
	target, err := r.inspect(ctx, op, v.newest(c.Target).ID)
	if err != nil {
		return err
	}
	s.PidNS = specgen.Namespace{NSMode: specgen.Path, Value: fmt.Sprintf("/proc/%d/ns/pid", target.State.Pid)}
	return nil
}
