//go:build remote

package podman

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/containers/podman/v5/libpod/define"
	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/bindings/pods"
	"github.com/containers/podman/v5/pkg/bindings/system"
	"github.com/containers/podman/v5/pkg/domain/entities/types"
	"github.com/containers/podman/v5/pkg/specgen"
	"github.com/opencontainers/runtime-spec/specs-go"
	"golang.org/x/sys/unix"
	"holon/runtime"
)

const (
	trialLimit  = time.Minute
	trialMemory = 32 << 20
	trialPoll   = 20 * time.Millisecond
)

// TrialContainer runs a container on the service at url as a pod would run it:
// in a pod with a network, with limits if the host can set them, on the pause image
// that Podman builds itself. Nothing is left of it. The error says what does
// not work.
func TrialContainer(ctx context.Context, url string) error {
	l := newLink(url)
	defer l.close()
	return l.call(ctx, trialLimit, "run a test container", func(ctx context.Context) error {
		name := "holon-trial-" + strings.ToLower(rand.Text()[:12])
		var p specgen.PodSpecGenerator
		p.Name = name
		p.Labels = map[string]string{"io.holon.trial": "true"}
		made, err := pods.CreatePodFromSpec(ctx, &types.PodSpec{PodSpecGen: p})
		if err != nil {
			return err
		}
		report, err := pods.Inspect(ctx, made.Id, nil)
		if err == nil {
			var rest litter
			rest.add(report.CgroupPath)
			defer rest.sweepAll() // after the pod's removal below
			err = trialIn(ctx, report, name)
		}
		// Also after a deadline: the pod must not stay.
		tidy, cancel := context.WithTimeout(context.WithoutCancel(ctx), trialLimit)
		defer cancel()
		_, gone := pods.Remove(tidy, made.Id, &pods.RemoveOptions{Force: ptr(true), Timeout: ptr(uint(0))})
		return errors.Join(err, gone)
	})
}

func trialIn(ctx context.Context, pod *types.PodInspectReport, name string) error {
	infra, err := inspectContainer(ctx, pod.InfraContainerID)
	if err != nil {
		return err
	}
	// Podman would start it for the other container's sake, but then hides why
	// it could not.
	if err := containers.Start(ctx, infra.ID, nil); err != nil {
		return err
	}
	info, err := system.Info(ctx, nil)
	if err != nil {
		return err
	}
	s := specgen.NewSpecGenerator(infra.Image, false)
	s.Name, s.Pod = name+"-container", pod.ID // pods and containers share their names
	s.Entrypoint = append([]string{infra.Path}, "--version")
	if infra.Image == "" { // newer Podmans build no pause image: the same program comes as an init, in an empty root
		s.Rootfs, s.RootfsOverlay, s.Init = infra.Rootfs, ptr(true), ptr(true)
		s.Entrypoint[0] = define.ContainerInitPath
	}
	if len(missingControllers(info.Host)) == 0 {
		s.ResourceLimits = &specs.LinuxResources{
			CPU:    &specs.LinuxCPU{Period: ptr(uint64(cpuPeriod)), Quota: ptr(int64(cpuPeriod))},
			Memory: memoryLimit(trialMemory),
		}
	}
	made, err := containers.CreateWithSpec(ctx, s, nil)
	if err != nil {
		return err
	}
	if err := containers.Start(ctx, made.ID, nil); err != nil {
		return err
	}
	for {
		c, err := inspectContainer(ctx, made.ID)
		if err != nil {
			return err
		}
		if c.State.Status == "exited" {
			if c.State.ExitCode != 0 {
				return fmt.Errorf("the test container exited with code %d", c.State.ExitCode)
			}
			return nil
		}
		select {
		case <-time.After(trialPoll):
		case <-ctx.Done():
			return fmt.Errorf("the test container is still %s: %w", c.State.Status, ctx.Err())
		}
	}
}

