package balance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// cluster stores grants as one node would, in the order of the edits.
type cluster struct {
	t        rapid.TB
	rules    Rules
	services map[string]*state.Service
	born     uint64
}

func newCluster(t rapid.TB, addresses ...string) *cluster {
	c := &cluster{t: t, services: map[string]*state.Service{}}
	c.rules.Configure(nil, true)
	if len(addresses) > 0 {
		c.pool("default", true, addresses...)
	}
	return c
}

func (c *cluster) pool(name string, auto bool, addresses ...string) {
	c.rules.Pools = append(c.rules.Pools, &state.Pool{Name: name, AutoAssign: auto, Addresses: (&state.AddressPoolSpec{Addresses: addresses}).Floats()})
}

func (c *cluster) table() *Table { return New(c.rules, slices.Collect(maps.Values(c.services))) }

// store makes or edits a LoadBalancer, and grants nothing. Ports are as in "53/UDP 80"; more is YAML for the whole object.
func (c *cluster) store(name, ports, more string) {
	typed := corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}}
	for text := range strings.FieldsSeq(ports) {
		var p corev1.ServicePort
		_, _ = fmt.Sscanf(text, "%d/%s", &p.Port, &p.Protocol)
		typed.Spec.Ports = append(typed.Spec.Ports, p)
	}
	if err := yaml.UnmarshalStrict([]byte("{"+more+"}"), &typed); err != nil {
		c.t.Fatal(err)
	}
	s := &state.Service{Key: state.MakeKey(state.Services, cmp.Or(typed.Namespace, "default"), name), Spec: typed.Spec}
	wish, errs := valid.WishOf(&typed)
	s.Wish, s.BadWish = wish, errs.ToAggregate()
	if c.born++; c.services[name] != nil {
		s.Born, s.Granted = c.services[name].Born, c.services[name].Granted
	} else {
		s.Born.Time = c.born
	}
	c.services[name] = s
}

func (c *cluster) apply(name, ports, more string) {
	c.store(name, ports, more)
	c.services[name].Granted = c.table().Plan(c.services[name]).Grant
	c.settle()
}

func (c *cluster) settle() {
	for range 10 {
		wrote := false
		for _, s := range c.table().Queue() {
			if plan := c.table().Plan(s); !plan.Grant.Equal(&s.Granted) {
				s.Granted, wrote = plan.Grant, true
			}
		}
		if !wrote {
			return
		}
	}
	c.t.Fatal("the grants do not settle")
}

// expect checks where a Service answers, and a part of what it is told.
func (c *cluster) expect(name, where, told string) {
	c.t.Helper()
	t, s := c.table(), c.services[name]
	plan, has := t.Plan(s), t.InForce(s)
	if said := plan.Balancer.Message + plan.External.Message; Places(&has) != where || !strings.Contains(said, told) {
		c.t.Errorf("%s answers at %q and is told %q; want %q and %q", name, Places(&has), said, where, told)
	}
}

const (
	a1, a2, a3, a6 = "192.0.2.1", "192.0.2.2", "192.0.2.3", "2001:db8::1"
	onNodes        = "the nodes' own addresses"
)

func local(app string) string {
	return "spec: {externalTrafficPolicy: Local, selector: {app: " + app + "}}"
}

func noted(key, value string) string {
	return fmt.Sprintf("metadata: {annotations: {%s: %q}}", key, value)
}

