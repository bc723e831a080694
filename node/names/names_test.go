package names

import (
	"net/netip"
	"slices"
	"testing"

	"holon/node/network"
)

var place = network.Place{Range: netip.MustParsePrefix("10.96.0.0/19"), Local: netip.MustParsePrefix("240.1.32.0/19")}

func address(text string) netip.Addr { return netip.MustParseAddr(text) }

// table has a Service, one without a head, and one that stands for a name elsewhere.
func table() *Table {
	db := network.Service{Namespace: "shop", Name: "db", Ports: []network.Port{{Name: "sql", Protocol: "TCP", Port: 3306}}, Endpoints: []network.Endpoint{
		{Pod: "db-0", Host: "db-0", Address: address("10.88.0.2"), Ready: true, Ports: []int32{3306}},
		{Pod: "db-1", Host: "db-1", Address: address("10.88.0.3"), Ports: []int32{3306}},
		{Pod: "tool", Address: address("10.88.0.4"), Ready: true, Ports: []int32{0}},
	}}
	return (&Table{}).Apply(network.Update{Place: place, Whole: true, Services: []network.Service{
		{Namespace: "default", Name: "web", Address: address("10.96.1.7"), Ports: []network.Port{{Name: "http", Protocol: "TCP", Port: 80}}},
		{Namespace: "shop", Name: "new", Endpoints: []network.Endpoint{{Pod: "new-0", Host: "new-0", Address: address("10.88.0.5")}, {Pod: "new-1", Address: address("10.88.0.6"), Ending: true}}},
		{Namespace: "shop", Name: "all", Endpoints: []network.Endpoint{{Pod: "all-0", Host: "all-0", Address: address("10.88.0.7"), Ready: true, Ending: true}}},
		{Namespace: "shop", Name: "off", Endpoints: []network.Endpoint{{Pod: "off-0", Address: address("10.88.0.8"), Ready: true, Far: true}}},
		{Namespace: "shop", Name: "on", Endpoints: []network.Endpoint{
			{Host: "on-0", Address: address("10.244.1.2"), Ready: true, Far: true, Routed: true},
		}},
		db, {Namespace: "shop", Name: "far", External: "example.org"}, {Namespace: "shop", Name: "numeric", External: "192.0.2.7"},
	}})
}

func TestLook(t *testing.T) {
	known, unknown := Answer{Ours: true, Known: true}, Answer{Ours: true}
	with := func(addrs ...string) Answer {
		a := known
		for _, text := range addrs {
			a.Addrs = append(a.Addrs, address(text))
		}
		return a
	}
	headless := with("10.88.0.2", "10.88.0.4")
	headless.Hosts = []Host{{"db-0.db.shop.svc.cluster.local", address("10.88.0.2"), 3306}}
	web := with("240.1.33.7")
	web.Hosts = []Host{{"web.default.svc.cluster.local", address("240.1.33.7"), 80}}
	server := with("240.1.32.10")
	server.Hosts = []Host{{Server, address("240.1.32.10"), 53}, {Server, address("240.1.32.10"), 53}}
	for name, want := range map[string]Answer{
		"kube-dns.kube-system.svc.cluster.local":    server,
		"_dns._udp." + Server:                       {Ours: true, Known: true, Hosts: server.Hosts[:1]},
		"kube-system.svc.cluster.local":             known,
		"shop.pod.cluster.local":                    known,
		"numeric.shop.svc.cluster.local":            with("192.0.2.7"),
		"web.default.svc.cluster.local":             web,
		"WEB.Default.svc.Cluster.local":             web,
		"web.shop.svc.cluster.local":                unknown,
		"db.shop.svc.cluster.local":                 headless,
		"on-0.on.shop.svc.cluster.local":            with("10.244.1.2"), // on another host
		"10-244-1-9.shop.pod.cluster.local":         with("10.244.1.9"),
		"web.shop.pod.cluster.local":                unknown,
		"db-0.db.shop.svc.cluster.local":            with("10.88.0.2"),
		"db-1.db.shop.svc.cluster.local":            unknown, // it is not ready
		"10-88-0-4.db.shop.svc.cluster.local":       with("10.88.0.4"),
		"new.shop.svc.cluster.local":                unknown, // none is ready
		"new-0.new.shop.svc.cluster.local":          unknown,
		"all.shop.svc.cluster.local":                with("10.88.0.7"), // it ends, and is published all the same
		"all-0.all.shop.svc.cluster.local":          with("10.88.0.7"),
		"off.shop.svc.cluster.local":                known, // others reach them
		"far.shop.svc.cluster.local":                {Ours: true, Known: true, Alias: "example.org"},
		"shop.svc.cluster.local":                    known,
		"nothing.svc.cluster.local":                 unknown,
		"svc.cluster.local":                         known,
		"cluster.local":                             known,
		"example.org":                               {},
		"notcluster.local":                          {},
		"web":                                       {},
		"_http._tcp.web.default.svc.cluster.local":  {Ours: true, Known: true, Hosts: []Host{{"web.default.svc.cluster.local", address("240.1.33.7"), 80}}},
		"_sql._tcp.db.shop.svc.cluster.local":       {Ours: true, Known: true, Hosts: []Host{{"db-0.db.shop.svc.cluster.local", address("10.88.0.2"), 3306}}},
		"_sql._udp.db.shop.svc.cluster.local":       unknown,
		"a.b.c.d.e.svc.cluster.local":               unknown,
		"something.else.cluster.local":              unknown,
		"_sql._tcp.nothing.shop.svc.cluster.local":  unknown,
		"db-0.nothing.shop.svc.cluster.local":       unknown,
		"_http._tcp.far.shop.svc.cluster.local":     unknown,
		"db-0.far.shop.svc.cluster.local":           unknown,
		"240-1-33-7.web.default.svc.cluster.local":  unknown,
		"_other._tcp.web.default.svc.cluster.local": unknown,
	} {
		got := table().Look(name)
		if got.Ours != want.Ours || got.Known != want.Known || got.Alias != want.Alias || !slices.Equal(got.Addrs, want.Addrs) || !slices.Equal(got.Hosts, want.Hosts) {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

// A table that was read goes on as it was; the next one has the change.
func TestApplyLeavesTheTableBefore(t *testing.T) {
	before := table()
	after := before.Apply(network.Update{Place: place, Services: []network.Service{{Namespace: "default", Name: "web", Gone: true}}})
	const web = "web.default.svc.cluster.local"
	if !before.Look(web).Known || before.Name(address("240.1.33.7")) != web {
		t.Error("the table before has lost the Service")
	}
	if after.Look(web).Known || after.Name(address("240.1.33.7")) != "" || !after.Look("db.shop.svc.cluster.local").Known {
		t.Error("the table after is not the one before without the Service")
	}
}

func TestNamesOfPodAddresses(t *testing.T) {
	for of, want := range map[string]string{
		"10.244.1.2": "on-0.on.shop.svc.cluster.local", "10.88.0.4": "10-88-0-4.db.shop.svc.cluster.local",
		"10.88.0.3": "", // not ready
		"10.88.0.8": "", // of another host's own network
	} {
		if got := table().Name(address(of)); got != want {
			t.Errorf("%s is called %q, want %q", of, got, want)
		}
	}
}
