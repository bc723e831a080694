package testnet

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"holon/node/core"
	"holon/runtime"
	"holon/runtime/runtimetest"
	"holon/testnet/check"
)

// initsFeature: pods have init containers, sidecars and hooks, some of which fail for a while.
var initsFeature = feature{
	name:  "inits",
	needs: []string{"jobs"},
	rises: []string{"InitsRun", "Hooks"},
	join: func(w *World) role {
		w.inits.played = true
		return role{operate: w.inits.operate, often: 2, calm: w.probes.calm}
	},
}

// inits draws them, and judges the order in which they begin.
type inits struct {
	part
	drawn   map[string]map[string]any // those of Jobs and bare pods
	courses map[*runtimetest.Host]map[runtime.RunID]*course
}

func newInits(p part) *inits {
	return &inits{part: p, drawn: map[string]map[string]any{}, courses: map[*runtimetest.Host]map[runtime.RunID]*course{}}
}

func (in *inits) operate(*Node) { in.w.probes.sicken("Startup", postStart) }

// addTo gives a pod init containers, sidecars and hooks. What has one template for all of
// its life always has the same under one name: else a settled conflict would change which
// containers a pod has that runs.
func (in *inits) addTo(name string, spec map[string]any) {
	main := spec["containers"].([]any)[0].(map[string]any)
	drawn := in.drawn[name]
	if drawn == nil {
		_, job := spec["restartPolicy"]
		drawn = in.draw(job)
	}
	if name != "" {
		in.drawn[name] = drawn
	}
	spec["initContainers"] = drawn["initContainers"]
	if hooks, ok := drawn["lifecycle"]; ok {
		main["lifecycle"] = hooks
	}
}

// draw draws them. A Job's may not be started again, so each succeeds at once.
func (in *inits) draw(job bool) map[string]any {
	images := []string{"brief", "fickle"}
	if job {
		images = images[:1]
	}
	var list []any
	for i := range in.rng.IntN(4) {
		c := map[string]any{"name": fmt.Sprintf("%s%d", check.InitPrefix, i), "image": images[in.rng.IntN(len(images))]}
		if in.rng.IntN(2) == 0 {
			c["name"], c["image"], c["restartPolicy"] = fmt.Sprintf("%s%d", check.SidecarPrefix, i), "side", "Always"
			if in.rng.IntN(2) == 0 {
				c["startupProbe"] = map[string]any{
					"tcpSocket": map[string]any{"port": int64(80)}, "timeoutSeconds": int64(1), "periodSeconds": int64(1),
					"successThreshold": int64(1), "failureThreshold": int64(5), "initialDelaySeconds": int64(in.rng.IntN(2)),
				}
			}
			in.hooks(c)
		}
		list = append(list, c)
	}
	drawn := map[string]any{"initContainers": list}
	in.hooks(drawn)
	return drawn
}

func (in *inits) hooks(container map[string]any) {
	if in.rng.IntN(2) == 0 {
		container["lifecycle"] = map[string]any{"postStart": map[string]any{"exec": map[string]any{"command": []any{"true"}}}}
	}
}

// course is what the containers of a pod have done since it is on a host, by their names.
type course struct {
	prepared        map[string]string // IDs of init containers that have ended well
	asked, answered map[string]bool   // of sidecars: whether they have started
}

func (in *inits) courseOf(n *Node, id runtime.RunID) *course {
	if in.courses[n.host] == nil {
		in.courses[n.host] = map[runtime.RunID]*course{}
	}
	if in.courses[n.host][id] == nil {
		in.courses[n.host][id] = &course{map[string]string{}, map[string]bool{}, map[string]bool{}}
	}
	return in.courses[n.host][id]
}

// audit judges the order in which the containers of pods have begun on a host: by
// what they have done, and by what they have answered when they were asked.
func (in *inits) audit(n *Node, pods []runtime.Status) {
	here := map[runtime.RunID]bool{}
	for i := range pods {
		p := &pods[i]
		here[p.ID] = true
		in.w.bad = append(in.w.bad, check.Sequence(n.name, p)...)
		in.auditCourse(n, p, in.courseOf(n, p.ID))
	}
	maps.DeleteFunc(in.courses[n.host], func(id runtime.RunID, _ *course) bool { return !here[id] })
}

func (in *inits) auditCourse(n *Node, p *runtime.Status, seen *course) {
	w := in.w
	main := &p.Containers[len(p.Containers)-1]
	for i := range p.Containers {
		c := &p.Containers[i]
		if main.ID != "" && seen.asked[c.Name] && !seen.answered[c.Name] {
			w.violate("anytime: pod %s on %s has begun before its sidecar %s has started", p.Name, n.name, c.Name)
		}
		if !strings.HasPrefix(c.Name, check.InitPrefix) {
			continue
		}
		done := c.State == runtime.Exited && c.ExitCode == 0
		if was, before := seen.prepared[c.Name]; before && (!done || was != c.ID) {
			w.violate("anytime: %s of pod %s on %s had ended well and begins again: %+v", c.Name, p.Name, n.name, *c)
		} else if done && !before {
			seen.prepared[c.Name] = c.ID
			w.Counts.InitsRun++
		}
	}
}

// noteStartup remembers which sidecars were asked whether they have started, and have.
func (in *inits) noteStartup(n *Node, p core.Probe, well bool) {
	if seen := in.courseOf(n, p.Run); p.Kind == "Startup" && strings.HasPrefix(p.Container, check.SidecarPrefix) {
		seen.asked[p.Container] = true
		seen.answered[p.Container] = seen.answered[p.Container] || well
	}
}

// brief is how long an init container takes.
const brief = 700 * time.Millisecond
