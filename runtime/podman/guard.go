//go:build remote

package podman

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/containers/podman/v5/pkg/specgen"

	"holon/runtime"
	"holon/runtime/guard"
)

// checkGuard refuses a pod whose guard would not be the first process of each container: its death would then end nothing.
func checkGuard(spec runtime.Spec) error {
	if spec.Guard != "" && (spec.HostPID || spec.ShareIDs) {
		return errors.New("a pod that holds a lease cannot have hostPID or shareProcessNamespace")
	}
	return nil
}

// limitsCPU is false where Podman drops CPU limits. A program that yielded there would yield to the whole host.
func limitsCPU(rootful bool) bool {
	_, notV2 := os.Stat(filepath.Join(cgroupRoot, "cgroup.controllers"))
	return (rootful || notV2 == nil) && hasController(cgroupRoot, "cpu")
}

// giveGuard makes the guard the init of a container whose pod holds a lease.
func (r *Runtime) giveGuard(ctx context.Context, op string, s *specgen.SpecGenerator, spec *runtime.Spec) error {
	if spec.Guard == "" {
		return nil
	}
	info, err := r.Info(ctx)
	if err != nil {
		return err
	}
	if !info.Guards {
		return &runtime.Error{
			Kind: runtime.BadSpec, Op: op, Err: errors.New("this node's Podman cannot guard a lease"), Next: "use a Podman on the node's own host",
		}
	}
	// This refuses a file of another boot. The deadline is the guard's to check, because Podman may take any time from here on.
	lease, err := guard.Open(spec.Guard)
	if err == nil {
		err = lease.Close()
	}
	if err != nil {
		return failed(op, err)
	}
	s.Init, s.InitPath = ptr(true), r.cfg.GuardProgram.Path()
	s.PidNS = specgen.Namespace{NSMode: specgen.Private} // whatever containers.conf says
	s.Mounts = append(s.Mounts, bind(spec.Guard, guard.MountPath, "ro", relabel))
	if limits := s.ResourceLimits; limits != nil && limits.CPU != nil && limits.CPU.Quota != nil && limitsCPU(info.Routable) {
		s.Env[guard.YieldEnv] = "1"
	}
	if filepath.Dir(s.InitPath) == GuardDir(r.cfg.Dir) { // Podman does not label an init for SELinux, but it does label a mount
		s.Mounts = append(s.Mounts, bind(s.InitPath, "/dev/holon-guard", "ro", relabel))
	}
	return nil
}
