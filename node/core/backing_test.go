package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/network"
)

// audience is a node with a data path beside another one.
type audience struct{ *crowd }

func newAudience(t fataler, local string) *audience {
	a := &audience{placed(t, 2, local)}
	a.hear()
	return a
}

func (a *audience) hear() {
	for again := true; again; again = a.plan.Pending() {
		a.now += 10 * a.cfg.RankDelay
		a.Step(a.now, Woke{})
	}
}

// write stores an object and looks what follows.
func (a *audience) write(resource, name string, value object) {
	a.count++
	a.put(state.MakeKey(resource, "default", name), crdt.UID{4, byte(a.count)}, value)
	a.hear()
}

func (a *audience) remove(resource, name string) {
	if err := a.env.Edits.Bury(state.MakeKey(resource, "default", name)); err != nil {
		a.t.Fatal(err)
	}
	a.hear()
}

// behind says where the data path sends connections, and what of Endpoints and EndpointSlices is shown; those that
// somebody wrote have a star.
func (a *audience) behind(name string) string {
	var words []string
	if s := a.told[[2]string{"default", name}]; s != nil {
		for _, to := range s.Choose(0, network.Asker{}) {
			words = append(words, to.String())
		}
	}
	words = append(words, "|")
	for _, key := range step.SortedKeys(a.shown) {
		if _, _, of := key.Split(); !strings.HasPrefix(of, name) || !slices.Contains([]string{state.Endpoints, state.EndpointSlices}, key.Resource()) {
			continue
		}
		word := map[string]string{state.Endpoints: "endpoints", state.EndpointSlices: "slice"}[key.Resource()]
		if a.shown[key].Token != 0 {
			word += "*"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func subsets(ip string, port int) object {
	return object{"subsets": []any{object{"addresses": []any{object{"ip": ip}}, "ports": []any{object{"port": int64(port)}}}}}
}

func sliceOf(service, ip string, port int) object {
	return object{
		"metadata": object{"labels": object{"kubernetes.io/service-name": service}}, "addressType": "IPv4",
		"endpoints": []any{object{"addresses": []any{ip}}}, "ports": []any{object{"port": int64(port)}},
	}
}

// TestAServiceLeadsToWhatIsWritten, in whichever order things come; but for one with a selector, which is to
// know its pods alone.
func TestAServiceLeadsToWhatIsWritten(t *testing.T) {
	a := newAudience(t, "10.96.0.0/12")
	expect := func(after, want string) {
		t.Helper()
		if got := a.behind("db"); got != want {
			t.Errorf("after %s: %s, want %s", after, got, want)
		}
	}
	service := func(more object) object {
		spec := object{"ports": []any{object{"port": int64(5432)}}}
		for k, v := range more {
			spec[k] = v
		}
		return object{"spec": spec}
	}
	a.write(state.Endpoints, "db", subsets("192.0.2.7", 5433))
	expect("Endpoints", "| endpoints*")
	a.write(state.Services, "db", service(nil))
	expect("the Service", "192.0.2.7:5433 | endpoints* slice")
	a.write(state.Endpoints, "db", subsets("192.0.2.8", 5434))
	expect("a change", "192.0.2.8:5434 | endpoints* slice")
	a.write(state.EndpointSlices, "db-mine", sliceOf("db", "192.0.2.9", 5435))
	expect("a slice", "192.0.2.8:5434 192.0.2.9:5435 | endpoints* slice slice*")
	a.write(state.EndpointSlices, "db-mine", sliceOf("other", "192.0.2.9", 5435))
	expect("another label", "192.0.2.8:5434 | endpoints* slice slice*")
	a.write(state.EndpointSlices, "db-mine", sliceOf("db", "192.0.2.9", 5435))
	expect("its own label again", "192.0.2.8:5434 192.0.2.9:5435 | endpoints* slice slice*")
	a.write(state.Services, "db", service(object{"selector": object{"app": "db"}}))
	expect("a selector", "| endpoints slice slice*")
	a.remove(state.Services, "db")
	expect("the Service's end", "| endpoints* slice*")
	a.write(state.Services, "db", service(object{"clusterIP": "None"}))
	expect("one without a head", "192.0.2.8:5434 192.0.2.9:5435 | endpoints* slice slice*")
	a.remove(state.Endpoints, "db")
	expect("the Endpoints' end", "192.0.2.9:5435 | slice*")
	a.remove(state.EndpointSlices, "db-mine")
	expect("the end of all", "|")
	for _, bad := range a.AuditPlan() {
		t.Error(bad)
	}
}

// TestNoServiceLeadsToItself, which would connect for ever: not by its address, nor by the node port of one whose pods
// are not known.
func TestNoServiceLeadsToItself(t *testing.T) {
	a := newAudience(t, "240.16.0.0/12")
	a.resay("n0001", func(s *state.NodeStatus) { s.HostIP = "192.0.2.2" })
	a.write(state.Services, "db", object{"spec": object{"type": "NodePort", "ports": []any{object{"port": int64(80), "nodePort": int64(30080)}}}})
	for to, want := range map[string]string{
		"10.96.3.4 80": "|", "240.16.3.4 80": "|", "192.0.2.2 30080": "|", "192.0.2.2 30081": "192.0.2.2:30081 |", "192.0.2.3 30080": "192.0.2.3:30080 |",
	} {
		var ip string
		var port int
		if _, err := fmt.Sscan(to, &ip, &port); err != nil {
			t.Fatal(err)
		}
		a.write(state.Endpoints, "db", subsets(ip, port))
		if got := a.behind("db"); !strings.HasPrefix(got, want) {
			t.Errorf("to %s: %s, want %s", to, got, want)
		}
	}
}

// TestWrittenPodsAreReachedByTheirNodes, as those that a selector finds are; anything else is reached from here.
func TestWrittenPodsAreReachedByTheirNodes(t *testing.T) {
	a := newAudience(t, "10.96.0.0/12")
	a.write(state.Services, "db", object{"spec": object{"ports": []any{object{"port": int64(80)}}}})
	pod := object{"kind": "Pod", "name": "p"}
	for want, address := range map[string]object{
		"n0001": {"ip": "10.88.0.7", "nodeName": "n0001", "targetRef": pod}, "": {"ip": "192.0.2.7", "nodeName": "n0001"}, " ": {"ip": "192.0.2.7", "targetRef": pod},
	} {
		a.write(state.Endpoints, "db", object{"subsets": []any{object{"addresses": []any{address}, "ports": []any{object{"port": int64(80)}}}}})
		s := a.told[[2]string{"default", "db"}]
		if to := s.Choose(0, network.Asker{}); len(to) != 1 || to[0].Far != strings.TrimSpace(want) {
			t.Errorf("%v is reached by %v", address, to)
		}
	}
}

// TestTheAPIHasEndpoints: those of the nodes in reach.
func TestTheAPIHasEndpoints(t *testing.T) {
	a := newAudience(t, "10.96.0.0/12")
	at := func() string {
		value := a.shown[state.MakeKey(state.Endpoints, "default", state.APIService)].Value
		return fmt.Sprint(value["subsets"])
	}
	if got := at(); !strings.Contains(got, "192.0.2.1") || strings.Contains(got, "192.0.2.2") {
		t.Errorf("alone they are %s", got)
	}
	a.resay("n0001", func(s *state.NodeStatus) { s.Server = "https://192.0.2.2:6443" })
	a.put(state.MakeKey(state.Nodes, "", "n0001"), crdt.UID{5}, object{})
	a.hear()
	if got := at(); !strings.Contains(got, "192.0.2.1") || !strings.Contains(got, "192.0.2.2") || !strings.Contains(got, "6443") {
		t.Errorf("they are %s", got)
	}
	if got := a.behind(state.APIService); !strings.HasSuffix(got, "| endpoints slice") {
		t.Errorf("shown are %s", got)
	}
	a.write(state.Endpoints, state.APIService, subsets("192.0.2.9", 1))
	if got := at(); strings.Contains(got, "192.0.2.9") {
		t.Errorf("somebody wrote %s", got)
	}
	a.remove(state.Endpoints, state.APIService)
	if got := at(); !strings.Contains(got, "192.0.2.1") {
		t.Errorf("they went with those that somebody wrote: %s", got)
	}
}
