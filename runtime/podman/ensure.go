//go:build remote

package podman

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/bindings/pods"
	"github.com/containers/podman/v5/pkg/domain/entities/types"
	"github.com/containers/podman/v5/pkg/specgen"
	"github.com/opencontainers/runtime-spec/specs-go"

	"holon/runtime"
)

// EnsurePod implements runtime.Runtime.
func (r *Runtime) EnsurePod(ctx context.Context, spec runtime.Spec) error {
	if err := checkSpec(spec); err != nil {
		return badSpec("create pod "+spec.Name, err)
	}
	v, unlock, err := r.hold(ctx, spec.ID)
	if err != nil {
		return err
	}
	defer unlock()
	if v.complete(spec) {
		return nil
	}
	defer r.hint()
	if err := r.ensureImages(ctx, spec, v); err != nil {
		return err
	}
	// Podman makes a pod in several steps. One that a power cut has interrupted may look whole and refuse every container
	// ("cgroup is not set"), so a sandbox that is empty and does not run is made anew.
	if v == nil || len(v.attempts) == 0 && !v.alive() {
		if v, err = r.createPod(ctx, spec); err != nil {
			return err
		}
	}
	box, err := r.startSandbox(ctx, spec, v)
	if err != nil || spec.Standby {
		return err
	}
	// One container that cannot start does not hold up the others.
	var failed []error
	for i, c := range spec.Containers {
		if c.Waits {
			continue
		}
		a := v.newest(c.Name)
		if a == nil {
			err = r.runAttempt(ctx, spec, i, 0, box, nil)
		} else if a.state == runtime.Created {
			err = r.startMade(ctx, spec, i, box, v)
		} else {
			continue
		}
		if err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) > 1 {
		for _, err := range failed[1:] {
			r.cfg.Logger.Warn("container did not start", "pod", spec.Name, "err", err)
		}
	}
	return errors.Join(failed[:min(1, len(failed))]...)
}

// complete reports whether every container of spec that does not wait has been
// started once.
func (v *podView) complete(spec runtime.Spec) bool {
	return v != nil && !slices.ContainsFunc(spec.Containers, func(c runtime.Container) bool {
		a := v.newest(c.Name)
		return !c.Waits && (a == nil || a.state == runtime.Created)
	})
}

// createPod makes the Podman pod with its infra container. It is called when
// the run has no other container, so a pod of that name is either the half
// of ours that a crash left, or somebody else's.
func (r *Runtime) createPod(ctx context.Context, spec runtime.Spec) (*podView, error) {
	op := "create pod " + podName(spec.ID)
	if err := r.cfg.removeVolumes(spec.ID); err != nil {
		return nil, failed(op, err)
	}
	// Looked up first: a create that fails for its name leaks a cgroup (4.3).
	there, own, err := r.removeOwnPod(ctx, spec.ID)
	if err != nil {
		return nil, err
	}
	if there && !own {
		return nil, nameTaken(op, "pod", podName(spec.ID))
	}
	if spec.Network, err = r.ensureNetwork(ctx, spec.Network); err != nil {
		return nil, err
	}
	if err := spec.ShareClaims(ctx, r.cfg.kept()); err != nil {
		return nil, failed(op, err)
	}
	rootful, err := r.rootful(ctx)
	if err != nil {
		return nil, err
	}
	pod := r.cfg.podSpec(spec)
	pod.Sysctl = sysctls(&spec, rootful)
	if !rootful || hasController(cgroupRoot, "cpu") { // a rootless Podman drops what it cannot set for a pod
		// Each pod has a cgroup, so the weights of containers only count within it.
		pod.ResourceLimits = &specs.LinuxResources{CPU: cpuWeight(spec.Requests.CPU)}
	}
	err = r.change(ctx, op, func(ctx context.Context) error {
		_, err := pods.CreatePodFromSpec(ctx, &types.PodSpec{PodSpecGen: pod})
		return err
	})
	if runtime.KindOf(err) == runtime.NameTaken {
		return nil, nameTaken(op, "pod", podName(spec.ID))
	}
	if err != nil {
		return nil, err
	}
	v, err := r.view(ctx, spec.ID)
	if err == nil && v == nil {
		err = failed(op, errors.New("Podman created the pod without an infra container"))
	}
	return v, err
}

// startSandbox makes the pod's network run, and has it protected.
func (r *Runtime) startSandbox(ctx context.Context, spec runtime.Spec, v *podView) (*sandbox, error) {
	if v.infra == nil {
		return nil, failed("start pod "+podName(v.run), errors.New("its infra container is gone; stop the pod and start it again"))
	}
	if !v.alive() {
		op := "start the network of pod " + podName(v.run)
		err := r.startPublishing(ctx, op, spec, v)
		if isHalfRemoved(err) { // Podman gives a pod no second sandbox, so the next try makes a new pod
			_, _, stays := r.removeOwnPod(ctx, v.run)
			return nil, cmp.Or(stays, err)
		}
		if runtime.KindOf(err) == runtime.PortTaken {
			err = namePorts(err, r.cfg, spec)
		}
		if err != nil {
			return nil, err
		}
		again, err := r.view(ctx, v.run)
		if err != nil {
			return nil, err
		}
		if again == nil || again.infra == nil {
			return nil, failed(op, errors.New("the pod was removed in the meantime"))
		}
		v.infra = again.infra
	}
	ip, err := r.plumb(ctx, &spec, v)
	if err != nil {
		return nil, err
	}
	infra, err := r.details(ctx, v.infra)
	if err != nil {
		return nil, err
	}
	box := &sandbox{pod: v.pod, ip: ip, infra: infra}
	if spec.Protect != nil {
		if err := spec.Protect(ctx, box.ip); err != nil {
			return nil, failed("start pod "+spec.Name, err)
		}
	}
	box.rootful, err = r.rootful(ctx)
	return box, err
}

