package services

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/step"
)

var (
	pool    = state.MakeKey(state.AddressPools, "", "default")
	ingress = parttest.Key(state.Ingresses, "site")
)

const adopted = "metadata: {annotations: {defaults.holon.dev/load-balancers-on-nodes: adopted}}"

// balancing is a node among two that answer for load balancers, of which web is one.
func balancing(t *testing.T) *node {
	n := started(t)
	n.Readers[state.AddressPools], n.Readers[state.Endpoints] = n.c.ReadPool, n.c.ReadEndpoints
	n.says("n0", state.Balancing{Able: true})
	n.says("n1", state.Balancing{Able: true})
	n.Apply(web, "spec: {type: LoadBalancer, loadBalancerSourceRanges: [10.1.2.3/8]}")
	n.Settle(time.Minute)
	return n
}

func (n *node) says(name string, b state.Balancing) {
	ip := "192.0.2.1" + name[1:]
	n.Say(name, state.NodeStatus{HostIP: ip, Server: "https://" + ip + ":744" + name[1:], Balancing: b})
}

// shows lets time pass, and checks the addresses in a Service's status and a part of its condition.
func (n *node) shows(t *testing.T, after time.Duration, key state.Key, addresses, told string) {
	t.Helper()
	n.Settle(after)
	derived, _ := n.c.show.Take()
	for _, d := range derived {
		n.shown[d.Key] = d.Value
	}
	var s corev1.Service
	if err := state.Convert(n.shown[key], &s); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, at := range s.Status.LoadBalancer.Ingress {
		got = append(got, at.IP)
	}
	if said := fmt.Sprint(s.Status.Conditions); strings.Join(got, " ") != addresses || !strings.Contains(said, told) {
		t.Errorf("its status has %v and says %s; want %q and %q", got, said, addresses, told)
	}
	n.c.Audit(t.Errorf)
}

func TestNothingChangesInAnEarlierCluster(t *testing.T) {
	n := balancing(t)
	n.shows(t, 0, web, "", "holon defaults adopt")
	if n.Env.Records.Record(web).Live().Registers[state.ServiceGrant].Value != nil || n.c.Carried(web).Ports[0].OnNodes || n.Facts("LoadBalancerPending") > 0 {
		t.Error("a Service that did nothing is written to, served or complained of")
	}
}

func TestAStatusListsTheNodesThatAnswer(t *testing.T) {
	n := balancing(t)
	n.Apply(defaults.ClusterKey, adopted)
	n.shows(t, 0, web, "192.0.2.10 192.0.2.11", "it answers at the nodes' own")
	if told := n.c.Carried(web); !told.Ports[0].OnNodes || fmt.Sprint(told.Sources) != "[10.0.0.0/8]" {
		t.Errorf("the data path hears %+v", told)
	}
	n.says("n0", state.Balancing{Able: true, Withheld: []string{"default/web"}})
	n.shows(t, 0, web, "192.0.2.11", "")
	n.Loses("n1")
	n.shows(t, 0, web, "", "no node answers")
	n.Regains("n1")
	n.says("n0", state.Balancing{Able: true})
	n.says("n1", state.Balancing{}) // an older version
	n.shows(t, 0, web, "192.0.2.10", "")

	n.Apply(web, "spec: {externalTrafficPolicy: Local}")
	n.Say("n1", state.NodeStatus{HostIP: "192.0.2.11", Balancing: state.Balancing{Able: true}, Runs: []state.RunStatus{n.Ready(n.w, 0, "n1")}})
	n.shows(t, 0, web, "192.0.2.11", "")
}

