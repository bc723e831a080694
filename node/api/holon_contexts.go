package api

import "holon/node/api/access"

// Endpoints are the contexts of a kubeconfig for this cluster: the members whose API address is known, also at what they advertise,
// and the floating address.
func (s *ClusterStatus) Endpoints() (all []access.Endpoint) {
	for _, m := range s.Members {
		if m.Server != "" && m.State != "left" {
			all = append(all, access.Endpoint{Name: m.Name, URL: m.Server})
			if m.Advertised != "" {
				all = append(all, access.Endpoint{Name: access.Advertised(m.Name), URL: m.Advertised})
			}
		}
	}
	if s.FloatingServer != "" {
		all = append(all, access.Endpoint{Name: access.AnyNode, URL: s.FloatingServer})
	}
	return all
}
