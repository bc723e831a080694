package problems

import (
	"cmp"
	"fmt"

	"holon/node/api/kinds"
	"holon/node/api/view"
)

// conflicts has one problem for each namespace, because the right to see it goes by namespace.
func conflicts(in *Input) (list []view.Problem) {
	for namespace, count := range in.Conflicts {
		objects, where := fmt.Sprintf("%d objects", count), "outside namespaces"
		verb := "have"
		if count == 1 {
			objects, verb = "An object", "has"
		}
		if namespace != "" {
			where = "in the namespace " + namespace
		}
		list = append(list, view.Problem{
			ID: "conflicts/" + cmp.Or(namespace, "-"), Severity: view.Warning, Reason: "Conflict",
			Object:  view.Ref{Kind: kinds.ConflictKind.Kind, Resource: kinds.ConflictKind.Key(), Namespace: namespace},
			Summary: objects + " " + where + " " + verb + " unsettled conflicts",
			Cause:   "The same fields were changed on two nodes at once, or on both sides of a partition. One value is in effect, and the other is kept.",
			Next:    "Choose which to keep.", Command: "holon conflicts",
		})
	}
	return list
}