func TestWhatOneServiceGets(t *testing.T) {
	for _, test := range []struct{ ports, more, where, told string }{
		{"53/UDP 53", "", a1, "it answers at " + a1},
		{"80", "", a2, ""}, // the first stays free for an Ingress
		{"22", "spec: {loadBalancerIP: " + a3 + "}", a3, ""},
		{"22", "spec: {loadBalancerIP: 192.0.2.9}", "", "'holon address add 192.0.2.9'"},
		{"22", noted("metallb.universe.tf/loadBalancerIPs", a2+", "+a6), a2 + " and " + a6, ""},
		{"22", noted("metallb.io/loadBalancerIPs", a6) + ", spec: {ipFamilies: [IPv4]}", a6, ""},
		{"22", noted("kube-vip.io/loadbalancerIPs", a2), a2, ""},
		{"22", noted("kube-vip.io/loadbalancerIPs", "0.0.0.0"), "", "in no AddressPool"},
		{"22", noted("metallb.io/address-pool", "spare"), a3, ""},
		{"22", noted("metallb.universe.tf/address-pool", "nope"), "", `no AddressPool "nope"`},
		{"22", noted("metallb.io/address-pool", "spare") + ", spec: {loadBalancerIP: " + a1 + "}", "", `not in the AddressPool "spare"`},
		{"22", "spec: {ipFamilies: [IPv6]}", a6, ""},
		{"22", "spec: {ipFamilyPolicy: RequireDualStack}", a1 + " and " + a6, ""},
		{"22", noted("metallb.io/address-pool", "spare") + ", spec: {ipFamilyPolicy: PreferDualStack}", a3, ""},
		{"22", noted("metallb.io/address-pool", "spare") + ", spec: {ipFamilyPolicy: RequireDualStack}", "", "with an IPv6 address"},
		{"22", "spec: {loadBalancerClass: holon.dev/load-balancer}", a1, ""},
		{"22", "spec: {loadBalancerClass: tailscale}", "", ""},
		{"22", "spec: {type: ClusterIP, externalIPs: [" + a3 + ", 8.8.8.8]}", a3, "8.8.8.8 is in no AddressPool"},
		{"22", "spec: {loadBalancerSourceRanges: [10.0.0.0/88]}", "", "must be a network"}, // never open to all
		{"22", "spec: {clusterIP: None}", "", "headless"},
		{"22/SCTP", "", "", "no TCP or UDP port"},
		{"6443", "", "", "holon's nodes listen on"},
		{"6474/UDP", "", "", "holon's nodes listen on"},
		{"40123", "spec: {type: NodePort, externalIPs: [" + a1 + "]}", "", "holon's nodes listen on"},
		{"30080", "", "", "range of node ports"},
	} {
		c := newCluster(t, a1, a2, a6)
		c.pool("spare", false, a3)
		c.rules.Own = []int32{40123}
		c.apply("web", test.ports, test.more)
		c.expect("web", test.where, test.told)
	}
}

func TestAddressesAreSharedOnceNoneIsFree(t *testing.T) {
	c := newCluster(t, a1, a2)
	for i, want := range []string{a1, a2, a1, a2} {
		c.apply(fmt.Sprint("s", i), fmt.Sprint(8000+i), "")
		c.expect(fmt.Sprint("s", i), want, "")
	}
	c.apply("udp", "8000/UDP 8001/UDP", "")
	c.expect("udp", a1, "")
	c.apply("late", "8000 8001", "")
	c.expect("late", "", "port 8001/TCP of 192.0.2.2 belongs to the Service s1")
	c.apply("stranger", "8000 8001", "metadata: {namespace: other}")
	c.expect("stranger", "", "belongs to a Service of another namespace")
	delete(c.services, "s0")
	c.settle()
	c.expect("late", a1, "")
}

// The chart of Pi-hole has a Service for TCP and one for UDP.
func TestASharingKeyKeepsServicesTogether(t *testing.T) {
	c := newCluster(t, a1, a2, a3)
	for _, name := range []string{"53/TCP", "53/UDP"} {
		c.apply(name[3:], name, noted("metallb.universe.tf/allow-shared-ip", "pihole")+", "+local("pihole"))
		c.expect(name[3:], a1, "")
	}
}

func TestAnAddressFollowsOneSetOfPods(t *testing.T) {
	c := newCluster(t, a1)
	c.apply("plain", "8080", "")
	c.apply("dns", "53", local("dns"))
	c.apply("admin", "8053", local("dns"))
	c.apply("mail", "25", local("mail"))
	c.expect("mail", "", "follows the pods of the Service dns")
	c.apply("plain", "8080", local("plain"))
	c.expect("plain", "", "follows the pods of")
	c.expect("dns", a1, "")
	c.expect("admin", a1, "")
}

func TestAnEditTakesNothingFromAYoungerService(t *testing.T) {
	c := newCluster(t, a1)
	c.apply("older", "8080", "")
	c.apply("dns", "53/UDP", "")
	c.store("older", "8080 53/UDP", "")
	c.expect("older", "", "belongs to the Service dns") // also before any node has written a new grant
	c.settle()
	c.expect("older", "", "belongs to the Service dns")
	c.expect("dns", a1, "")
}

func TestWaitingServicesThatNameAnAddressGoFirst(t *testing.T) {
	c := newCluster(t)
	c.apply("any", "53", "")
	c.apply("named", "53", "spec: {loadBalancerIP: "+a1+"}")
	c.pool("default", true, a1, a2)
	c.settle()
	c.expect("named", a1, "")
	c.expect("any", a2, "")
}