func TestAGrantOutlastsAPoolThatIsLate(t *testing.T) {
	n := balancing(t)
	n.Apply(pool, "spec: {addresses: [192.0.2.240]}")
	n.shows(t, 0, web, "192.0.2.240", "")
	if told := n.c.Carried(web); fmt.Sprint(told.Floating) != "[192.0.2.240]" || told.Ports[0].OnNodes {
		t.Errorf("the data path hears %+v", told)
	}
	n.Apply(pool, "spec: {addresses: [192.0.2.241]}")
	n.shows(t, 0, web, "", "about to get")
	n.Settle(lossDoubt / 2)
	n.Apply(pool, "spec: {addresses: [192.0.2.241, 192.0.2.240]}")
	n.shows(t, time.Minute, web, "192.0.2.240", "")

	n.Apply(pool, "spec: {addresses: [192.0.2.241]}")
	n.Settle(0)
	n.shows(t, lossDoubt, web, "192.0.2.241", "")
	n.Delete(pool)
	n.Settle(0)
	n.shows(t, lossDoubt, web, "", "no floating address")
	if moved, pending := n.Facts("LoadBalancerReallocated"), n.Facts("LoadBalancerPending"); moved != 1 || pending != 1 {
		t.Errorf("%d Events tell of a move and %d of the loss, want one each", moved, pending)
	}
}

func TestHolonKeepsItsOwnPorts(t *testing.T) {
	n := balancing(t)
	n.Apply(ingress, "spec: {ingressClassName: nginx}")
	n.Apply(pool, "spec: {addresses: [192.0.2.240]}")
	n.shows(t, 0, web, "", "kept for the Ingresses")
	n.Apply(state.MakeKey(state.IngressClasses, "", "nginx"), "spec: {controller: k8s.io/ingress-nginx}")
	n.shows(t, 0, web, "192.0.2.240", "")

	api := parttest.Key(state.Services, "api")
	n.Apply(api, "spec: {type: LoadBalancer, ports: [{port: 7441, protocol: TCP}]}")
	for range 2 {
		n.c.AllocateNow(api)
		n.shows(t, 0, api, "", "holon's nodes listen on")
	}
	if got := n.Facts("LoadBalancerPending"); got != 1 {
		t.Errorf("%d Events for two writes with one obstacle, want 1", got)
	}
	if got := meshPorts([]string{"/ip4/192.0.2.1/udp/40001/quic-v1", "/ip6/::1/tcp/40002", "/ip4/192.0.2.1"}); fmt.Sprint(got) != "[40001 40002]" {
		t.Errorf("the ports of the mesh are %v", got)
	}
}

func TestAServiceDoesNotLeadToItsOwnFloatingAddress(t *testing.T) {
	n, loop := balancing(t), parttest.Key(state.Services, "loop")
	n.Apply(loop, "spec: {type: LoadBalancer, ports: [{port: 81, protocol: TCP}]}")
	n.Apply(parttest.Key(state.Endpoints, "loop"), "subsets: [{addresses: [{ip: 192.0.2.240}, {ip: 192.0.2.7}], ports: [{port: 81, protocol: TCP}]}]")
	n.Settle(0)
	n.Apply(pool, "spec: {addresses: [192.0.2.240]}")
	n.shows(t, 0, loop, "192.0.2.240", "")
	if to := n.c.Carried(loop).Endpoints; len(to) != 1 || to[0].Address != netip.MustParseAddr("192.0.2.7") {
		t.Errorf("it leads to %+v", to)
	}
}

func TestAuditOfBalancers(t *testing.T) {
	for want, fault := range map[string]func(*node){
		"the rules for":  func(n *node) { n.Unnoted(func() { n.Apply(ingress, "spec: {ingressClassName: holon}") }) },
		"the plans for":  func(n *node) { clear(n.c.balancer.outcomes) },
		"kept are 0":     func(n *node) { clear(n.c.balancer.services) },
		"rules for load": func(n *node) { n.Unnoted(func() { n.says("n1", state.Balancing{}) }) },
	} {
		n := balancing(t)
		parttest.Plant(t, func(say step.Say) { n.c.balancer.audit(say, []*state.Service{n.c.Service(web)}) }, want, func() { fault(n) })
	}
}
