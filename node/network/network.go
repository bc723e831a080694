// Package network is the contract between a node, which knows what is behind each Service, and
// what carries connections there: a data path. It holds data types and one verb, and imports
// nothing that could reach a network.
package network

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Network is a data path. It goes on with what it was told last when nobody tells it more.
type Network interface {
	// Apply makes it carry what the update says. Problems are what could not be done, in words for
	// an operator; the rest has been done. An error means that nothing is known to have been.
	Apply(ctx context.Context, u Update) (problems []Problem, err error)
}

// Update changes what a data path knows.
type Update struct {
	Place    Place
	Whole    bool // Services that are not in it are gone
	Services []Service
	HTTP     *HTTP    `json:",omitempty"` // nil: as it was told last
	Overlay  *Overlay `json:",omitempty"` // likewise
	Policy   *Policy  `json:",omitempty"` // likewise
	Floats   *Floats  `json:",omitempty"` // likewise
}

// HTTP is what is answered at the web's own ports of a node.
type HTTP struct {
	Ingresses []Ingress
	// At are the floating addresses whose web ports no Service has, the best first. mDNS answers with the first of each subnet.
	At []netip.Addr `json:",omitempty"`
}

// Services are those that are known, by namespace and name. What is behind a pointer never changes.
type Services map[[2]string]*Service

// Learn takes an update over.
func (known *Services) Learn(u *Update) {
	if *known == nil || u.Whole {
		*known = Services{}
	}
	for _, s := range u.Services {
		if key := [2]string{s.Namespace, s.Name}; s.Gone {
			delete(*known, key)
		} else {
			(*known)[key] = &s
		}
	}
}

// SameDoors reports whether an update leaves all addresses and ports as they are. Most only change pods, and need no look at
// the other Services.
func (known Services) SameDoors(u *Update) bool {
	return !u.Whole && !slices.ContainsFunc(u.Services, func(s Service) bool {
		was := known[[2]string{s.Namespace, s.Name}]
		return s.Gone || was == nil || was.Address != s.Address || was.Lasting != s.Lasting || !slices.Equal(was.Ports, s.Ports) ||
			!slices.Equal(was.Floating, s.Floating) || !slices.Equal(was.Sources, s.Sources)
	})
}

// List is all of them, in no order.
func (known Services) List() []Service {
	list := make([]Service, 0, len(known))
	for _, s := range known {
		list = append(list, *s)
	}
	return list
}

// Problem is something that a data path cannot do for a Service, or for any if Name is empty.
type Problem struct {
	Namespace, Name string
	Ingress         bool   `json:",omitempty"` // it is about one, and not about a Service
	Overlay         bool   `json:",omitempty"` // it is about the pod network
	Unheard         string `json:",omitempty"` // the peer to which there is no tunnel
	Policy          bool   `json:",omitempty"` // the kernel does not enforce Update.Policy
	Firewall        bool   `json:",omitempty"` // the host's firewall blocks something
	Withheld        bool   `json:",omitempty"` // the host uses a port of the Service, which gets nothing at this node's own addresses
	Sources         bool   `json:",omitempty"` // pods see the node's address where they should see the client's
	Floating        bool   `json:",omitempty"` // it is about holding floating addresses
	Text            string
}

// Place is where a node's data path listens.
type Place struct {
	// Range is where the cluster's Services have their addresses. Local is as large, and where this
	// node listens for them: the same, but where several nodes share one host.
	Range, Local netip.Prefix
	// NodePorts are the addresses on which node ports listen; none: all that the host has.
	NodePorts []netip.Addr
	// ProxyOnly turns the fast path through nftables off.
	ProxyOnly bool `json:",omitempty"`
	// Pods is where pods have their addresses; zero: this node takes no part in the pod network.
	Pods netip.Prefix `json:",omitzero"`
	// Web is how the node answers for Ingresses.
	Web Web `json:",omitzero"`
	// PodSources has the proxy keep the address of a client that calls a Service's own address, as the fast path does.
	PodSources bool `json:",omitempty"`
}

// Outside are the addresses at which others reach the node's own ports.
func (p *Place) Outside() []netip.Addr {
	if len(p.NodePorts) == 0 {
		return []netip.Addr{netip.IPv6Unspecified()} // of both families
	}
	return p.NodePorts
}

// Equal reports whether two places are the same.
func (p Place) Equal(o Place) bool {
	return p.Range == o.Range && p.Local == o.Local && p.Pods == o.Pods && slices.Equal(p.NodePorts, o.NodePorts) && p.ProxyOnly == o.ProxyOnly &&
		p.Web.Equal(o.Web) && p.PodSources == o.PodSources
}

// The addresses of the API and the DNS server in a range, as in clusters made by kubeadm.
const (
	api        = 1
	nameServer = 10
)

// Taken reports whether a Service may not have an address of a range.
func Taken(within netip.Prefix, a netip.Addr) bool {
	return a == at(within, api) || a == at(within, nameServer)
}

// API is where pods of every node find the API; zero: nowhere.
func (p Place) API() netip.Addr {
	if !p.Range.IsValid() {
		return netip.Addr{}
	}
	return at(p.Range, api)
}

