package problems

import (
	"slices"
	"strings"
)

// A problem can leave the list although its cause lasts: the node that knew of it is gone, or a new pod has begun its time of grace.
// Whoever tells people that a problem has ended has to know about that.

// Undecided reports whether the last Find has left out a problem only because it is too early to tell, as for a workload
// whose pods are on their way.
func (f *Finder) Undecided(id string) bool { return f.undecided[id] }

// Evident reports whether every node can see by itself that a problem is over, unless it is Undecided. Any other may rest on what
// one node says, or on how long this one has seen it. So the problems of a new source are not evident until they are named here.
func Evident(id string) bool {
	switch parts := strings.Split(id, "/"); parts[0] {
	case "cluster", "conflicts", "receiver", "issuedcredentials", "cronjobs":
		return true
	case "node":
		return len(parts) == 3 && slices.Contains([]string{"down", "shut-out", "version"}, parts[2])
	case "deployments", "statefulsets", "replicasets", "replicationcontrollers", "jobs", "pods", "ingresses": // the pod of a DaemonSet goes with its node
		return len(parts) == 3
	}
	return false
}
