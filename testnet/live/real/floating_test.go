package real

import (
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/testnet/live/hosts"
)

// floating is a site with nginx and dnsmasq behind a floating address.
type floating struct {
	*site
	address netip.Addr
}

// TestAnAddressOutlivesItsMachines takes one cluster through the good and bad days of a floating address.
func TestAnAddressOutlivesItsMachines(t *testing.T) {
	bare, _ := newBareSite(t, 0)
	s := floating{bare, netip.MustParseAddr("10.77.200.1")}
	n1, token := s.nodes[0], ""
	for i, h := range append(slices.Clone(s.nodes), s.visitor) {
		s.root(h, fmt.Sprintf("ip address add fd77::%d/64 dev eth0 nodad", i+1))
	}
	for _, h := range s.nodes {
		s.must("start "+h.Name, func(ctx context.Context) error { return h.Start(ctx, token) })
		if h == n1 {
			token = s.run(n1, "token", "create", "--uses", "2")
		}
	}
	s.until("all are ready", "True True True", holon(n1, "get", "nodes", "-o", `jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`))
	s.refuses("192.0.2.7", "is in no node's subnet")
	s.refuses(s.nodes[1].Address().String(), "is the own address of n2")
	s.run(n1, "address", "add", s.address.String(), "--timeout", patience.String())
	manifest, _ := filepath.Abs("testdata/floating.yaml")
	s.run(n1, "apply", "-f", manifest)
	s.run(n1, "rollout", "status", "deploy/web")
	s.served()
	s.until("why names the holder", s.holder().Name+" holds it", holon(n1, "why", "service/web"))

	s.anotherDeviceKeepsItsAddress()
	s.staysThroughACrashAndAnUpdate()
	s.movesWithADrain()
	s.followsTheCable()
	s.hasOneHolderWithoutTheMesh()
	s.outlivesTwoOfThree()
}

func (s floating) refuses(address, words string) {
	s.t.Helper()
	s.until("holon refuses "+address, words, func(ctx context.Context) (string, error) {
		_, err := s.nodes[0].Holon(ctx, "", "address", "add", address)
		if err == nil {
			s.t.Fatalf("%s was accepted", address)
		}
		return err.Error(), nil
	})
}

func (s floating) fetch(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return s.visitor.Fetch(ctx, "http://"+s.address.String())
}

func (s floating) served() {
	s.t.Helper()
	s.until("nginx answers", "hello", s.fetch)
	s.until("dnsmasq answers", "192.0.2.80", func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		found, err := s.visitor.Lookup(ctx, s.address, "blog.lan")
		return found.String(), err
	})
}

// holder waits until exactly one host has the address, and it is none of some.
func (s floating) holder(not ...*hosts.Host) (one *hosts.Host) {
	s.t.Helper()
	s.until("one host holds "+s.address.String(), "yes", func(ctx context.Context) (string, error) {
		holders, err := hosts.Holders(ctx, s.nodes, s.address)
		if len(holders) != 1 || slices.Contains(not, holders[0]) {
			return fmt.Sprint(len(holders), " do"), err
		}
		one = holders[0]
		return "yes", nil
	})
	return one
}

// losesNothing asks for pages without a pause while something is done.
func (s floating) losesNothing(what string, do func()) {
	s.t.Helper()
	var asked int
	var failures []error
	var asking sync.WaitGroup
	enough, stop := context.WithCancel(s.t.Context())
	defer asking.Wait()
	defer stop()
	asking.Go(func() {
		for ; enough.Err() == nil; time.Sleep(5 * time.Millisecond) {
			asked++
			if _, err := s.fetch(s.t.Context()); err != nil {
				failures = append(failures, err)
			}
		}
	})
	do()
	stop()
	asking.Wait()
	if s.t.Logf("%s: %d of %d new connections failed", what, len(failures), asked); len(failures) > 0 {
		s.t.Errorf("the first of them: %v", failures[0])
	}
}

// anotherDeviceKeepsItsAddress uses IPv6, since all else here is IPv4.
func (s floating) anotherDeviceKeepsItsAddress() {
	n1, taken := s.nodes[0], floating{s.site, netip.MustParseAddr("fd77::200")}
	s.root(s.visitor, "ip address add fd77::200/64 dev eth0 nodad")
	s.run(n1, "address", "add", "fd77::200", "--timeout", "0")
	s.until("status warns", "fd77::200: another device", sentences(n1))
	if holders, err := hosts.Holders(s.t.Context(), s.nodes, taken.address); err != nil || len(holders) > 0 {
		s.t.Errorf("%d nodes hold the visitor's address: %v", len(holders), err)
	}
	s.root(s.visitor, "ip address del fd77::200/64 dev eth0")
	holder := taken.holder()
	s.until("the API answers there", "401", shell(s.visitor, "curl -gsk -o /dev/null -w %%{http_code} https://[fd77::200]:6443/api"))
	s.run(n1, "address", "rm", "fd77::200")
	s.until("the holder lets it go", "gone", shell(holder, "ip address | grep fd77::200 || echo gone"))
}

