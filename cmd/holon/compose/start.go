package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// starter applies the services of a plan, each as soon as its dependencies allow.
type starter struct {
	*commands
	cluster           *cluster
	plan              *convert.Plan
	before            convert.Live
	applied           convert.Live
	shown             []state.ShownPath // before this command, if showed
	showed, published bool
	oneOff            string    // the service of `run`, whose command waits for it by itself
	began             time.Time // of the wait
	since             map[trouble]time.Time
	alive             map[string]life // by service

	// Of the present round:
	workloads convert.Live
	pods      []corev1.Pod
	begun     convert.Live // what had been applied when these were read
	awaited   []string
}

func (c *commands) newStarter(k *cluster, plan *convert.Plan, before convert.Live) *starter {
	return &starter{commands: c, cluster: k, plan: plan, before: before, since: map[trouble]time.Time{}, alive: map[string]life{}}
}

// trouble is one way in which a service fails a condition.
type trouble struct {
	service, condition string
	patience           time.Duration
}

// settleTime is how long a new container must stay up before up calls it started. Most that cannot run die sooner.
const settleTime = 2 * time.Second

// life is the containers of a service, as Progress.Lives names them, and since when they have run.
type life struct {
	containers string
	since      time.Time
}

// trust spares the wait for containers that ran before this command, and have never been restarted.
func (s *starter) trust(pods []corev1.Pod) {
	for i := range s.plan.Services {
		service := &s.plan.Services[i]
		steady := slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool {
			return convert.ContainerStatus(&pod, service.Name).RestartCount > 0
		})
		s.alive[service.Name] = life{containers: service.Progress(convert.Running, convert.Find(s.before, service.Workload), steady).Lives}
	}
}

// launched is a goal that asks only that all workloads are applied.
const launched = ""

// run waits until the services have started, or are healthy.
func (s *starter) run(ctx context.Context, o *upOptions) error {
	if o.wait {
		return s.await(ctx, o, convert.Ready)
	}
	return s.await(ctx, o, convert.Running)
}

// await counts the timeout from its first call.
func (s *starter) await(ctx context.Context, o *upOptions, goal string) error {
	s.began = cmp.Or(s.began, time.Now())
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, s.began.Add(o.timeout))
		defer cancel()
	}
	status := "the services"
	progress := s.StartProgress("waiting for %s", status)
	defer progress.Stop()
	err := typed.Await(ctx, func() (bool, error) {
		done, err := s.round(ctx, goal)
		if slices.Sort(s.awaited); err == nil && len(s.awaited) > 0 {
			status = strings.Join(slices.Compact(s.awaited), ", ")
			progress.Update("waiting for %s", status)
		}
		return done, err
	})
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("still waiting for %s after %v; see 'holon events -n %s', then run this again",
			status, o.timeout, s.cluster.Namespace)
	}
	return err
}

// round looks at the cluster once, starts what may start, and reports whether all services have reached the goal.
func (s *starter) round(ctx context.Context, goal string) (done bool, err error) {
	s.begun, s.awaited = s.applied, nil
	if s.workloads, err = s.cluster.list(ctx, workloadKinds); err != nil {
		return false, err
	}
	if s.pods, err = s.cluster.pods(ctx); err != nil {
		return false, err
	}
	for i := range s.plan.Services {
		if err := s.start(ctx, &s.plan.Services[i]); err != nil {
			return false, err
		}
	}
	done = true
	var failures []error
	for i := range s.plan.Services {
		if service := &s.plan.Services[i]; service.Name == s.oneOff || goal == launched {
			done = done && convert.Find(s.applied, service.Workload) != nil
			continue
		}
		met, err := s.meets(&s.plan.Services[i], goal)
		done, failures = done && (met || err != nil), append(failures, err)
	}
	if !done { // a service that nobody depends on holds nobody up
		return false, nil
	}
	for _, failure := range failures {
		if failure != nil {
			s.PrintError(failure.Error())
			err = term.ErrPrinted
		}
	}
	return true, err
}

func (s *starter) start(ctx context.Context, service *convert.Service) error {
	if convert.Find(s.applied, service.Workload) != nil {
		return nil
	}
	for i := range s.plan.Services {
		other := &s.plan.Services[i]
		dependency, depends := service.DependsOn[other.Name]
		if !depends {
			continue
		}
		switch met, err := s.meets(other, dependency.Condition); {
		case err != nil && dependency.Required:
			return fmt.Errorf("cannot start %s, which depends on %w", service.Name, err)
		case err != nil:
			s.Warn(fmt.Sprintf("%s starts without %v", service.Name, err))
		case !met:
			return nil
		}
	}
	return s.launch(ctx, service)
}

// launch applies a service.
func (s *starter) launch(ctx context.Context, service *convert.Service) error {
	if convert.Find(s.applied, service.Workload) != nil { // with another of its pod
		return nil
	}
	if err := s.remove(ctx, s.cluster, s.before.Replaced(service)); err != nil {
		return err
	}
	return s.apply(ctx, append(slices.Clone(service.Objects), service.Workload)...)
}

// meets reports whether a service meets a condition, and fails when there is no more hope of that.
func (s *starter) meets(service *convert.Service, condition string) (bool, error) {
	if convert.Find(s.begun, service.Workload) == nil {
		return false, nil
	}
	p := service.Progress(condition, convert.Find(s.workloads, service.Workload), s.pods)
	if p.Met && p.Lives != "" {
		if s.alive[service.Name].containers != p.Lives {
			s.alive[service.Name] = life{p.Lives, time.Now()}
		}
		p.Met, p.State = time.Since(s.alive[service.Name].since) >= settleTime, "starting"
	}
	if p.Met {
		return true, nil
	}
	key := trouble{service.Name, condition, p.Patience}
	if s.since[key].IsZero() {
		s.since[key] = time.Now()
	}
	if p.Failed || p.Patience > 0 && time.Since(s.since[key]) > p.Patience {
		return false, fmt.Errorf("service %s: %s; see 'holon compose -p %s logs %[1]s' and 'holon events -n %[4]s'",
			service.Name, p.State, s.cluster.project, s.cluster.Namespace)
	}
	brief, _, _ := strings.Cut(p.State, ": ")
	s.awaited = append(s.awaited, service.Name+" ("+brief+")")
	return false, nil
}

// applyNamespace leaves an existing namespace alone: it may be somebody else's.
func (s *starter) applyNamespace(ctx context.Context) error {
	_, err := typed.Object(ctx, s.cluster.Client, itemOf(s.plan.Namespace).Path())
	if apierrors.IsNotFound(err) {
		return s.apply(ctx, s.plan.Namespace)
	}
	s.applied = append(s.applied, s.plan.Namespace)
	return err
}

// apply applies those of some objects that are not applied yet.
func (s *starter) apply(ctx context.Context, objects ...*unstructured.Unstructured) error {
	for _, o := range objects {
		if convert.Find(s.applied, o) != nil {
			continue
		}
		if err := s.verbs.Apply(ctx, s.cluster.Client, itemOf(o)); err != nil {
			return err
		}
		s.applied = append(s.applied, o)
	}
	return nil
}
