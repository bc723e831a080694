package problems

import (
	"holon/crdt/state"
	"holon/node/api/view"
)

// NodeRef names a node.
func NodeRef(name string) view.Ref { return view.Ref{Kind: "Node", Resource: state.Nodes, Name: name} }

func nodes(in *Input) (list []view.Problem) {
	for _, m := range in.View.Members {
		if m.State == "unreachable" {
			list = append(list, view.Problem{
				ID: "node/" + m.Name + "/down", Severity: view.Warning, Reason: "NodeUnreachable", Object: NodeRef(m.Name),
				Summary: "Node " + m.Name + " is out of reach", Next: "Check its power and its network.", Command: "holon describe node " + m.Name,
			})
		}
	}
	return list
}
