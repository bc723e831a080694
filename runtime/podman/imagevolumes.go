//go:build remote

package podman

import (
	"context"

	"github.com/containers/podman/v5/pkg/specgen"
)

// inheritVolumes gives an attempt the volumes that Podman made for its image's VOLUMEs in the attempt before, if there is
// one. They stay anonymous, so Podman removes them with the last container that has them, which goes with the pod.
func (r *Runtime) inheritVolumes(ctx context.Context, s *specgen.SpecGenerator, before *attempt) error {
	s.ImageVolumeMode = "anonymous"
	if before == nil {
		return nil
	}
	data, err := r.inspect(ctx, "read the volumes of container "+first(before.Names), before.ID)
	if isHalfRemoved(err) { // its volumes were to go with it
		return nil
	}
	if err != nil {
		return err
	}
	for _, m := range data.Mounts {
		if m.Type == "volume" && m.RW {
			s.Volumes = append(s.Volumes, &specgen.NamedVolume{Name: m.Name, Dest: m.Destination, Options: []string{"rprivate", "rw", "nodev", "exec"}})
		}
	}
	return nil
}
