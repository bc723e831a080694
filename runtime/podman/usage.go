//go:build remote

package podman

import (
	"context"
	"fmt"
	"os"

	"holon/runtime"
)

// A runningPod is all that is needed to measure a pod without asking Podman.
type runningPod struct {
	run         runtime.RunID
	hostNetwork bool
	containers  []runningContainer
}

type runningContainer struct {
	name, id     string
	attempt, pid int
}

var _ runtime.Sampler = (*Runtime)(nil)

// Usage implements runtime.Runtime. It reads the containers' control groups: Podman 4
// counts what the kernel may drop as used, and asks each container's OCI runtime. A
// Podman on another host has no groups here, so nothing is known of its containers.
func (r *Runtime) Usage(ctx context.Context) ([]runtime.PodUsage, error) {
	s, err := r.link.open(ctx)
	if err != nil {
		return nil, err
	}
	if !isLocal(s) {
		return nil, nil
	}
	views, err := r.views(ctx, "")
	if err != nil {
		return nil, err
	}
	return measure(runningOf(views), false), nil
}

// Sample implements runtime.Sampler. A process that has ended, or that is on another host, is in no group of its
// container's name here, and so is left out.
func (r *Runtime) Sample(details bool) []runtime.PodUsage { return measure(r.lastRunning(), details) }

func runningOf(views map[runtime.RunID]*podView) (pods []runningPod) {
	for run, v := range views {
		p := runningPod{run: run, hostNetwork: v.labels[labelHostIP] != ""}
		for _, name := range v.names() {
			if a := v.newest(name); a.state == runtime.Running {
				p.containers = append(p.containers, runningContainer{name, a.ID, a.number, a.Pid})
			}
		}
		pods = append(pods, p)
	}
	return pods
}

func measure(pods []runningPod, details bool) (out []runtime.PodUsage) {
	for _, p := range pods {
		u := runtime.PodUsage{ID: p.run}
		for _, c := range p.containers {
			use, ok := usageOf(c.pid, c.id, details)
			if !ok {
				continue
			}
			use.Name, use.Attempt = c.name, c.attempt
			u.Containers = append(u.Containers, use)
			if details && !p.hostNetwork && u.Links == nil {
				text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", c.pid)) // it may just have ended
				u.Links = linksOf(string(text))
			}
		}
		if len(u.Containers) > 0 {
			out = append(out, u)
		}
	}
	return out
}

// usageOf measures the groups that a process shares with all of its container.
func usageOf(pid int, container string, details bool) (use runtime.ContainerUsage, ok bool) {
	lines, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return use, false
	}
	groups := groupsOf(counting(string(lines)), container)
	var hasCPU, hasMemory bool
	for _, dir := range groups {
		if ns, ok := groupCPU(dir); ok {
			use.CPU, hasCPU = ns, true
		}
		if bytes, ok := groupMemory(dir); ok {
			use.Memory, hasMemory = bytes, true
		}
	}
	if details {
		use.Group = groupDetails(groups)
		use.Group.Path = groupPath(string(lines), container)
	}
	return use, hasCPU && hasMemory
}
