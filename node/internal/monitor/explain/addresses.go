package explain

import (
	"fmt"
	"slices"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/monitor/problems"
)

// addressesNamedMax bounds the floating addresses that `holon status` has a line for.
const addressesNamedMax = 4

func floatingAddresses(now *cache.State) (all []state.FloatingAddress) {
	for _, o := range now.List(state.AddressPools, "") {
		var pool state.AddressPool
		if kinds.IntoGo(o.Value(), &pool) == nil {
			all = append(all, pool.Status.Addresses...)
		}
	}
	return all
}

// addressLines says who holds the floating addresses, beginning with those that nobody does.
func addressLines(now *cache.State) []string { return linesOf(floatingAddresses(now)) }

// heldLines leaves out those that are problems.
func heldLines(now *cache.State) []string {
	return linesOf(slices.DeleteFunc(floatingAddresses(now), func(a state.FloatingAddress) bool { return problems.Unheld(&a) }))
}

func linesOf(all []state.FloatingAddress) (say []string) {
	slices.SortStableFunc(all, func(a, b state.FloatingAddress) int { return min(len(a.Node), 1) - min(len(b.Node), 1) })
	for _, a := range all[:min(len(all), addressesNamedMax)] {
		say = append(say, fmt.Sprintf("Floating address %s: %s.", a.Address, a.Message))
	}
	if more := len(all) - addressesNamedMax; more > 0 {
		say = append(say, fmt.Sprintf("More floating addresses (%d): holon address ls", more))
	}
	return say
}

// whoHolds says the same of the addresses of one Service.
func whoHolds(now *cache.State, service cache.Key) (say []string) {
	for _, a := range floatingAddresses(now) {
		if slices.Contains(a.Services, service.Namespace+"/"+service.Name) {
			say = append(say, fmt.Sprintf("it answers at the floating address %s: %s", a.Address, a.Message))
		}
	}
	return say
}
