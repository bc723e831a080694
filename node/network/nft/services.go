package nft

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/google/nftables"

	"holon/node/network"
)

// inspectEvery is how often a stream of updates is interrupted to see what others have done to the ruleset.
const inspectEvery = 5 * time.Second

// Services is the fast path: the kernel translates the address of a Service to that of a pod. It works in front of the
// proxy, which gets every connection that the kernel does not take or cannot complete. So when it fails, new connections
// are only slower. It is used by one goroutine at a time.
type Services struct {
	// Reaches reports whether the kernel can send packets to a pod. Each inspection asks again about all pods.
	Reaches func(*network.Endpoint) bool

	place      network.Place
	known      network.Services
	table      *dnatTable // nil: the proxy carries everything
	failure    error      // why there is no table
	firewall   string     // the chain that would drop what the table translates
	blocksPods bool       // see Blocked
	inspected  time.Time
}

// Apply brings the kernel up to date. An update without Services makes it inspect the ruleset, and repair the table.
func (s *Services) Apply(u *network.Update) {
	moved := s.place.Local != u.Place.Local || s.place.ProxyOnly != u.Place.ProxyOnly
	if moved {
		_ = s.Close()
	}
	s.place = u.Place
	touched := touchedBy(u, s.known)
	s.known.Learn(u)
	if s.place.ProxyOnly {
		if moved {
			_ = RemoveServices(s.place.Local) // that of an earlier process
		}
		return
	}
	due := moved || u.Whole || len(u.Services) == 0 || time.Since(s.inspected) >= inspectEvery
	if !due && (s.table == nil || s.follow(touched) == nil) {
		return
	}
	if s.failure = s.repair(); s.failure != nil {
		_ = s.Close() // a stale table would send clients to the wrong pods
	}
}

func (s *Services) follow(in scope) error {
	if s.firewall != "" {
		return s.table.follow(nil, in)
	}
	return s.table.follow(planFor(s.place, s.known, in, s.Reaches), in)
}

// repair looks at the host's ruleset, and replaces the table unless it is as this process left it.
func (s *Services) repair() error {
	s.inspected = time.Now()
	if s.table != nil {
		if s.inspect() == nil {
			return nil
		}
		s.forget()
	}
	table, err := newDNATTable(s.place.Local)
	if err != nil {
		return err
	}
	s.table = table
	return s.inspect()
}

func (s *Services) inspect() error {
	chains, err := s.table.hostChains()
	if err != nil {
		return err
	}
	s.firewall = dropsForwarded(chains)
	// In iptables, Podman and holon make an exception for pods as soon as there is one.
	s.blocksPods = dropsForwarded(slices.DeleteFunc(chains, func(c *nftables.Chain) bool { return c.Name == "FORWARD" && c.Table.Name == "filter" })) != ""
	return s.follow(everywhere)
}

// dropsForwarded names a chain that drops forwarded packets by default, unless Podman has made an exception for its pods
// there. An accept in another table cannot overrule it.
func dropsForwarded(chains []*nftables.Chain) string {
	for _, c := range chains {
		ipv4 := c.Table.Family == nftables.TableFamilyIPv4 || c.Table.Family == nftables.TableFamilyINet
		forward := c.Hooknum != nil && *c.Hooknum == *nftables.ChainHookForward
		if !ipv4 || !forward || c.Policy == nil || *c.Policy != nftables.ChainPolicyDrop {
			continue
		}
		if !slices.ContainsFunc(chains, func(o *nftables.Chain) bool { return *o.Table == *c.Table && o.Name == "NETAVARK_FORWARD" }) {
			return fmt.Sprintf("chain %s of table %s", c.Name, c.Table.Name)
		}
	}
	return ""
}

// Blocked reports whether the host's firewall drops what the kernel would translate for pods.
func (s *Services) Blocked() bool { return s.blocksPods }

// Path tells an operator what carries connections to Services, and why.
func (s *Services) Path() string {
	switch {
	case s.place.ProxyOnly:
		return "proxy, because of --service-path proxy"
	case s.table == nil:
		return fmt.Sprintf("proxy, because nftables cannot be used: %v", s.failure)
	case s.firewall != "":
		return fmt.Sprintf("proxy, because the host's firewall drops forwarded packets (%s)", s.firewall)
	}
	return fmt.Sprintf("nftables for %d of %d TCP ports, where the kernel reaches the pods; proxy for the rest",
		s.table.plan.translated(), len(s.table.plan))
}

// HandOver leaves the table to the next process, because open connections need it. If that process has not replaced it
// yet, it is made to take no new connections: an older version would never update it.
func (s *Services) HandOver() {
	if s.table != nil {
		s.table.retire()
	}
	s.forget()
}

// Close removes the table.
func (s *Services) Close() error {
	s.forget()
	if !s.place.Local.IsValid() {
		return nil
	}
	return RemoveServices(s.place.Local)
}

func (s *Services) forget() {
	if s.table != nil {
		_ = s.table.conn.CloseLasting()
		s.table = nil
	}
}

// RemoveServices removes the table for a range of Services, if there is one.
func RemoveServices(local netip.Prefix) error {
	if t := servicesTable(local); hasTable(t) {
		return removeTable(t)
	}
	return nil
}

// servicesTable is named after the range, which tells the nodes of one host apart.
func servicesTable(local netip.Prefix) *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyIPv4, Name: "holon-services-" + local.Addr().String()}
}