// DNS is where a node's pods ask for names.
func (p Place) DNS() netip.Addr { return at(p.Local, nameServer) }

// Door is the only address of the range that is the host's own. Connections to Services are redirected to private ports there,
// and programs of the host call Services from it.
func (p Place) Door() netip.Addr { return at(p.Local, 0) }

// An Entry is where clients come in: an address and port of a Service, or a node port.
type Entry struct {
	netip.AddrPort
	UDP bool
}

// Here is where this node listens for an address of the range; zero: it is none of them.
func (p Place) Here(a netip.Addr) netip.Addr {
	if !p.Range.IsValid() || !a.Is4() || !p.Range.Contains(a) {
		return netip.Addr{}
	}
	return at(p.Local, number(a)-number(p.Range.Masked().Addr()))
}

func at(within netip.Prefix, host uint32) netip.Addr {
	var address [4]byte
	binary.BigEndian.PutUint32(address[:], number(within.Masked().Addr())+host)
	return netip.AddrFrom4(address)
}

func number(a netip.Addr) uint32 {
	b := a.As4()
	return binary.BigEndian.Uint32(b[:])
}

// Service is one name for some pods.
type Service struct {
	Namespace, Name string
	Gone            bool       `json:",omitempty"`
	Address         netip.Addr `json:",omitzero"`  // in Place.Range; zero: it has none, and its name leads to its pods
	External        string     `json:",omitempty"` // a name elsewhere that this one stands for
	Ports           []Port     `json:",omitempty"`
	Endpoints       []Endpoint `json:",omitempty"`

	// Floating are the addresses of pools at which it answers, at the numbers of its Ports.
	Floating []netip.Addr `json:",omitempty"`
	// Sources are the only clients that are served at those addresses, and at ports with OnNodes; none: all are.
	Sources []netip.Prefix `json:",omitempty"`

	// Project is the Compose project that it is a service of, Aliases are more names by which that project's pods find it.
	Project string   `json:",omitempty"`
	Aliases []string `json:",omitempty"`
	// Member is that service's name, and Networks are those that it is on, by Docker's names.
	Member   string   `json:",omitempty"`
	Networks []string `json:",omitempty"`
	// Lasting is the address in Place.Range that leads to its pods on every port; zero: it has none.
	Lasting netip.Addr `json:",omitzero"`

	// Affinity is for how long after its last connection a client's address still leads to the same pod; 0: it does not.
	Affinity time.Duration `json:",omitempty"`
	// InternalLocal has the Service's address lead to pods of the same node only, ExternalLocal its node ports.
	InternalLocal bool `json:",omitempty"`
	ExternalLocal bool `json:",omitempty"`
	Prefer        Near `json:",omitempty"` // how near pods have to be to come before others; Elsewhere: all are alike
}

// Port is one that a Service listens on.
type Port struct {
	Name     string `json:",omitempty"`
	Protocol string // "TCP" or "UDP"
	Port     int32
	NodePort int32 `json:",omitempty"` // of every node; 0: none
	OnNodes  bool  `json:",omitempty"` // every node answers at Port on its own addresses, unless its host uses that port
}

// Endpoint is a pod behind a Service.
type Endpoint struct {
	Pod, Node string
	// Host is the name that it has below that of the Service; empty: it has none.
	Host    string `json:",omitempty"`
	Address netip.Addr
	// Far: it is on another host, whose node connects others with it. Routed: packets get there, too, by the pod network.
	Far    bool `json:",omitempty"`
	Routed bool `json:",omitempty"`
	Near   Near `json:",omitempty"`
	Ready  bool
	Ending bool `json:",omitempty"` // it takes no new connections if others are there
	// Suspect: its node has stopped answering, and is not given up yet. The proxy tries it after the other ready ones.
	Suspect bool    `json:",omitempty"`
	Ports   []int32 // in the order of the Service's; 0: it has none of that name
}

// Equal reports whether two states of a Service are the same to a data path.
func (s *Service) Equal(o *Service) bool {
	return s.Namespace == o.Namespace && s.Name == o.Name && s.Gone == o.Gone && s.Address == o.Address && s.External == o.External &&
		s.Affinity == o.Affinity && s.InternalLocal == o.InternalLocal && s.ExternalLocal == o.ExternalLocal && s.Prefer == o.Prefer &&
		s.Member == o.Member && slices.Equal(s.Networks, o.Networks) && s.Lasting == o.Lasting &&
		s.Project == o.Project && slices.Equal(s.Aliases, o.Aliases) && slices.Equal(s.Floating, o.Floating) && slices.Equal(s.Sources, o.Sources) &&
		slices.Equal(s.Ports, o.Ports) && slices.EqualFunc(s.Endpoints, o.Endpoints, func(a, b Endpoint) bool {
		return a.Pod == b.Pod && a.Node == b.Node && a.Host == b.Host && a.Address == b.Address && a.Far == b.Far && a.Routed == b.Routed &&
			a.Near == b.Near && a.Ready == b.Ready && a.Ending == b.Ending && a.Suspect == b.Suspect && slices.Equal(a.Ports, b.Ports)
	})
}
