package api

import (
	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

// imagesForDeployers offers two of a backend's routes for images again, to those who may only create Deployments in one namespace.
func imagesForDeployers(rows []route.Row) (again []route.Row) {
	paths := map[string]string{holonv1.FindImagePath: holonv1.FindImageForPath, holonv1.PullImagePath: holonv1.PullImageForPath}
	for _, row := range rows {
		if path := paths[row.Path]; path != "" {
			again = append(again, route.ForDeployers(path, row))
		}
	}
	return again
}

// surroundings copies field by field, so that what is added to the status stays with those who may read all of it.
func (h viewHandlers) surroundings(c *route.Call, _ route.None) (holonv1.Surroundings, error) {
	all, err := h.backend.Status(c.Context())
	s := holonv1.Surroundings{
		Status: holonv1.ClusterStatus{Node: all.Node, Runtime: all.Runtime, PodRange: all.PodRange}, Addresses: map[string]string{},
	}
	if err != nil {
		return s, err
	}
	for _, m := range all.Members {
		s.Status.Members = append(s.Status.Members, holonv1.MemberInfo{
			Name: m.Name, State: m.State, Runtime: m.Runtime, Level: m.Level, NoPolicies: m.NoPolicies,
		})
	}
	for _, o := range c.Server.Cache.Now().List(state.Nodes, "") {
		var node corev1.Node
		if err := kinds.IntoGo(o.Value(), &node); err != nil {
			return s, err
		}
		s.Addresses[o.Name] = ""
		for _, address := range node.Status.Addresses {
			if address.Type == corev1.NodeInternalIP {
				s.Addresses[o.Name] = address.Address
			}
		}
	}
	return s, nil
}