// tryAll starts the service with one candidate after the other until a trial
// container runs. It keeps what works, and why others were not taken.
func (s *Service) tryAll(ctx context.Context, log *slog.Logger) error {
	var refused []error
	for _, candidate := range s.settings.candidates() {
		for _, ulimits := range ulimitCandidates() {
			s.settings = candidate
			s.settings.Ulimits = ulimits
			err := s.start(ctx)
			if err == nil {
				if err = TrialContainer(ctx, s.URL); err == nil {
					return s.accept(refused, log)
				}
				err = errors.Join(err, s.Stop(ctx))
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			err = fmt.Errorf("%s with %s: %w", candidate.runtimeInWords(), inWords(ulimits), rootCause(err))
			log.Info("test container failed", "runtime", candidate.runtimeInWords(), "ulimits", inWords(ulimits), "err", err)
			refused = append(refused, err)
			if !strings.Contains(err.Error(), "rlimit") {
				break // other limits will not help
			}
		}
	}
	if len(refused) == 0 {
		return errors.New("neither crun nor runc is installed")
	}
	return fmt.Errorf("no test container ran: %w", errors.Join(refused...))
}

// candidates vary the settings by the installed OCI runtimes and the cgroup managers. cgroupfs comes first, since it asks nothing of the
// host. But with it, on cgroups v2, the pods of root's Podman 4.3 may use no device, not even /dev/null.
func (s settings) candidates() (all []settings) {
	managers := []string{""}
	if _, err := os.Stat("/run/systemd/system"); err == nil && os.Geteuid() == 0 {
		managers = append(managers, "systemd")
	}
	for _, oci := range []string{"crun", "runc"} {
		if _, err := exec.LookPath(oci); err != nil {
			continue
		}
		for _, manager := range managers {
			s.OCIRuntime, s.CgroupManager = oci, manager
			all = append(all, s)
		}
	}
	return all
}

func (s settings) runtimeInWords() string {
	if s.CgroupManager == "" {
		return s.OCIRuntime
	}
	return s.OCIRuntime + " under " + s.CgroupManager
}

func (s *Service) accept(refused []error, log *slog.Logger) error {
	s.OCIRuntime = s.settings.OCIRuntime
	s.Notes = []string{fmt.Sprintf("OCI runtime %s with %s: a test container ran", s.settings.runtimeInWords(), inWords(s.settings.Ulimits))}
	if !mayRaiseLimits() {
		s.Notes = append(s.Notes, "Podman's default ulimits are not used: without CAP_SYS_RESOURCE, this machine does not allow them")
	}
	for _, err := range refused {
		s.Notes = append(s.Notes, "not "+strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	s.settings.Notes = s.Notes
	log.Info("Podman service is ready", "url", s.URL, "runtime", s.OCIRuntime, "ulimits", inWords(s.settings.Ulimits), "subnet", s.settings.Subnet)
	return s.save()
}

// rootCause drops the operation from a typed error: the trial's is said once.
func rootCause(err error) error {
	var e *runtime.Error
	if errors.As(err, &e) {
		return e.Err
	}
	return err
}

// mayRaiseLimits reports whether this process has CAP_SYS_RESOURCE. Without it
// a container's limits may not be above the hard limits, as Podman's defaults
// are.
func mayRaiseLimits() bool {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return true
	}
	_, rest, _ := strings.Cut(string(status), "\nCapEff:\t")
	word, _, _ := strings.Cut(rest, "\n")
	caps, err := strconv.ParseUint(word, 16, 64)
	return err != nil || caps&(1<<unix.CAP_SYS_RESOURCE) != 0
}

// ulimitCandidates lists limits for containers, the wished first: Podman's own
// defaults, then this process's hard limits, then little. Podman lowers its own
// limit on processes to that on files.
func ulimitCandidates() [][]string {
	var out [][]string
	if mayRaiseLimits() {
		out = append(out, nil)
	}
	var files, processes unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) == nil && unix.Getrlimit(unix.RLIMIT_NPROC, &processes) == nil {
		out = append(out, ulimits(files.Max, min(files.Max, processes.Max)))
	}
	return append(out, ulimits(1024, 1024))
}

func ulimits(files, processes uint64) []string {
	return []string{fmt.Sprintf("nofile=%d:%d", files, files), fmt.Sprintf("nproc=%d:%d", processes, processes)}
}

func inWords(ulimits []string) string {
	if len(ulimits) == 0 {
		return "Podman's default ulimits"
	}
	return "ulimits " + strings.Join(ulimits, " ")
}
