package problems

import "holon/node/api/view"

// rotation finds the members that the keys from before `node evict --rotate` still open.
func rotation(in *Input) (list []view.Problem) {
	for _, m := range in.View.Members {
		switch {
		case m.ShutOut:
			list = append(list, view.Problem{
				ID: "node/" + m.Name + "/shut-out", Severity: view.Warning, Reason: "NodeShutOut", Object: NodeRef(m.Name),
				Summary: "Node " + m.Name + " is shut out", Cause: "It did not answer when the cluster's keys were rotated, so it still has the old ones.",
				Next: "Run 'holon node rejoin' on that machine. If it is not yours, evict it.",
			})
		case m.OldKeys:
			list = append(list, view.Problem{
				ID: "node/" + m.Name + "/old-keys", Severity: view.Critical, Reason: "RotationUnfinished", Object: NodeRef(m.Name),
				Summary: "Node " + m.Name + " may still accept the old keys", Cause: "A rotation of the cluster's keys has not got to it.",
				Next: "If 'holon node evict --rotate' is not running any more, run it again.",
			})
		}
	}
	return list
}
