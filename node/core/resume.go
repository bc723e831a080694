package core

import (
	"time"

	"holon/crdt/state"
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
	listed Instant            // when the runtime first listed the pods; 0: it has not
}

func resume(node string, carried []network.Service, stored *services) resumed {
	r := resumed{ready: map[state.Key]bool{}}
	for i := range carried {
		s := &carried[i]
		spec := stored.of(state.MakeKey(state.Services, s.Namespace, s.Name))
		for _, e := range s.Endpoints {
			if spec == nil || !spec.Selecting() || e.Node != node || !e.Ready {
				continue
			}
			if r.pods = true; !spec.Spec.PublishNotReadyAddresses { // which calls every pod ready
				r.ready[state.MakeKey(state.Pods, s.Namespace, e.Pod)] = true
			}
		}
	}
	return r
}

// settlesAt is until when this node keeps its first status back, so that pods that it has not looked at yet do not seem
// unready; 0: it knows enough.
func (c *Core) settlesAt() Instant {
	n := &c.runner
	if c.host.RuntimeError != "" || len(n.runs) == 0 {
		return 0
	}
	if n.lastSeen == 0 || c.host.Runtime.Name == "" {
		if c.resumed.pods {
			return c.booted + blindMax
		}
		return c.booted + adoptedMax
	}
	if c.resumed.listed == 0 {
		c.resumed.listed = c.now
	}
	for _, r := range n.runs {
		if r.memory.Unasked() {
			return c.resumed.listed + adoptedMax
		}
	}
	return 0
}
