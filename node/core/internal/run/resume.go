package run

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// How long a daemon that has just started may say nothing about its node.
const (
	// adoptedMax is for the first answers of probes, from when the runtime has listed the pods.
	adoptedMax = 5 * time.Second
	// blindMax is for that list, if pods are known to have outlived the former daemon. Otherwise, as after a reboot, peers
	// should soon hear that the pods are gone, and adoptedMax applies.
	blindMax = 30 * time.Second
)

// resumed is what a daemon learns about its pods from the data path, which outlived the daemon before it. That works
// whatever version the former daemon was, and is forgotten when the machine reboots, as it should be.
type resumed struct {
	pods   bool               // Services led to pods of this node
	ready  map[state.Key]bool // those that were ready
	listed step.Instant       // when the runtime first listed the pods; 0: it has not
}

// Resume takes what the data path knew when this daemon started. stored finds a Service by its key.
func (rn *Runner) Resume(carried []network.Service, stored func(state.Key) *state.Service) {
	rn.resumed.ready = map[state.Key]bool{}
	for i := range carried {
		s := &carried[i]
		spec := stored(state.MakeKey(state.Services, s.Namespace, s.Name))
		for _, e := range s.Endpoints {
			if spec == nil || !spec.Selecting() || e.Node != rn.env.Node || !e.Ready {
				continue
			}
			if rn.resumed.pods = true; !spec.Spec.PublishNotReadyAddresses { // which calls every pod ready
				rn.resumed.ready[state.MakeKey(state.Pods, s.Namespace, e.Pod)] = true
			}
		}
	}
}

// SettlesAt is until when this node keeps its first status back, so that pods that it has not looked at yet do not seem
// unready; 0: it knows enough.
func (rn *Runner) SettlesAt() step.Instant {
	if rn.env.Host.RuntimeError != "" || len(rn.runs) == 0 {
		return 0
	}
	if rn.lastSeen == 0 || rn.env.Host.Runtime.Name == "" {
		if rn.resumed.pods {
			return rn.env.Booted + blindMax
		}
		return rn.env.Booted + adoptedMax
	}
	if rn.resumed.listed == 0 {
		rn.resumed.listed = rn.env.Now
	}
	for _, r := range rn.runs {
		if r.memory.Unasked() {
			return rn.resumed.listed + adoptedMax
		}
	}
	return 0
}