func TestIngressesKeepTheirPorts(t *testing.T) {
	c := newCluster(t)
	c.rules.Ingresses, c.rules.Web = true, []int32{8080, 8443}
	c.apply("web", "443", "")
	c.expect("web", "", "kept for the Ingresses")
	c.pool("default", true, a1)
	for name, ports := range map[string]string{"web": "443", "moved": "8080"} {
		c.apply(name, ports, "")
		c.expect(name, "", "of 192.0.2.1 is kept for the Ingresses")
	}
	c.apply("quic", "443/UDP", "")
	c.expect("quic", a1, "")
	c.pool("proxy", false, a2)
	c.apply("traefik", "80 443", noted("metallb.io/address-pool", "proxy"))
	c.expect("traefik", a2, "")

	c = newCluster(t, a1)
	c.apply("traefik", "80 443", "")
	c.rules.Ingresses = true
	c.apply("traefik", "80 443 9000", "")
	c.expect("traefik", a1, "")
}

func TestWithoutAFloatingAddress(t *testing.T) {
	c := newCluster(t)
	c.rules.Configure(nil, false)
	c.apply("web", "80", local("web"))
	c.expect("web", "", "'holon defaults adopt load-balancers-on-nodes'")
	if g := c.services["web"].Granted; !g.Equal(&state.Grant{}) {
		t.Errorf("an earlier cluster stores %+v", g)
	}
	c.rules.Configure(nil, true)
	c.store("dns", "53/UDP", "")
	c.apply("mail", "2525", local("mail"))
	c.apply("second", "8080 80", "")
	c.expect("web", onNodes, "")
	c.expect("mail", onNodes, "")
	c.expect("second", "", "port 80/TCP of the nodes' own addresses belongs to the Service web")
	c.expect("dns", "", "port 53/UDP is not allowed")
	delete(c.services, "second")

	c.rules.Configure(map[string]string{valid.BalancerPorts: "53, 1024-65535"}, false)
	c.expect("web", "", "port 80/TCP is not allowed") // at once
	c.settle()
	c.expect("dns", onNodes, "")

	c.pool("default", true, a1)
	c.settle()
	c.expect("web", a1, "")
	c.expect("dns", a1, "")
	c.expect("mail", onNodes, "") // the address follows other pods, and it keeps what it has

	c.rules.Configure(map[string]string{valid.BalancerPorts: "all"}, false)
	c.expect("mail", "", "")
}

func TestAnAddressThatLeavesItsPoolIsGivenUp(t *testing.T) {
	c := newCluster(t, a1, a2)
	c.apply("dns", "53", "")
	c.rules.Pools[0].AutoAssign = false
	c.settle()
	c.expect("dns", a1, "")
	c.rules.Pools = nil
	c.pool("default", true, a2)
	if c.expect("dns", "", ""); !c.table().Loses(c.services["dns"]) {
		t.Error("it is not said to lose its address")
	}
	c.settle()
	c.expect("dns", a2, "")
}

// Whatever is edited on whichever side, no edit moves another Service, and after the merge the oldest keeps what it has.
func TestSidesOfASplit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		addresses := rapid.SampledFrom([][]string{nil, {a1}, {a1, a2}}).Draw(t, "pool")
		whole := newCluster(t, addresses...)
		for side := range 2 {
			c := newCluster(t, addresses...)
			c.born = uint64(100 * side)
			for range rapid.IntRange(1, 8).Draw(t, "edits") {
				name, before := fmt.Sprint("s", side, rapid.IntRange(0, 3).Draw(t, "name")), c.places()
				c.apply(name, rapid.SampledFrom([]string{"80", "81", "8080", "80 8080", "80/UDP"}).Draw(t, "ports"), rapid.SampledFrom([]string{
					"", local("a"), local("b"), "spec: {loadBalancerIP: " + a1 + "}", "spec: {type: ClusterIP, externalIPs: [" + a2 + "]}",
				}).Draw(t, "more"))
				for other, was := range before {
					if now := c.places()[other]; other != name && was != "" && now != was {
						t.Fatalf("an edit of %s moves %s from %q to %q", name, other, was, now)
					}
				}
			}
			if maps.Copy(whole.services, c.services); side == 0 {
				defer func(older map[string]string) {
					for name, was := range older {
						if now := whole.places()[name]; was != "" && now != was {
							t.Fatalf("%s of the older side moves from %q to %q", name, was, now)
						}
					}
				}(c.places())
			}
		}
		whole.checkApart()
		whole.settle()
		whole.checkApart()
	})
}

func (c *cluster) places() map[string]string {
	all, t := map[string]string{}, c.table()
	for name, s := range c.services {
		has := t.InForce(s)
		all[name] = Places(&has)
	}
	return all
}

func (c *cluster) checkApart() {
	owners, t := map[string]string{}, c.table()
	for name, s := range c.services {
		has := t.InForce(s)
		for _, at := range placesOf(&has) {
			for _, p := range s.Spec.Ports {
				door := fmt.Sprint(at, " ", state.PortName(&p))
				if other := owners[door]; other != "" {
					c.t.Fatalf("%s and %s answer at %s", name, other, door)
				}
				owners[door] = name
			}
		}
	}
}