// namePorts adds the ports that a pod publishes, which Podman's words leave
// out in some versions.
func namePorts(err error, cfg Config, spec runtime.Spec) error {
	var e *runtime.Error
	if !errors.As(err, &e) {
		return err
	}
	var ports []string
	for _, p := range cfg.portMappings(spec) {
		ports = append(ports, fmt.Sprintf("%s:%d/%s", p.HostIP, p.HostPort, p.Protocol))
	}
	named := *e
	named.Op += " with " + strings.Join(ports, ", ")
	return &named
}

// runAttempt creates and starts one attempt of a container. before is nil for the first.
func (r *Runtime) runAttempt(ctx context.Context, spec runtime.Spec, index, number int, box *sandbox, before *attempt) error {
	c := spec.Containers[index]
	name := containerName(spec.ID, c.Name, number)
	op := "create container " + name
	if err := r.cfg.writeVolumes(spec); err != nil {
		return typed(op, err)
	}
	s, err := r.cfg.containerSpec(spec, index, number, box.pod, box.ip)
	if err != nil {
		return badSpec(op, err)
	}
	if s.Image, err = r.locate(ctx, op, c.Image); err != nil {
		return err
	}
	box.limit(s, &spec, &c)
	if err := r.secure(ctx, s, c, spec.DockerDefaults); err != nil {
		return err
	}
	if err := r.giveDevices(ctx, s, &c, box.rootful); err != nil {
		return err
	}
	if err := r.joinTarget(ctx, s, &spec, &c); err != nil {
		return err
	}
	if err := r.inheritVolumes(ctx, s, before); err != nil {
		return err
	}
	if err := r.populate(ctx, &spec, c, s.Image, box.pod); err != nil {
		return err
	}
	if err := r.showOwn(ctx, s, &spec, c, number, box.ip); err != nil {
		return typed(op, err)
	}
	if err := r.giveGuard(ctx, op, s, &spec); err != nil {
		return err
	}
	var made types.ContainerCreateResponse
	err = r.change(ctx, op, func(ctx context.Context) (err error) {
		made, err = createInPod(ctx, s)
		return err
	})
	if runtime.KindOf(err) == runtime.NameTaken {
		return nameTaken(op, "container", name)
	}
	if err != nil {
		return err
	}
	return r.startAttempt(ctx, spec, c, made.ID)
}

// showOwn gives an attempt the files that holon keeps for it: of hosts, and for its message.
// A Podman on another host cannot show a file of this one: there it writes the hosts itself,
// and there is no message.
func (r *Runtime) showOwn(ctx context.Context, s *specgen.SpecGenerator, spec *runtime.Spec, c runtime.Container, number int, ip string) error {
	conn, err := r.link.open(ctx)
	if err != nil || !isLocal(conn) {
		return err
	}
	if c.OwnHosts() {
		if err := r.cfg.writeHosts(spec, ip); err != nil {
			return err
		}
		s.Mounts = append(s.Mounts, bind(r.cfg.hostsFile(spec.ID), "/etc/hosts", "rw", relabel))
	}
	path := c.MessageFile()
	if path == "" {
		return nil
	}
	if err := r.cfg.newMessage(spec.ID, c.Name, number); err != nil {
		return err
	}
	s.Mounts = append(s.Mounts, bind(r.cfg.messageFile(spec.ID, c.Name, number), path, "rw", relabel))
	return nil
}

// startMade starts a container that was made before, maybe before a reboot, which
// takes the files of Secrets, or a power cut, which takes others. If the name of its image
// stands for another one now, it is made anew, as each try is by Kubernetes. So is one with a guard, whose
// lease may be of the boot before, and whose program of the version before.
func (r *Runtime) startMade(ctx context.Context, spec runtime.Spec, index int, box *sandbox, v *podView) error {
	c := spec.Containers[index]
	a := v.newest(c.Name)
	anew := func() error {
		if err := r.removeContainer(ctx, a.ID); err != nil {
			return err
		}
		return r.runAttempt(ctx, spec, index, a.number, box, v.before(c.Name))
	}
	if now, err := r.FindImage(ctx, c.Image); err != nil {
		return err
	} else if now.ID != bareID(a.ImageID) || spec.Guard != "" {
		return anew()
	}
	if err := r.cfg.writeVolumes(spec); err != nil {
		return typed("write the volumes of pod "+spec.Name, err)
	}
	if err := errors.Join(r.cfg.writeHosts(&spec, box.ip), r.cfg.newMessage(spec.ID, c.Name, a.number)); err != nil {
		return failed("create the files of pod "+spec.Name, err)
	}
	if err := r.startAttempt(ctx, spec, c, a.ID); !isHalfRemoved(err) {
		return err
	}
	return anew()
}

