package trunk

import (
	"errors"
	"net/netip"
	"slices"

	"holon/node/network"
)

var errNoEndpoint = errors.New("no Service leads there")

// AskFor asks the node of a far target for it.
func AskFor(to network.Target) Ask {
	return Ask{
		Node: to.Far, Namespace: to.Namespace, Pod: to.Pod, Port: int32(to.Port()), UDP: to.UDP,
		From: to.From, KeepSource: to.As.IsValid() && to.As == to.From.Address,
	}
}

// Admit says where the node own is to connect for an Ask: to one of its pods, if a Service leads to that port and
// no NetworkPolicy forbids it. It is pure.
func Admit(ask Ask, own string, known network.Services, judge *network.Judge) (network.Target, error) {
	for key, s := range known {
		if key[0] != ask.Namespace {
			continue
		}
		for i := range s.Endpoints {
			e := &s.Endpoints[i]
			if e.Node != own || e.Pod != ask.Pod || ask.Port == 0 || !s.AnyPort() && !slices.Contains(e.Ports, ask.Port) {
				continue
			}
			at := netip.AddrPortFrom(e.Address, uint16(ask.Port))
			to := network.Target{AddrPort: at, Namespace: ask.Namespace, Pod: ask.Pod, UDP: ask.UDP, From: ask.From}
			if ask.KeepSource {
				to.As = ask.From.Address
			}
			return to, errors.Join(judge.Check(&to), checkSource(to, judge))
		}
	}
	return network.Target{}, errNoEndpoint
}

// checkSource also judges a connection by the pod that has the address which the server will see. Otherwise the name of a pod
// that is allowed would let a connection in with the address of one that is not.
func checkSource(to network.Target, judge *network.Judge) error {
	if to.From = judge.Identify(to.As); to.From.Pod == "" {
		return nil
	}
	return judge.Check(&to)
}
