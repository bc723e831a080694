package problems

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
)

const (
	// rebootPatience is how long a machine may stay away that said that it shuts down.
	rebootPatience = 10 * time.Minute
	majorityID     = "cluster/majority"
)

// NodeRef names a node.
func NodeRef(name string) view.Ref { return view.Ref{Kind: "Node", Resource: state.Nodes, Name: name} }

// ofNode begins a problem of a node. Those with one topic are one problem that gets better or worse.
func ofNode(node, topic string, severity view.Severity, reason, summary string) view.Problem {
	return view.Problem{
		ID: "node/" + node + "/" + topic, Severity: severity, Reason: reason, Object: NodeRef(node), Summary: "Node " + node + " " + summary,
		Command: "holon describe node " + node,
	}
}

func nodes(in *Input) (list []view.Problem) {
	if in.DiskError != "" {
		p, _ := in.ofCondition(in.Node, state.Condition{Type: string(corev1.NodeReady), Reason: state.DiskFailure, Message: in.DiskError})
		list = append(list, p)
	}
	var lost []string
	for i := range in.View.Members {
		switch m := &in.View.Members[i]; {
		case m.State == "unreachable":
			if p, is := in.absence(m); is {
				list, lost = append(list, p), append(lost, m.Name)
			}
		case m.InReach() && m.Status != nil:
			for _, c := range m.Status.Conditions {
				if p, is := in.ofCondition(m.Name, c); is {
					if why := troubleText(m.Status, diskShort); why != "" && c.Type == string(corev1.NodeDiskPressure) {
						p.Cause = "No new pods are placed there. " + sentence(why)
					}
					list = append(list, p)
				}
			}
		}
	}
	if v := in.View; !v.Majority && len(lost) > 0 {
		p := view.Problem{
			ID: majorityID, Severity: view.Critical, Reason: "NoMajority",
			Summary: fmt.Sprintf("No majority: %s reaches only %d of %d members", in.Node, v.CountedThere, v.Counted),
			Cause:   "The others are off, or the network is split. Writes are accepted and stand-ins run, but no pod moves for good until they are back.",
			Next:    "Check their power and network. If one is gone for good, run 'holon node forget NODE --force'.", Command: "holon get nodes -o wide",
		}
		for i := range list {
			if effect := &list[i]; effect.Reason == "NodeUnreachable" {
				if effect.CausedBy = majorityID; effect.Since.After(p.Since) {
					p.Since = effect.Since
				}
			}
		}
		list = append(list, p)
	}
	return list
}

// absence is the problem of a member that is out of reach, unless that was planned. One that only restarts its daemon counts as
// suspect meanwhile.
func (in *Input) absence(m *core.MemberView) (p view.Problem, is bool) {
	p = ofNode(m.Name, "down", view.Warning, "NodeUnreachable", "is unreachable")
	p.Since, p.Cause = in.StateSince(m.Name), "It does not answer: it is off, holon does not run there, or the network is split."
	p.Next = "Check its power and network, and 'systemctl status holon' there. If it is gone for good, run 'holon node forget " + m.Name + "'."
	switch {
	case m.Status != nil && slices.ContainsFunc(m.Status.Conditions, func(c state.Condition) bool { return c.Reason == core.NodeShutdown }):
		if !in.Reached(p.Since.Add(rebootPatience)) {
			in.broken[m.Name] = ""
			return p, false
		}
		p.Cause = "Its machine was shut down, and has not come back."
	case m.Status != nil && m.Status.Draining, in.drained(m.Name):
		return p, false
	}
	in.broken[m.Name] = p.ID
	return p, true
}

// drained reports whether a node is cordoned, and nothing but the pods of DaemonSets is left on it.
func (in *Input) drained(node string) bool {
	o := in.Cache.Find(cache.Key{Resource: state.Nodes, Name: node})
	if o == nil {
		return false
	}
	spec, _ := o.Value()["spec"].(map[string]any)
	return spec["unschedulable"] == true && !slices.ContainsFunc(in.pods(), func(p item[pod]) bool {
		return p.summary.node == node && p.summary.state == lost && p.summary.workload.Resource() != state.DaemonSets
	})
}

// ofCondition is the problem of which a condition tells, if any.
func (in *Input) ofCondition(node string, c state.Condition) (p view.Problem, is bool) {
	ready := c.Type == string(corev1.NodeReady)
	switch {
	case c.True == ready:
		return p, false
	case c.Reason == core.NodeShutdown:
		in.broken[node] = ""
		return p, false
	case c.Reason == "Starting" && !in.Reached(timeOf(c.Since).Add(readyPatience)):
		in.broken[node] = ""
		return p, false
	case c.Reason == state.DiskFailure:
		p = ofNode(node, "disk", view.Critical, c.Reason, "cannot store anything, so it accepts no writes")
		p.Next, p.Command = freeSpace(node)+" If it has room, read 'dmesg' there: the disk or its cable may be broken.", "holon volume ls"
	case ready:
		p = ofNode(node, "runtime", view.Warning, "NodeNotReady", "is waiting for its container runtime")
		p.Next = "Read 'journalctl -u holon -u podman' on " + node + "."
	case c.Type == string(corev1.NodeDiskPressure):
		p = ofNode(node, "disk", view.Critical, c.Type, "has a full disk")
		p.Next, p.Command = freeSpace(node), "holon volume ls"
	case c.Type == string(corev1.NodeMemoryPressure):
		p = ofNode(node, "memory", view.Warning, c.Type, "is short of memory")
		p.Next, p.Command = "Find what uses it, and give that a memory limit or another node.", "holon top pods -A"
	case c.Type == string(corev1.NodeNetworkUnavailable):
		p = ofNode(node, "services", view.Critical, c.Type, "has no working network for Services")
		p.Next = "Read 'journalctl -u holon' on " + node + "."
	case c.Type == state.Cloned:
		p = ofNode(node, "cloned", view.Critical, c.Type, "runs on two machines") // its message says what to do
	case c.Type == state.DataMoved:
		p = in.dataMoved(node)
	default: // of a later version
		p = ofNode(node, c.Type, view.Warning, "NodeCondition", "reports "+c.Type)
	}
	if p.Cause, p.Since = sentence(c.Message), timeOf(c.Since); ready {
		in.broken[node] = p.ID
	}
	return p, true
}

func freeSpace(node string) string {
	return "Free some space on " + node + ": 'df -h' there names the disk. Remove or move volumes that it does not need."
}
