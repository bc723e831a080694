package usage

import (
	"context"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/runtime"
)

// Sample is what a node and its pods have used up to an instant.
type Sample struct {
	CPU                 time.Duration // since the machine booted
	Memory, MemoryTotal int64
	Pods                []Pod
	PodsError           error // why Pods is not known

	at              core.Instant
	time            time.Time
	details         bool
	disk, diskTotal int64
}

// Pod is a pod with running containers.
type Pod struct {
	runtime.PodUsage
	Status *runtime.Status
	CPU    time.Duration // also of the containers that have ended while this daemon ran, so that it never falls
	Memory int64

	workload string // empty: not known
}

// run is what is remembered of a pod from one sample to the next.
type run struct {
	workload string
	cpu      time.Duration
	last     map[string]runtime.ContainerUsage
}

// measure takes a sample, and records the time since the one before.
func (r *Recorder) measure(ctx context.Context, details bool) error {
	machine, err := r.cfg.Machine()
	if err != nil {
		return err
	}
	s := &Sample{CPU: machine.CPU, Memory: machine.Memory, at: r.cfg.Now(), time: r.time(), details: details}
	s.setSpare(r.cfg.Spare())
	used, err := r.measurePods(ctx, details)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var window time.Duration
	if r.last != nil && s.at-r.last.at <= windowMax {
		window = s.at - r.last.at
		r.history.Node = r.history.Node.record(s.time.Add(-window), s.time, cell{
			CPU: float32(max(s.CPU-r.last.CPU, 0).Seconds()), Memory: s.Memory, Disk: s.disk,
		})
	}
	if s.PodsError = err; err == nil {
		r.recordPods(s, used, window)
	}
	r.history.tidy(s.time.Unix())
	r.last = s
	return nil
}

func (r *Recorder) measurePods(ctx context.Context, details bool) ([]runtime.PodUsage, error) {
	if cheap, ok := r.cfg.Runtime.(runtime.Sampler); ok {
		return cheap.Sample(details), nil
	}
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	return r.cfg.Runtime.Usage(ctx)
}

// setSpare prefers the memory that the node goes by, which knows about the limit of a container that the node runs in.
func (s *Sample) setSpare(spare core.Spare) {
	if m := spare.Memory; m.Total > 0 {
		s.Memory, s.MemoryTotal = m.Total-m.Free, m.Total
	}
	fullest := -1.0
	for _, d := range append([]core.Gauge{spare.Volumes}, spare.Disks...) {
		if share := float64(d.Total-d.Free) / float64(max(d.Total, 1)); d.Total > 0 && share > fullest {
			fullest, s.disk, s.diskTotal = share, d.Total-d.Free, d.Total
		}
	}
}

// recordPods fills in the pods of a sample, and adds them to the history by workload.
func (r *Recorder) recordPods(s *Sample, used []runtime.PodUsage, window time.Duration) {
	type share struct {
		cell
		ran time.Duration // of the window
	}
	shares := map[string]share{}
	statuses := r.cfg.Pods()
	runs := make(map[runtime.RunID]*run, len(statuses))
	for i := range statuses {
		status := &statuses[i]
		known := r.runs[status.ID]
		if known == nil {
			known = &run{last: map[string]runtime.ContainerUsage{}}
		}
		if runs[status.ID] = known; known.workload == "" {
			known.workload = workloadOf(r.cfg.Cache.Now(), status)
		}
		at := slices.IndexFunc(used, func(u runtime.PodUsage) bool { return u.ID == status.ID })
		if at < 0 {
			continue
		}
		p := Pod{PodUsage: used[at], Status: status, workload: known.workload}
		p.Containers = slices.Clone(p.Containers)
		sum := shares[p.workload]
		for i := range p.Containers {
			c := &p.Containers[i]
			cpu, ran := known.advance(c, time.Since(p.Container(c.Name).StartedAt), window)
			sum.CPU, sum.Memory, sum.ran = sum.CPU+float32(cpu.Seconds()), sum.Memory+c.Memory, max(sum.ran, ran)
			p.Memory += c.Memory
		}
		p.CPU, shares[p.workload] = known.cpu, sum
		s.Pods = append(s.Pods, p)
	}
	r.runs = runs
	for key, sum := range shares {
		if key != "" && sum.ran > 0 {
			r.history.Workloads[key] = r.history.Workloads[key].record(s.time.Add(-sum.ran), s.time, sum.cell)
		}
	}
}

// Container is the status of a container; zero if it has none yet.
func (p *Pod) Container(name string) runtime.ContainerStatus {
	if at := slices.IndexFunc(p.Status.Containers, func(c runtime.ContainerStatus) bool { return c.Name == name }); at >= 0 {
		return p.Status.Containers[at]
	}
	return runtime.ContainerStatus{}
}

// advance takes a container's new sample. It returns for how much of the window that has run, and what it has computed in it.
func (r *run) advance(c *runtime.ContainerUsage, age, window time.Duration) (cpu, ran time.Duration) {
	before, seen := r.last[c.Name]
	if seen && before.Attempt == c.Attempt {
		c.CPU = max(c.CPU, before.CPU) // processes are read one by one, so their sum may seem to fall
		cpu, ran = time.Duration(c.CPU-before.CPU), window
		r.cpu += cpu
	} else {
		cpu, ran = time.Duration(c.CPU), min(max(age, time.Second), window)
		if r.cpu += cpu; age > window { // it ran before this daemon did, and not all of its time belongs into this window
			cpu = time.Duration(float64(cpu) * window.Seconds() / age.Seconds())
		}
	}
	r.last[c.Name] = *c
	return cpu, ran
}

// workloadOf names what a pod is recorded under. A CronJob's Jobs come and go, so they share its history.
func workloadOf(now *cache.State, status *runtime.Status) string {
	pod := now.Find(cache.Key{Resource: state.Pods, Namespace: status.Namespace, Name: status.Name})
	if pod == nil || object.PodRef(*pod).Workload == "" {
		return ""
	}
	key := object.APIKey(object.PodRef(*pod).Workload)
	if job := now.Find(key); job != nil && key.Resource == state.Jobs {
		meta, _ := job.Value()["metadata"].(map[string]any)
		owners, _ := meta["ownerReferences"].([]any)
		for _, o := range owners {
			owner, _ := o.(map[string]any)
			if name, _ := owner["name"].(string); owner["kind"] == "CronJob" {
				key.Resource, key.Name = state.CronJobs, name
			}
		}
	}
	return view.Ref{Resource: key.Resource, Namespace: key.Namespace, Name: key.Name}.Key()
}
