package convert

import (
	"cmp"
	"math"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

// Compose's defaults.
const (
	defaultGracePeriod   = 10 * time.Second
	defaultInterval      = 30 * time.Second
	defaultTimeout       = 30 * time.Second
	defaultStartInterval = 5 * time.Second
	defaultRetries       = 3
)

// process says what the container runs.
func (s *service) process() {
	s.container = corev1.Container{
		Name: Name(s.Name), Command: literals(s.Entrypoint), Args: literals(s.Command),
		WorkingDir: s.WorkingDir, Stdin: s.StdinOpen, StdinOnce: s.StdinOpen && s.Name == s.c.OneOff, TTY: s.Tty,
	}
	s.container.Image, s.container.ImagePullPolicy = s.image()
	switch {
	case s.Entrypoint != nil && strings.Join(s.Entrypoint, "") == "": // clears the image's
		s.container.Command, s.container.Args = s.container.Args, nil
		if len(s.Command) == 0 {
			s.warn("entrypoint", "", "ignored: an empty entrypoint needs a command")
		}
	case s.Entrypoint == nil && s.Command != nil && len(s.Command) == 0:
		s.warn("command", "", "ignored: an empty command needs an entrypoint")
	}
	if len(s.PostStart)+len(s.PreStop) > 0 {
		s.container.Lifecycle = &corev1.Lifecycle{PostStart: s.hook("post_start", s.PostStart), PreStop: s.hook("pre_stop", s.PreStop)}
	}
	spec := &s.pod.Spec
	grace := defaultGracePeriod
	if s.StopGracePeriod != nil {
		grace = time.Duration(*s.StopGracePeriod)
	}
	spec.TerminationGracePeriodSeconds = new(max(int64(seconds(grace)), valid.Deref(spec.TerminationGracePeriodSeconds)))
	// Images made for Compose misread variables such as DB_PORT=tcp://..., and the token would land among their secrets.
	spec.EnableServiceLinks, spec.AutomountServiceAccountToken = new(false), new(false)
}

// ImageOf is the name of the image that a service runs.
func ImageOf(project *types.Project, built map[string]string, service string) string {
	if builder := Builder(project, service); builder != "" {
		return cmp.Or(built[builder], BuiltImage(project.Name, builder))
	}
	return project.Services[service].Image
}

func (s *service) image() (string, corev1.PullPolicy) {
	if Builder(s.c.project, s.Name) != "" {
		return ImageOf(s.c.project, s.c.Built, s.Name), corev1.PullNever
	}
	switch s.PullPolicy {
	case types.PullPolicyAlways:
		return s.Image, corev1.PullAlways
	case types.PullPolicyNever:
		return s.Image, corev1.PullNever
	case "", types.PullPolicyMissing, types.PullPolicyIfNotPresent:
	default:
		s.warn("pull_policy", "", "ignored: the image is pulled when it is missing")
	}
	return s.Image, corev1.PullIfNotPresent
}

// Builder names the service whose build section makes the image of a service; empty if the image is pulled.
func Builder(project *types.Project, service string) string {
	own := project.Services[service]
	if own.Build != nil {
		return service
	}
	first := ""
	for name := range project.Services {
		if project.Services[name].Build != nil && project.Services[name].Image == own.Image && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

func (s *service) hook(field string, hooks []types.ServiceHook) *corev1.LifecycleHandler {
	if len(hooks) == 0 {
		return nil
	}
	if len(hooks) > 1 {
		s.warn(field, "", "only the first command runs")
	}
	return &corev1.LifecycleHandler{Exec: &corev1.ExecAction{Command: hooks[0].Command}} // hooks expand no variables
}

// literal protects text from Kubernetes, which would expand $(NAME) and $$ in it.
func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

func literals(words []string) (escaped []string) {
	for _, word := range words {
		escaped = append(escaped, literal(word))
	}
	return escaped
}

func (s *service) resources() {
	wanted := valid.Deref(s.Deploy).Resources
	limit, reserved := valid.Deref(wanted.Limits), valid.Deref(wanted.Reservations)
	limits := resourceList(cmp.Or(float32(limit.NanoCPUs), s.CPUS, float32(s.CPUCount)), cmp.Or(limit.MemoryBytes, s.MemLimit))
	requests := resourceList(float32(reserved.NanoCPUs), cmp.Or(reserved.MemoryBytes, s.MemReservation))
	for name := range limits {
		if _, ok := requests[name]; !ok {
			requests[name] = resource.Quantity{} // Kubernetes would reserve the whole limit; Compose reserves nothing
		}
	}
	s.container.Resources = corev1.ResourceRequirements{Limits: limits, Requests: requests}
}

func resourceList(cpus float32, memory types.UnitBytes) corev1.ResourceList {
	list := corev1.ResourceList{}
	if cpus > 0 {
		list[corev1.ResourceCPU] = *resource.NewMilliQuantity(max(1, int64(math.Round(float64(cpus)*1000))), resource.DecimalSI)
	}
	if memory > 0 {
		list[corev1.ResourceMemory] = *resource.NewQuantity(int64(memory), resource.BinarySI)
	}
	return list
}

// healthCheck adds probes that never restart the container, as with Docker. It returns how long a new container may fail them.
func (s *service) healthCheck() time.Duration {
	check := s.c.healthCheckOf(s.Name)
	command := healthCommand(check)
	if command == nil {
		if s.HealthCheck != nil && !check.Disable && len(check.Test) == 0 {
			s.warn("healthcheck", "", "ignored: %s; write its test here", s.c.whyUnchecked(s.Name))
		}
		return 0
	}
	interval, timeout := durationOr(check.Interval, defaultInterval), durationOr(check.Timeout, defaultTimeout)
	retries := cmp.Or(clamp(valid.Deref(check.Retries)), defaultRetries)
	probe := corev1.Probe{
		ProbeHandler:  corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: literals(command)}},
		PeriodSeconds: seconds(interval), TimeoutSeconds: seconds(timeout), FailureThreshold: retries,
	}
	s.container.ReadinessProbe = new(probe)
	if early := durationOr(check.StartInterval, defaultStartInterval); early < interval {
		probe.PeriodSeconds = seconds(early)
		s.container.StartupProbe = endless(probe)
	}
	return durationOr(check.StartPeriod, 0) + (time.Duration(retries)+1)*interval + timeout
}

// endless is a startup probe that never restarts its container.
func endless(probe corev1.Probe) *corev1.Probe {
	probe.FailureThreshold = math.MaxInt32
	return &probe
}

// healthCheckOf is a service's healthcheck, with what it leaves open taken from its image.
func (c *converter) healthCheckOf(service string) types.HealthCheckConfig {
	check := valid.Deref(c.all[service].HealthCheck)
	own := valid.Deref(c.imageOf(service).Config).Healthcheck
	if own == nil || !c.Defaults.Has(defaults.ImageHealthchecks) || c.holds(service) || c.ranUnchecked(service) {
		return check
	}
	if len(check.Test) == 0 {
		check.Test = own.Test
	}
	or := func(written *types.Duration, d time.Duration) *types.Duration {
		return new(types.Duration(durationOr(written, d)))
	}
	check.Interval, check.Timeout, check.StartPeriod = or(check.Interval, own.Interval), or(check.Timeout, own.Timeout), or(check.StartPeriod, own.StartPeriod)
	check.Retries = new(cmp.Or(valid.Deref(check.Retries), uint64(max(0, own.Retries))))
	return check
}

// whyUnchecked explains a service without a health check.
func (c *converter) whyUnchecked(service string) string {
	switch config := c.imageOf(service).Config; {
	case config == nil:
		return "it is not known whether the image has a HEALTHCHECK"
	case config.Healthcheck == nil:
		return "Podman finds no HEALTHCHECK in the image"
	case !c.Defaults.Has(defaults.ImageHealthchecks):
		return "the image's HEALTHCHECK is not run until " + c.adoption(defaults.ImageHealthchecks)
	}
	return "the image's HEALTHCHECK is not run"
}

func healthCommand(check types.HealthCheckConfig) []string {
	switch {
	case check.Disable || len(check.Test) < 2 || check.Test[0] == "NONE":
		return nil
	case check.Test[0] == "CMD-SHELL":
		return append([]string{"/bin/sh", "-c"}, check.Test[1:]...)
	}
	return check.Test[1:]
}

func durationOr(d *types.Duration, fallback time.Duration) time.Duration {
	return cmp.Or(time.Duration(valid.Deref(d)), fallback)
}

// seconds rounds up.
func seconds(d time.Duration) int32 { return int32(min(math.Ceil(d.Seconds()), math.MaxInt32)) }

func clamp[N int | uint32 | uint64](n N) int32 { return int32(min(n, math.MaxInt32)) }
