package allot

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt"
	"holon/crdt/state"
)

func service(name string, born uint64, asks string) *state.Service {
	return &state.Service{
		Key: state.MakeKey(state.Services, "default", name), Born: crdt.Stamp{Time: born},
		Spec: corev1.ServiceSpec{ClusterIP: asks, Type: corev1.ServiceTypeNodePort, Ports: []corev1.ServicePort{{Port: 80}, {Port: 81}}},
	}
}

// given takes over what a Service gets.
func given(t *Table, s *state.Service) *state.Service {
	now := *s
	now.Given = t.Allot(s, state.ServiceRange)
	t.Follow(s, &now)
	return &now
}

// The older of two Services keeps what both have, and gets the other one looked at.
func TestTheOlderKeepsIt(t *testing.T) {
	const wanted = "10.96.9.9"
	one, other := New(), New()
	older, younger := given(&one, service("older", 1, wanted)), given(&other, service("younger", 2, wanted))
	if older.Given.Address != younger.Given.Address || older.Given.Address.String() != wanted {
		t.Fatalf("apart they have %s and %s", older.Given.Address, younger.Given.Address)
	}
	met := New()
	met.Follow(nil, younger)
	clear(met.Due)
	met.Follow(nil, older)
	if len(met.Due) != 2 {
		t.Errorf("to be looked at are %v, and both have it", met.Due)
	}
	if next := met.Allot(older, state.ServiceRange); !Same(&next, &older.Given) {
		t.Errorf("the older one gets %v, and had %v", next, older.Given)
	}
	now := given(&met, younger)
	if now.Given.Address == older.Given.Address || !state.ServiceRange.Contains(now.Given.Address) {
		t.Errorf("the younger one has %s", now.Given.Address)
	}
	if again := met.Allot(now, state.ServiceRange); !Same(&again, &now.Given) {
		t.Errorf("it has %v, and would get %v", now.Given, again)
	}
	met.Follow(older, nil)
	if len(met.Addresses[older.Given.Address]) > 0 {
		t.Error("who is gone still has it")
	}
}

// The ports of one Service have different node ports, and an address outside of the range is replaced.
func TestWhatFits(t *testing.T) {
	table := New()
	s := given(&table, service("web", 1, ""))
	a, b := s.Given.NodePorts["TCP/80"], s.Given.NodePorts["TCP/81"]
	if a == b || a < state.NodePortMin || b < state.NodePortMin {
		t.Errorf("the node ports are %v", s.Given.NodePorts)
	}
	moved := table.Allot(s, netip.MustParsePrefix("10.200.0.0/16"))
	if moved.Address.String()[:7] != "10.200." {
		t.Errorf("in another range it gets %s", moved.Address)
	}
}

// A name server asks for one node port for both TCP and UDP.
func TestProtocolsMayShareANodePort(t *testing.T) {
	table, s := New(), service("dns", 1, "")
	s.Spec.Ports = []corev1.ServicePort{
		{Port: 53, NodePort: 30053}, {Port: 53, NodePort: 30053, Protocol: corev1.ProtocolUDP}, {Port: 54, NodePort: 30053},
	}
	if got := given(&table, s).Given.NodePorts; got["TCP/53"] != 30053 || got["UDP/53"] != 30053 || got["TCP/54"] != 0 {
		t.Errorf("the node ports are %v", got)
	}
}
