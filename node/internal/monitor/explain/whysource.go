package explain

import (
	"fmt"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/network"
)

// sourceFacts are what decides, besides the Service, which address its pods see of a client.
type sourceFacts struct {
	adopted    bool   // defaults.PodSourceAddresses
	neighbours bool   // this host's conntrack sees its bridges
	version    string // of this node
	nodes      map[string]sourceNode
}

type sourceNode struct{ version, address string }

func (x *Explainer) hiddenClients(k cache.Key) []string {
	s := x.cfg.Traffic.Service(k.Namespace, k.Name)
	if s == nil || !x.cfg.Traffic.HasDataPath() {
		return nil
	}
	f := sourceFacts{adopted: x.cfg.Traffic.KeepsPodSources(), neighbours: x.cfg.Traffic.KeepsNeighbours(), nodes: map[string]sourceNode{}}
	for _, o := range x.cfg.Cache.Now().List(state.Nodes, "") {
		status, _ := o.Value()["status"].(map[string]any)
		info, _ := status["nodeInfo"].(map[string]any)
		var n sourceNode
		n.version, _ = info["kubeletVersion"].(string)
		if addresses, _ := status["addresses"].([]any); len(addresses) > 0 {
			first, _ := addresses[0].(map[string]any)
			n.address, _ = first["address"].(string)
		}
		f.nodes[o.Name] = n
	}
	f.version = f.nodes[x.cfg.Node].version
	return f.hidden(s)
}

// hidden names the clients of a Service whose addresses its pods do not see. What a kernel lacks is among the data path's problems.
func (f *sourceFacts) hidden(s *network.Service) (say []string) {
	// pods lists the first few of those that get connections and match.
	pods := func(match func(*network.Endpoint) bool) string {
		const namedMax = 3
		var names []string
		for i := range s.Endpoints {
			if e := &s.Endpoints[i]; e.Pod != "" && e.Ready && match(e) {
				names = append(names, e.Pod)
			}
		}
		if len(names) > namedMax {
			return fmt.Sprintf("%s and %d more", strings.Join(names[:namedMax], ", "), len(names)-namedMax)
		}
		return strings.Join(names, ", ")
	}
	if !s.Address.IsValid() || pods(func(*network.Endpoint) bool { return true }) == "" {
		return nil
	}
	outside := len(s.Floating) > 0 || slices.ContainsFunc(s.Ports, func(p network.Port) bool { return p.NodePort != 0 || p.OnNodes })
	switch {
	case outside && s.ExternalLocal:
		say = append(say, "its pods see the address of an outside client that uses IPv4, and a node's in place of one that uses IPv6")
	case outside:
		say = append(say, "its pods see a node's address in place of an outside client's; set externalTrafficPolicy: Local to keep that")
	}
	if !f.adopted {
		say = append(say, "where the proxy carries a pod's connection, its pods see a node's address; to keep the client's, run "+
			"'holon defaults adopt "+string(defaults.PodSourceAddresses)+"'")
	}
	onHost := func(e *network.Endpoint) bool {
		return e.Address.IsLoopback() || e.Address.String() == f.nodes[e.Node].address
	}
	for _, c := range []struct {
		words string
		match func(*network.Endpoint) bool
	}{
		{"pods of this node appear with a node's address to %s, on the same bridge; run 'modprobe br_netfilter' and leave net.bridge.bridge-nf-call-iptables at 1",
			func(e *network.Endpoint) bool { return !f.neighbours && e.Near == network.SameNode && !onHost(e) }},
		{"pods of this node appear with a node's address to %s, in the network of another host",
			func(e *network.Endpoint) bool {
				return e.Near != network.SameNode && !e.Address.IsLoopback() && onHost(e)
			}},
		{"pods of this node appear with a node's address to %s, which the pod network does not reach",
			func(e *network.Endpoint) bool { return e.Far && !e.Routed }},
		{"clients may appear with a node's address to %s, on a node with another version of holon: those before 0.3.0 do not keep it",
			func(e *network.Endpoint) bool {
				return (f.adopted || s.ExternalLocal) && f.nodes[e.Node].version != f.version
			}},
	} {
		if names := pods(c.match); names != "" {
			say = append(say, fmt.Sprintf(c.words, names))
		}
	}
	return say
}
