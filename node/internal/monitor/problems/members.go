package problems

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/api/view"
)

// members finds those that are in reach and ready, but do not fit in.
func members(in *Input) []view.Problem {
	return slices.Concat(tooOld(in), lackedData(in), doubles(in), otherRanges(in), unprotected(in))
}

func tooOld(in *Input) (list []view.Problem) {
	waiting := map[string][]string{}
	for _, a := range in.View.Awaiting {
		for _, node := range a.Nodes {
			waiting[node] = append(waiting[node], string(a.Key))
		}
	}
	for node, objects := range waiting {
		p := ofNode(node, "version", view.Warning, "MemberTooOld", "")
		p.Summary = "The version of holon on " + node + " is too old"
		p.Cause = "Until it is updated, the latest changes to " + some(objects) + " wait, and the previous version runs."
		p.Next, p.Command = "Update holon there. If it is gone for good, run 'holon node forget "+node+"'.", "holon get nodes"
		p.CausedBy = in.broken[node]
		list = append(list, p)
	}
	return list
}

func lackedDataID(node string) string { return "node/" + node + "/data" }

func lackedData(in *Input) (list []view.Problem) {
	lacked := map[string][]string{}
	for _, l := range Lacked(in.View) {
		_, namespace, name := l.Claim.Split()
		lacked[l.Node] = append(lacked[l.Node], namespace+"/"+name)
	}
	for node, claims := range lacked {
		p := ofNode(node, "data", view.Critical, "DataMissing", "does not have the data of "+some(claims))
		p.Cause = "The data is on a disk that is not mounted, or on a machine that had the name before. The pods that need it are waiting."
		p.Next = "Mount the disk, or let that machine join again under another name, or give up the data with 'holon volume abandon NAMESPACE/CLAIM'."
		p.Command = "holon volume ls"
		list = append(list, p)
	}
	return list
}

func doubles(in *Input) (list []view.Problem) {
	for _, d := range in.View.Doubles {
		p := ofNode(d.Name, "name", view.Warning, "NameTaken", "")
		p.Summary = "Two machines are named " + d.Name
		p.Cause = fmt.Sprintf("Peer %s, which joined last, keeps the name. Peer %s stops its pods and shuts down.", d.Bearer, d.Peer)
		p.Next = "Let the older machine join again under another name."
		list = append(list, p)
	}
	return list
}

func otherRanges(in *Input) []view.Problem {
	nodes := map[string][]string{}
	for i := range in.View.Members {
		if m := &in.View.Members[i]; m.InReach() && m.Status != nil {
			within := m.Status.ServiceRange().String()
			nodes[within] = append(nodes[within], m.Name)
		}
	}
	if len(nodes) < 2 {
		return nil
	}
	var each []string
	for _, within := range slices.Sorted(maps.Keys(nodes)) {
		each = append(each, within+" on "+some(nodes[within]))
	}
	return []view.Problem{{
		ID: "cluster/service-range", Severity: view.Warning, Reason: "ServiceRangesDiffer", Summary: "Nodes report different ranges of Services",
		Cause: "Each answers only in its own: " + strings.Join(each, "; ") + ".", Next: "Use the same 'holon up --service-range' on all nodes.",
	}}
}

func unprotected(in *Input) (list []view.Problem) {
	for i := range in.View.Members {
		if m := &in.View.Members[i]; m.Status != nil && m.InReach() && !m.Status.Enforcement.Able && len(in.Selected[m.Name]) > 0 {
			list = append(list, cannotEnforce(m.Status, in.Selected[m.Name]))
		}
	}
	return list
}

func cannotEnforce(node *state.NodeStatus, pods []string) view.Problem {
	p := ofNode(node.Node, "unprotected", view.Warning, "PodsUnprotected", "cannot enforce NetworkPolicies")
	p.Cause = sentence(node.Enforcement.WhyNot()) + " Running there unprotected until deleted: " + some(pods) + "."
	p.Next, p.Command = "Delete those pods, so that they start on a node that can.", "holon get pods -A -o wide"
	return p
}
