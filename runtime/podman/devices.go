//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/containers/podman/v5/pkg/specgen"
	"github.com/opencontainers/runtime-spec/specs-go"

	"holon/runtime"
)

// keepGroups has crun leave a rootless container the groups of the node's user. The host's own have no number in there.
const keepGroups = "run.oci.keep_original_groups"

// giveDevices gives a container its devices, and the groups that open them.
func (r *Runtime) giveDevices(ctx context.Context, s *specgen.SpecGenerator, c *runtime.Container, rootful bool) error {
	if len(c.Devices) == 0 {
		return nil
	}
	conn, err := r.link.open(ctx)
	if err != nil {
		return err
	}
	op := "give container " + c.Name + " its devices"
	if !isLocal(conn) {
		return &runtime.Error{Kind: runtime.BadSpec, Op: op, Err: errors.New("they are on this host, and its Podman is on another"), Next: "run the node on Podman's host"}
	}
	for _, d := range c.Devices {
		if d.CDI != "" {
			s.Devices = append(s.Devices, specs.LinuxDevice{Path: d.CDI})
			continue
		}
		if info, err := os.Stat(d.Path); err != nil || info.Mode()&os.ModeDevice == 0 {
			return &runtime.Error{Kind: runtime.BadMount, Op: op, Err: fmt.Errorf("%s is not a device now", d.Path), Next: "plug it in again"}
		}
		if !rootful && !strings.Contains(d.Access, "w") {
			return &runtime.Error{
				Kind: runtime.BadSpec, Op: op, Err: fmt.Errorf("a rootless Podman cannot keep it from writing to %s", d.Target),
				Next: "leave the permissions out, or run the node as root",
			}
		}
		if c.Security.Privileged { // Podman 4 passes over the devices of such a container, which may open any
			s.Mounts = append(s.Mounts, bind(d.Path, d.Target, "rw", "dev"))
		} else {
			s.Devices = append(s.Devices, specs.LinuxDevice{Path: d.Path + ":" + d.Target + ":" + d.Access})
		}
	}
	for _, group := range c.DeviceGroups() {
		if rootful {
			s.Groups = append(s.Groups, strconv.FormatInt(group, 10))
		} else if len(c.Security.Groups) == 0 { // crun would drop those that the pod asks for
			s.Annotations = map[string]string{keepGroups: "1"}
		}
	}
	return nil
}
