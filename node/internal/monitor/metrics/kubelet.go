package metrics

import (
	goruntime "runtime"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/monitor/usage"
	"holon/runtime"
)

const (
	helpCPU     = "CPU time used, in seconds of one core."
	helpMemory  = "Memory that cannot be taken back without harm."
	helpStarted = "When the container started."
	helpError   = "1 if the containers could not be measured."

	cpuPeriod = 100_000 // microseconds, in which both runtimes count a CPU limit
)

// resource writes /metrics/resource.
func resource(s *sheet, sample *usage.Sample) {
	s.gauge("resource_scrape_error", helpError, oneIf(sample.PodsError != nil))
	s.counter("node_cpu_usage_seconds_total", helpCPU, sample.CPU.Seconds())
	s.gauge("node_memory_working_set_bytes", helpMemory, float64(sample.Memory))
	for i := range sample.Pods {
		p := &sample.Pods[i]
		pod := []string{"namespace", p.Status.Namespace, "pod", p.Status.Name}
		s.counter("pod_cpu_usage_seconds_total", helpCPU, p.CPU.Seconds(), pod...)
		s.gauge("pod_memory_working_set_bytes", helpMemory, float64(p.Memory), pod...)
		for _, c := range p.Containers {
			labels := append([]string{"container", c.Name}, pod...)
			s.counter("container_cpu_usage_seconds_total", helpCPU, time.Duration(c.CPU).Seconds(), labels...)
			s.gauge("container_memory_working_set_bytes", helpMemory, float64(c.Memory), labels...)
			started(s, p.Container(c.Name).StartedAt, labels)
		}
	}
}

func started(s *sheet, at time.Time, labels []string) {
	if !at.IsZero() {
		s.gauge("container_start_time_seconds", helpStarted, float64(at.Unix()), labels...)
	}
}

// cadvisor writes /metrics/cadvisor. As there, the whole machine is the container with the id "/".
func cadvisor(s *sheet, sample *usage.Sample, now *cache.State) {
	s.gauge("container_scrape_error", helpError, oneIf(sample.PodsError != nil))
	s.gauge("machine_cpu_cores", "Logical CPU cores.", float64(goruntime.NumCPU()))
	s.gauge("machine_memory_bytes", "Memory of the machine.", float64(sample.MemoryTotal))
	cpuAndMemory(s, sample.CPU, sample.Memory, containerLabels(&runtime.Status{}, "", "/", "", ""))
	for i := range sample.Pods {
		p := &sample.Pods[i]
		limits := limitsOf(now, p.Status)
		for _, c := range p.Containers {
			status, id := p.Container(c.Name), "/"+string(p.ID)+"/"+c.Name
			if c.Group != nil {
				id = c.Group.Path
			}
			labels := containerLabels(p.Status, c.Name, id, status.Image, status.ID)
			cpuAndMemory(s, time.Duration(c.CPU), c.Memory, labels)
			started(s, status.StartedAt, labels)
			s.gauge("container_last_seen", "When the container was last seen.", float64(time.Now().Unix()), labels...)
			if limit, known := limits[c.Name]; known {
				spec(s, limit, labels)
			}
			if c.Group != nil {
				group(s, c.Group, labels)
			}
		}
		for _, link := range p.Links {
			// In Kubernetes the network belongs to the pause container, and dashboards ask for image!="".
			labels := append(containerLabels(p.Status, "", "/"+string(p.ID), "pause", string(p.ID)), "interface", link.Name)
			traffic(s, "receive", link.Received, labels)
			traffic(s, "transmit", link.Sent, labels)
		}
	}
}

func containerLabels(pod *runtime.Status, container, id, image, name string) []string {
	return []string{"container", container, "id", id, "image", image, "name", name, "namespace", pod.Namespace, "pod", pod.Name}
}

func cpuAndMemory(s *sheet, cpu time.Duration, memory int64, labels []string) {
	s.counter("container_cpu_usage_seconds_total", helpCPU, cpu.Seconds(), append([]string{"cpu", "total"}, labels...)...)
	s.gauge("container_memory_working_set_bytes", helpMemory, float64(memory), labels...)
}

func limitsOf(now *cache.State, status *runtime.Status) map[string]corev1.ResourceList {
	var pod corev1.Pod
	o := now.Find(cache.Key{Resource: state.Pods, Namespace: status.Namespace, Name: status.Name})
	if o == nil || kinds.IntoGo(map[string]any{"spec": o.Value()["spec"]}, &pod) != nil {
		return nil
	}
	limits := map[string]corev1.ResourceList{}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		limits[c.Name] = c.Resources.Limits
	}
	return limits
}

func spec(s *sheet, limit corev1.ResourceList, labels []string) {
	s.gauge("container_spec_memory_limit_bytes", "The container's memory limit; 0 if it has none.", float64(limit.Memory().Value()), labels...)
	s.gauge("container_spec_cpu_period", "The period of the CPU limit, in microseconds.", cpuPeriod, labels...)
	if millis := limit.Cpu().MilliValue(); millis > 0 {
		s.gauge("container_spec_cpu_quota", "The CPU limit, in microseconds a period.", float64(millis*cpuPeriod/1000), labels...)
	}
}

func group(s *sheet, g *runtime.GroupUsage, labels []string) {
	s.gauge("container_memory_usage_bytes", "All memory that is charged to the container.", float64(g.Memory), labels...)
	s.gauge("container_memory_rss", "Anonymous memory, in bytes.", float64(g.RSS), labels...)
	s.gauge("container_memory_cache", "Cached files, in bytes.", float64(g.Cache), labels...)
	s.counter("container_oom_events_total", "Processes killed for lack of memory.", float64(g.OOMKills), labels...)
	if g.Periods > 0 {
		s.counter("container_cpu_cfs_periods_total", "Periods in which the container ran under a CPU limit.", float64(g.Periods), labels...)
		s.counter("container_cpu_cfs_throttled_periods_total", "Periods in which it hit the limit.", float64(g.ThrottledPeriods), labels...)
		s.counter("container_cpu_cfs_throttled_seconds_total", "Time for which it was held back.", time.Duration(g.Throttled).Seconds(), labels...)
	}
}

func traffic(s *sheet, way string, t runtime.Traffic, labels []string) {
	name := "container_network_" + way
	s.counter(name+"_bytes_total", "Bytes that have passed the pod's interface.", float64(t.Bytes), labels...)
	s.counter(name+"_packets_total", "Packets that have passed the pod's interface.", float64(t.Packets), labels...)
	s.counter(name+"_errors_total", "Errors at the pod's interface.", float64(t.Errors), labels...)
	s.counter(name+"_packets_dropped_total", "Packets dropped at the pod's interface.", float64(t.Dropped), labels...)
}
