//go:build remote

package podman

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/bindings/pods"
	"github.com/containers/podman/v5/pkg/domain/entities/types"
	"github.com/containers/podman/v5/pkg/specgen"
	"github.com/opencontainers/runtime-spec/specs-go"

	"holon/runtime"
)

// A sandbox is a pod whose infra container runs, as its other containers need to know it.
type sandbox struct {
	pod, ip string
	infra   detail
	// rootful is set for a Podman that runs as root on this host.
	rootful bool
}

// createInPod creates a container. With the cgroup manager cgroupfs, a reboot makes Podman 4.3 forget the cgroups of root's pods, and it then
// refuses every new container in them unless it is told the cgroup.
func createInPod(ctx context.Context, s *specgen.SpecGenerator) (types.ContainerCreateResponse, error) {
	made, err := containers.CreateWithSpec(ctx, s, nil)
	if err == nil || !strings.Contains(err.Error(), "cgroup is not set") {
		return made, err
	}
	pod, unseen := pods.Inspect(ctx, s.Pod, nil)
	if unseen != nil || !filepath.IsAbs(pod.CgroupParent) {
		return made, err
	}
	s.CgroupParent = filepath.Join(pod.CgroupParent, pod.ID)
	return containers.CreateWithSpec(ctx, s, nil)
}

func (r *Runtime) rootful(ctx context.Context) (bool, error) {
	info, err := r.Info(ctx)
	return info.Routable, err
}

// sysctls are those of a pod, over the two that Docker and containerd set: any user may listen on low ports, and ping.
func sysctls(spec *runtime.Spec, rootful bool) map[string]string {
	all := map[string]string{}
	if !spec.HostNetwork {
		all["net.ipv4.ip_unprivileged_port_start"] = "0"
		if rootful { // the kernel refuses groups that are not mapped, and those of a rootless Podman are not known here
			groups, _ := os.ReadFile("/proc/self/gid_map")
			all["net.ipv4.ping_group_range"] = fmt.Sprint("0 ", lastGroup(string(groups)))
		}
	}
	maps.Copy(all, spec.Sysctls)
	return all
}

// lastGroup is where the range of groups ends that starts at 0. The host itself may be a container, with few.
func lastGroup(gidMap string) int64 {
	for line := range strings.Lines(gidMap) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "0" {
			return min(max(number(f[2])-1, 0), math.MaxInt32)
		}
	}
	return 0
}

// limit gives a container its resource limits and its rank for the OOM killer.
func (b *sandbox) limit(s *specgen.SpecGenerator, spec *runtime.Spec, c *runtime.Container) {
	s.ResourceLimits = resources(spec, c)
	if spec.DockerDefaults && b.rootful && hasController(cgroupRoot, "pids") { // a rootless Podman may not have been given it
		if s.ResourceLimits == nil {
			s.ResourceLimits = &specs.LinuxResources{}
		}
		s.ResourceLimits.Pids = &specs.LinuxPids{Limit: -1}
	}
	if len(c.Ulimits) > 0 {
		all := map[string]runtime.Ulimit{} // Podman 4.3 drops its configured limits once it is given any
		maps.Copy(all, b.infra.ulimits)
		maps.Copy(all, c.Ulimits)
		for _, name := range slices.Sorted(maps.Keys(all)) {
			s.Rlimits = append(s.Rlimits, specs.POSIXRlimit{Type: name, Soft: all[name].Soft, Hard: all[name].Hard})
		}
	}
	// A score that Podman may not set would fail the start. conmon gives itself the lowest that it may.
	if lowest, known := oomScoreOf(b.infra.conmon); known && c.OOMScoreAdj != 0 {
		s.OOMScoreAdj = ptr(max(c.OOMScoreAdj, lowest))
	}
}

// hasController reports whether the cgroups mounted at root have one. A host that is a container itself may have none.
func hasController(root, name string) bool {
	if list, err := os.ReadFile(filepath.Join(root, "cgroup.controllers")); err == nil {
		return slices.Contains(strings.Fields(string(list)), name)
	}
	_, err := os.Stat(filepath.Join(root, name)) // of v1
	return err == nil
}

func oomScoreOf(pid int) (score int, known bool) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid))
	score, err := strconv.Atoi(strings.TrimSpace(string(text)))
	return score, err == nil
}
