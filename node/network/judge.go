package network

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Judge decides which connections a Policy allows. A proxy needs one because the kernel sees its connections
// come from the node, which may reach all of its pods. A nil Judge allows everything.
type Judge struct {
	policy    *Policy
	services  netip.Prefix
	byName    map[[3]string]int
	byAddress map[netip.Addr]int
}

// NewJudge returns nil if there is nothing to judge.
func NewJudge(p *Policy, place Place) *Judge {
	if p == nil || len(p.Pods) == 0 {
		return nil
	}
	j := &Judge{policy: p, services: place.Local, byName: map[[3]string]int{}, byAddress: map[netip.Addr]int{}}
	for i := range p.Pods {
		pod := &p.Pods[i]
		j.byName[pod.key()] = i
		if pod.Routed {
			j.byAddress[pod.Address] = i
		}
	}
	return j
}

func (p *Party) key() [3]string { return [3]string{p.Node, p.Namespace, p.Pod} }

// Identify says who has an address, as seen from this node.
func (j *Judge) Identify(a netip.Addr) Party {
	if j == nil {
		return Party{Address: a}
	}
	if i, ok := j.byAddress[a]; ok {
		return j.policy.Pods[i].Party
	}
	// A program of the host that connects to a Service gets the Service's address as its own.
	if a.IsLoopback() || j.services.Contains(a) || slices.Contains(j.policy.Addresses, a) {
		return Party{Node: j.policy.Node, Address: j.host()}
	}
	return Party{Address: a}
}

// Ingress is IngressController with the address of this node.
func (j *Judge) Ingress() Party {
	from := IngressController
	from.Address = j.host()
	return from
}

func (j *Judge) host() netip.Addr {
	if j == nil || len(j.policy.Addresses) == 0 {
		return netip.Addr{}
	}
	return j.policy.Addresses[0]
}

// Check names the policies that forbid a connection from t.From to t; nil: it is allowed.
func (j *Judge) Check(t *Target) error {
	if j == nil {
		return nil
	}
	to := Party{Node: t.Far, Namespace: t.Namespace, Pod: t.Pod}
	if t.Far == "" {
		to = j.Identify(t.Addr()) // not by name: users may write any address into Endpoints
	}
	if !t.Addr().IsLoopback() {
		to.Address = t.Addr()
	}
	protocol := "TCP"
	if t.UDP {
		protocol = "UDP"
	}
	return j.Between(t.From, to, protocol, t.Port())
}

// Between is Check for any two parties. The client's egress and the server's ingress both have to allow a connection,
// except that a pod always reaches itself, and a node its own pods.
func (j *Judge) Between(from, to Party, protocol string, port uint16) error {
	if j == nil {
		return nil
	}
	client, server := j.index(from), j.index(to)
	if client == server || from.Pod == "" && from.Node != "" && from.Node == to.Node {
		return nil
	}
	if client >= 0 {
		if egress := &j.policy.Pods[client].Egress; !j.policy.Allows(egress, server, to.Address, protocol, port) {
			return denied("egress from", from, egress)
		}
	}
	if server >= 0 {
		if ingress := &j.policy.Pods[server].Ingress; !j.policy.Allows(ingress, client, from.Address, protocol, port) {
			return denied("ingress to", to, ingress)
		}
	}
	return nil
}

// index is -1 for what is no known pod.
func (j *Judge) index(p Party) int {
	if i, ok := j.byAddress[p.Address]; ok && j.policy.Pods[i].Party == p {
		return i // a pod that ends may share its name with its successor
	}
	if i, ok := j.byName[p.key()]; ok {
		return i
	}
	return -1
}

func denied(direction string, pod Party, i *Isolation) error {
	return fmt.Errorf("%s %s/%s is %w %s", direction, pod.Namespace, pod.Pod, ErrDenied, strings.Join(i.By, ", "))
}

// Filter keeps the targets that a client may connect to, in place, and notes the client in them. It fails if
// policies leave none.
func (j *Judge) Filter(from Party, targets []Target) ([]Target, error) {
	var err error
	allowed := targets[:0]
	for _, t := range targets {
		t.From = from
		if err = j.Check(&t); err == nil {
			allowed = append(allowed, t)
		}
	}
	if len(allowed) == 0 {
		return nil, err
	}
	return allowed, nil
}
