package services

import (
	"net/netip"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// apiService is the Service by which programs in pods find the API. It is given and not stored: behind
// it is this node's own API and, while that does not answer, those of others in reach.
func (c *Controller) apiService() network.Service {
	s := network.Service{
		Namespace: metav1.NamespaceDefault, Name: state.APIService, Address: c.env.Host.Network.API(),
		Ports: []network.Port{{Name: "https", Protocol: "TCP", Port: 443}},
	}
	if c.env.Host.API.IsValid() {
		s.Endpoints = append(s.Endpoints, apiEndpoint(c.env.Node, c.env.Host.API))
		s.Endpoints[0].Ready = true
	}
	if c.env.Host.Network.Local != c.env.Host.Network.Range {
		return s // the certificates of others do not hold the address that pods know here
	}
	for _, name := range c.roster.LiveNodes() {
		if status := c.statuses.Of(name); name != c.env.Node && status != nil {
			if at, ok := addressOfURL(status.Server); ok {
				s.Endpoints = append(s.Endpoints, apiEndpoint(name, at))
			}
		}
	}
	return s
}

// apiEndpoint is one that others are preferred to.
func apiEndpoint(node string, at netip.AddrPort) network.Endpoint {
	return network.Endpoint{Node: node, Address: at.Addr(), Ending: true, Ports: []int32{int32(at.Port())}}
}

func addressOfURL(text string) (at netip.AddrPort, ok bool) {
	at, err := netip.ParseAddrPort(strings.TrimPrefix(text, "https://"))
	return at, err == nil
}

// API is where pods of this node find the API: at the node's own address, where no Service has one.
func (c *Controller) API() network.Service {
	s := c.apiService()
	if here := c.env.Host.Network.Here(s.Address); here.IsValid() {
		s.Address = here
	} else if at, ok := addressOfURL(c.env.Host.Server); ok {
		s.Address, s.Ports[0].Port = at.Addr(), int32(at.Port())
	}
	return s
}

var (
	apiKey       = state.MakeKey(state.Services, metav1.NamespaceDefault, state.APIService)
	apiNamespace = state.MakeKey(state.Namespaces, "", metav1.NamespaceDefault)
)

// apiServer is where a node in reach has its API.
type apiServer struct {
	url      string
	endpoint state.Endpoint // zero: the URL has no address
}

// serveAPI has the data path hear of the API, unless a user has stored a Service of that name.
func (c *Controller) serveAPI() {
	if c.serversDue = false; c.Service(apiKey) != nil {
		return
	}
	moved, due := c.findAPIServers(), c.apiDue
	if c.apiDue = false; !moved && !due && c.api.Name != "" {
		return
	}
	if now := c.apiService(); !now.Equal(&c.api) {
		c.api = now
		c.news = append(c.news, now)
	}
	if c.env.Now < c.apiNext {
		c.delayed[apiKey] = c.apiNext
		c.env.Wake(c.apiNext)
		return
	}
	c.deriveService(apiKey)
}

// With more than apiPaceMin nodes, the objects that list their APIs follow in batches. The data path never waits.
const (
	apiPaceMin     = 16
	apiPacePerNode = 50 * time.Millisecond
)

// showAPI publishes the Endpoints and EndpointSlices of the API.
func (c *Controller) showAPI() {
	if len(c.servers) > apiPaceMin {
		c.apiNext = c.env.Now + time.Duration(len(c.servers))*apiPacePerNode
	}
	c.showBehind(apiKey, c.facesOfAPI())
}

// findAPIServers notes where the nodes in reach have their APIs, and reports whether that has changed.
func (c *Controller) findAPIServers() (changed bool) {
	servers := c.servers
	note := func(name, url string) {
		if servers[name].url == url {
			return
		}
		now := apiServer{url: url}
		if at, ok := addressOfURL(url); ok {
			now.endpoint = state.Endpoint{Node: name, Address: at.Addr(), Ready: true, Ports: []int32{int32(at.Port())}}
			now.endpoint.Freeze()
		}
		if servers[name], changed = now, true; url == "" {
			delete(servers, name)
		}
	}
	for name := range c.roster.Names() {
		if status := c.statuses.Of(name); name == c.env.Node {
			continue
		} else if status != nil && c.roster.Live(name) {
			note(name, status.Server)
		} else {
			note(name, "")
		}
	}
	note(c.env.Node, c.env.Host.Server)
	return changed
}

// facesOfAPI say where the nodes in reach have their APIs.
func (c *Controller) facesOfAPI() map[state.Key]map[string]any {
	s := &state.Service{Key: apiKey, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "https", Port: 443}}}}
	home, _, _ := state.DecodeObject(c.env.Records.Record(apiNamespace)) // whose age it has
	if meta, ok := home.Value["metadata"].(map[string]any); ok {
		s.Object = map[string]any{"metadata": map[string]any{"creationTimestamp": meta["creationTimestamp"]}}
	}
	var endpoints []state.Endpoint
	for _, name := range step.SortedKeys(c.servers) {
		if e := c.servers[name].endpoint; e.Address.IsValid() {
			endpoints = append(endpoints, e)
		}
	}
	return derivedFaces(s, endpoints)
}
