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

func (pb *prober) resume(carried []network.Service, stored func(state.Key) *state.Service) {
	pb.resumed.ready = map[state.Key]bool{}
	for i := range carried {
		s := &carried[i]
		spec := stored(state.MakeKey(state.Services, s.Namespace, s.Name))
		for _, e := range s.Endpoints {
			if spec == nil || !spec.Selecting() || e.Node != pb.env.Node || !e.Ready {
				continue
			}
			if pb.resumed.pods = true; !spec.Spec.PublishNotReadyAddresses { // which calls every pod ready
				pb.resumed.ready[state.MakeKey(state.Pods, s.Namespace, e.Pod)] = true
			}
		}
	}
}

func (pb *prober) settlesAt() step.Instant {
	if pb.env.Host.RuntimeError != "" || len(pb.table.runs) == 0 {
		return 0
	}
	if pb.table.lastSeen == 0 || pb.env.Host.Runtime.Name == "" {
		if pb.resumed.pods {
			return pb.env.Booted + blindMax
		}
		return pb.env.Booted + adoptedMax
	}
	if pb.resumed.listed == 0 {
		pb.resumed.listed = pb.env.Now
	}
	for _, r := range pb.table.runs {
		if r.memory.Unasked() {
			return pb.resumed.listed + adoptedMax
		}
	}
	return 0
}

// Resume takes what the data path knew when this daemon started. stored finds a Service by its key.
func (rn *Runner) Resume(carried []network.Service, stored func(state.Key) *state.Service) {
	rn.prober.resume(carried, stored)
}

// SettlesAt is until when this node keeps its first status back, so that pods that it has not looked at yet do not seem
// unready; 0: it knows enough.
func (rn *Runner) SettlesAt() step.Instant { return rn.prober.settlesAt() }