func (s floating) staysThroughACrashAndAnUpdate() {
	holder := s.holder()
	other := s.nodes[(slices.Index(s.nodes, holder)+1)%len(s.nodes)]
	s.must("kill the holder's daemon", holder.Kill)
	s.until(other.Name+" leaves the address alone", holder.Name+" is out of reach, but still answers", holon(other, "address", "ls"))
	s.served()
	s.must("start it again", func(ctx context.Context) error { return holder.Start(ctx, "") })
	s.until("it is back", holder.Name+" holds it", holon(other, "address", "ls"))

	s.losesNothing("an update of the holder", func() {
		s.must("stop the holder's daemon", holder.Stop)
		holder.Program = filepath.Join(filepath.Dir(s.made), "holon-next")
		s.must("start the next version", func(ctx context.Context) error { return holder.Start(ctx, "") })
		s.until("its network process has taken over", "1 next", shell(holder, `pgrep -af ' [n]etwork /' | awk '{ n++; v = $NF } END { print n, v }'`))
		s.until("it is back", holder.Name+" holds it", holon(holder, "address", "ls"))
	})
	if now := s.holder(); now != holder {
		s.t.Errorf("the address has moved from %s to %s", holder.Name, now.Name)
	}
	if shown := s.run(other, "get", "node", holder.Name, "-o", "jsonpath={.status.addresses}"); strings.Contains(shown, s.address.String()) {
		s.t.Errorf("%s takes the floating address for its own: %s", holder.Name, shown)
	}
}

func (s floating) movesWithADrain() {
	holder := s.holder()
	s.losesNothing("a drain of the holder", func() {
		s.run(holder, "drain", holder.Name)
		s.holder(holder)
	})
	s.served()
	s.run(holder, "uncordon", holder.Name)
}

// followsTheCable begins as systemd-networkd does when it restarts: it removes the addresses that it does not know.
func (s floating) followsTheCable() {
	holder := s.holder()
	s.root(holder, "ip address del "+s.address.String()+"/32 dev eth0")
	s.served()
	holder = s.holder()
	s.until("the holder calls from its own address", "src "+holder.Address().String(), shell(holder, "ip route get %s", s.visitor.Address()))
	s.must("pull the holder's cable", holder.LinkDown)
	s.holder(holder)
	s.served()
	s.must("plug it in", holder.LinkUp)
	s.until("it is back", "Every member is reachable", holon(holder, "status"))
	s.holder()
}

// hasOneHolderWithoutTheMesh cuts the LAN until each node holds the address, and then mends it for all but the mesh.
func (s floating) hasOneHolderWithoutTheMesh() {
	s.must("cut the LAN", func(ctx context.Context) error {
		return s.fabric.Partition(ctx, []string{"n1"}, []string{"n2"}, []string{"n3"})
	})
	s.until("each node holds the address on its own link", "3", func(ctx context.Context) (string, error) {
		holders, err := hosts.Holders(ctx, s.nodes, s.address)
		return fmt.Sprint(len(holders)), err
	})
	for _, h := range s.nodes {
		s.root(h, `nft 'add table inet cut; add chain inet cut in { type filter hook input priority -400; }; `+
			`add rule inet cut in iifname eth0 ip saddr 10.77.0.1-10.77.0.3 drop; add rule inet cut in iifname eth0 meta nfproto ipv6 drop'`)
	}
	s.must("mend the LAN", s.fabric.Heal)
	holder := s.holder()
	s.served()
	s.until("the mesh is still cut", "1 of 3 counted", holon(holder, "status"))
	for _, h := range s.nodes {
		s.root(h, "nft delete table inet cut")
	}
	s.until("the mesh is whole", "Every member is reachable", holon(holder, "status"))
}

func (s floating) outlivesTwoOfThree() {
	for range 2 {
		holder := s.holder()
		s.must("pull the cable of "+holder.Name, holder.LinkDown)
		s.must("cut its power", holder.PowerCut)
		s.served()
	}
	last := s.holder()
	s.must("holon down", last.Down)
	if left, err := last.Footprint(s.t.Context()); err != nil || strings.Contains(fmt.Sprint(left), s.address.String()) || strings.Contains(fmt.Sprint(left), "holon-") {
		s.t.Errorf("after 'holon down' the host has (%v):\n%s", err, strings.Join(left, "\n"))
	}
}
