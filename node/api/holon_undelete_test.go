package api

import (
	"context"
	"testing"

	"holon/node/api/holonv1"
)

func (m *memory) UndeleteVolume(context.Context, holonv1.VolumeUndeletion) (holonv1.VolumeUndeleted, error) {
	return holonv1.VolumeUndeleted{Volume: "pvc-new"}, nil
}

// A namespace may have had another owner, so all rights in it are not enough.
func TestUndeletingTakesRightsInTheClusterAndOnTheClaim(t *testing.T) {
	f := serve(t)
	undelete := func(user string) answer {
		return f.doWith(f.as(user), "POST", holonPath+"volumes/undelete", `{"namespace":"default","claim":"data","node":"n1","volume":"pvc-1"}`)
	}
	f.bind("default", "tenant", "cluster-admin", "tenant")
	undelete("tenant").want(t, 403, "at the cluster scope")

	f.do("POST", rbacPath+"clusterroles", `{"metadata":{"name":"volumes"},"rules":[{"apiGroups":["holon.dev"],"resources":["volumes"],"verbs":["create"]}]}`).want(t, 201)
	f.do("POST", rbacPath+"clusterrolebindings", `{"metadata":{"name":"ann"},"roleRef":{"kind":"ClusterRole","name":"volumes"},
		"subjects":[{"kind":"User","name":"ann"}]}`).want(t, 201)
	undelete("ann").want(t, 403, "persistentvolumeclaims")
	f.bind("default", "ann", "edit", "ann")
	undelete("ann").want(t, 200, "pvc-new")
}
