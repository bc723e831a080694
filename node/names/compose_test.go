package names

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"holon/node/network"
)

func TestNamesOfComposeProjects(t *testing.T) {
	service := func(project, name string, aliases []string, hosts ...byte) network.Service {
		s := network.Service{Namespace: hyphens(project), Name: name, Project: project, Aliases: aliases}
		for _, host := range hosts {
			s.Endpoints = append(s.Endpoints, network.Endpoint{Address: netip.AddrFrom4([4]byte{10, 88, 0, host}), Ready: true, Near: network.SameNode})
		}
		return s
	}
	plain := service("", "web", nil, 9)
	plain.Namespace = "dev"
	gone, far := service("blog", "old", nil, 2), service("blog", "far", nil, 8)
	gone.Endpoints[0].Ending, far.Endpoints[0].Near = true, network.Elsewhere
	table := (&Table{}).Apply(network.Update{Place: place, Whole: true, Services: []network.Service{
		service("my_shop", "proxy", nil, 2), service("my_shop", "api", []string{"api.example.com"}, 3, 4), service("my_shop", "my-db", []string{"api"}, 5),
		service("my_shop", "off", nil), service("blog", "api", nil, 6), plain, gone, far,
	}})
	const outside, unknown = "outside", "unknown"
	for _, c := range []struct{ client, name, want string }{
		{"10.88.0.2", "proxy", "[2]"},
		{"10.88.0.2", "API", "[3 4 5]"},
		{"10.88.0.2", "my_db", "[5]"},
		{"10.88.0.2", "api.example.com", "[3 4]"},
		{"10.88.0.2", "my_db.my_shop_default", "[5]"},
		{"10.88.0.2", "my_shop-api-2", "[4]"},
		{"10.88.0.2", "my_shop_my_db_1", "[5]"},
		{"10.88.0.2", "my_shop-api-3", unknown},
		{"10.88.0.2", "off", unknown},
		{"10.88.0.2", "api.blog", "[6]"},
		{"10.88.0.2", "old", outside},
		{"10.88.0.2", "nas", outside},
		{"10.88.0.2", "web.dev", outside}, // no Compose service, so a name of the internet
		{"10.88.0.2", "", outside},
		{"10.88.0.6", "api", "[6]"},
		{"10.88.0.6", "api.example.com", outside},
		{"10.88.0.8", "api", outside}, // that address is another node's
		{"10.88.0.9", "web", outside},
	} {
		a, got := table.LookFor(address(c.client), c.name), outside
		var hosts []int
		for _, one := range a.Addrs {
			hosts = append(hosts, int(one.As4()[3]))
		}
		if slices.Sort(hosts); a.Known {
			got = fmt.Sprint(hosts)
		} else if a.Ours {
			got = unknown
		}
		if got != c.want {
			t.Errorf("%s asks for %q: %s, want %s", c.client, c.name, got, c.want)
		}
	}
}

func TestLastingAddressesAndNeighbours(t *testing.T) {
	service := func(project, name string, host byte, networks ...string) network.Service {
		return network.Service{
			Namespace: project, Name: name, Project: project, Networks: networks, Lasting: netip.AddrFrom4([4]byte{10, 96, 1, host}),
			Endpoints: []network.Endpoint{{Address: netip.AddrFrom4([4]byte{10, 88, 0, host}), Ready: true, Near: network.SameNode}},
		}
	}
	waiting, impostor := service("shop", "waiting", 4), service("blog", "impostor", 8, "proxy")
	waiting.Endpoints, impostor.Aliases = nil, []string{"bank.example", "short"}
	services := []network.Service{
		service("shop", "web", 2, "proxy"), service("shop", "db", 3), waiting, service("shop", "untranslated", 5),
		service("blog", "wiki", 6, "proxy"), service("blog", "private", 7, "blog_default"), impostor, service("blog", "db", 9, "proxy"),
	}
	translated := map[netip.Addr][]netip.Addr{}
	for _, s := range services {
		if s.Name != "untranslated" {
			translated[place.Here(s.Lasting)] = nil
		}
	}
	table := (&Table{}).Apply(network.Update{Place: place, Whole: true, Services: services}).Translating(translated)
	lasting := func(host byte) string {
		return fmt.Sprint([]netip.Addr{place.Here(netip.AddrFrom4([4]byte{10, 96, 1, host}))})
	}
	for name, want := range map[string]string{
		"db": lasting(3), "db.shop.svc.cluster.local": lasting(3), "shop-db-1": lasting(3), "waiting": lasting(4),
		"web": "[10.88.0.2]", "tasks.db": "[10.88.0.3]", "untranslated": "[10.88.0.5]",
		"wiki": lasting(6), "wiki.shop.svc.cluster.local": lasting(6), "short": lasting(8), "private": "[]", "bank.example": "[]",
	} {
		if got := fmt.Sprint(table.LookFor(address("10.88.0.2"), name).Addrs); got != want {
			t.Errorf("web asks for %s: %s, want %s", name, got, want)
		}
	}
}
