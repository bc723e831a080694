package problems

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// Unheld reports whether nobody holds a floating address or is about to.
func Unheld(a *state.FloatingAddress) bool {
	return a.Node == "" && !strings.HasSuffix(a.Message, " is about to take it")
}

func addresses(in *Input) (list []view.Problem) {
	pools := in.finder.pools.of(in.Cache, state.AddressPools, func(o cache.Object) []state.FloatingAddress {
		var pool state.AddressPool
		_ = kinds.IntoGo(o.Value(), &pool) // one that cannot be read has no addresses
		return pool.Status.Addresses
	})
	for _, pool := range pools {
		for _, a := range pool.summary {
			if !Unheld(&a) {
				continue
			}
			p := view.Problem{
				ID: "address/" + a.Address, Severity: view.Warning, Reason: "AddressUnheld", Object: view.RefOf(pool.Key),
				Summary: "No node holds the floating address " + a.Address, Cause: sentence(a.Message), Command: "holon address ls",
			}
			if len(a.Services) > 0 {
				p.Severity = view.Critical
			}
			list = append(list, p)
		}
	}
	return list
}

// balancers lists the Services that wait for an address outside the cluster.
func balancers(in *Input) (list []view.Problem) {
	services := in.finder.services.of(in.Cache, state.Services, func(o cache.Object) []string {
		var s corev1.Service
		status, _ := o.Value()["status"].(map[string]any)
		if status["conditions"] == nil || kinds.IntoGo(map[string]any{"status": status}, &s) != nil {
			return nil
		}
		return kinds.Pending(&s)
	})
	for _, s := range services {
		if len(s.summary) > 0 {
			list = append(list, view.Problem{
				ID: idOf(s.Key) + "/address", Severity: view.Warning, Reason: "LoadBalancerPending", Object: view.RefOf(s.Key),
				Summary: "Service " + s.Namespace + "/" + s.Name + " lacks an external address", Cause: sentence(quote(strings.Join(s.summary, "; "))),
				Command: command(s.Namespace, "why", "service/"+s.Name),
			})
		}
	}
	return list
}