func (r *Runtime) startAttempt(ctx context.Context, spec runtime.Spec, c runtime.Container, id string) error {
	op := fmt.Sprintf("start container %s/%s", spec.Name, c.Name)
	if len(c.Command) > 0 {
		op += fmt.Sprintf(" (%s)", c.Command[0])
	}
	r.keepLog(ctx, id)
	err := r.change(ctx, op, func(ctx context.Context) error { return containers.Start(ctx, id, nil) })
	r.seen.setStartError(id, err)
	return err
}

// StartContainer implements runtime.Runtime.
func (r *Runtime) StartContainer(ctx context.Context, spec runtime.Spec, container string, number int) error {
	op := fmt.Sprintf("start attempt %d of %s in pod %s", number, container, spec.Name)
	if err := checkSpec(spec); err != nil {
		return badSpec(op, err)
	}
	index := slices.IndexFunc(spec.Containers, func(c runtime.Container) bool { return c.Name == container })
	if index < 0 {
		return notFound(op, "the pod has no such container")
	}
	v, unlock, err := r.hold(ctx, spec.ID)
	if err != nil {
		return err
	}
	defer unlock()
	if v == nil || v.newest(container) == nil {
		return notFound(op, "no such container on this node")
	}
	last := v.newest(container)
	if last.number > number || last.number == number && last.state != runtime.Created {
		return nil
	}
	defer r.hint()
	if err := r.ensureImage(ctx, spec.Containers[index]); err != nil {
		return err
	}
	if last.number == number {
		box, err := r.startSandbox(ctx, spec, v)
		if err != nil {
			return err
		}
		return r.startMade(ctx, spec, index, box, v)
	}
	if err := r.endFormer(ctx, op, v, last); err != nil {
		return err
	}
	box, err := r.startSandbox(ctx, spec, v)
	if err != nil {
		return err
	}
	if err := r.removeOlder(ctx, v.attempts[container], last.number); err != nil {
		return err
	}
	return r.runAttempt(ctx, spec, index, number, box, last)
}

// UpdateFiles implements runtime.Runtime.
func (r *Runtime) UpdateFiles(ctx context.Context, spec runtime.Spec) error {
	op := "write the files of pod " + spec.Name
	if err := checkVolumes(spec.Volumes); err != nil {
		return badSpec(op, err)
	}
	v, unlock, err := r.hold(ctx, spec.ID)
	if err != nil {
		return err
	}
	defer unlock()
	if v == nil {
		return notFound(op, "no such pod on this node")
	}
	if err := r.cfg.updateVolumes(spec); err != nil {
		return typed(op, err)
	}
	return nil
}

// endFormer makes sure that the attempt before does not run any more. One that
// does is the caller's error, except in a sandbox that died: Pods reports it
// as exited, and here it is ended.
func (r *Runtime) endFormer(ctx context.Context, op string, v *podView, last *attempt) error {
	if last.state != runtime.Running {
		return nil
	}
	if v.alive() {
		return failed(op, fmt.Errorf("attempt %d is still running", last.number))
	}
	return r.change(ctx, op, func(ctx context.Context) error {
		return containers.Stop(ctx, last.ID, &containers.StopOptions{Timeout: ptr(uint(0))})
	})
}

// removeOlder removes the attempts before number keep.
func (r *Runtime) removeOlder(ctx context.Context, as []attempt, keep int) error {
	for _, a := range as {
		if a.number < keep {
			if err := r.removeContainer(ctx, a.ID); err != nil {
				return err
			}
			name := a.Labels[labelContainer]
			for _, path := range []string{r.cfg.messageFile(a.run(), name, a.number), r.cfg.oomFile(a.run(), name, a.number)} {
				if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
					return failed("remove what "+first(a.Names)+" left", err)
				}
			}
		}
	}
	return nil
}

func badSpec(op string, err error) error {
	return &runtime.Error{Kind: runtime.BadSpec, Op: op, Err: err, Next: "fix the pod's spec"}
}

func failed(op string, err error) error {
	return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
}

// typed is failed, unless err says more already.
func typed(op string, err error) error {
	if e, ok := errors.AsType[*runtime.Error](err); ok {
		return e
	}
	return failed(op, err)
}

func notFound(op, why string) error {
	return &runtime.Error{Kind: runtime.NotFound, Op: op, Err: errors.New(why)}
}

func nameTaken(op, what, name string) error {
	return &runtime.Error{
		Kind: runtime.NameTaken, Op: op,
		Err:  fmt.Errorf("a %s with the name %s exists and was not created by this node", what, name),
		Next: fmt.Sprintf("rename or remove it (`podman %s rm`); holon never removes what it did not create", what),
	}
}
