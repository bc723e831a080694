package real

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// A node of three was away, and comes back behind a link like that of a satellite.
func TestANodeCatchesUpOverAThinLink(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	const behind = "n3 answers, but is behind"
	thin := hosts.Shape{BitsPerSecond: 64_000, Delay: 600 * time.Millisecond, Loss: 0.02, Queue: 2 * time.Second}
	for _, c := range []struct {
		name        string
		count, size int
		tcp         bool
	}{
		{name: "many objects", count: 40, size: 10_000},
		{name: "one large object", count: 1, size: 600_000},
		{name: "over TCP", count: 2, size: 300_000, tcp: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSiteOf(t, hosts.Config{Hosts: 3})
			office, shop := s.nodes[0], s.nodes[2]
			for _, h := range s.nodes {
				h.Profile = "edge"
			}
			s.must("found a cluster", s.fabric.Found)
			s.until("all is well", "No problems", holon(office, "status"))
			s.must("stop the shop", shop.Stop)
			s.must("write", func(ctx context.Context) error {
				_, err := office.Holon(ctx, prices(c.count, c.size), "create", "-f", "-")
				return err
			})
			if c.tcp {
				s.root(shop, `nft 'add table inet udp_off; add chain inet udp_off out { type filter hook output priority 0; }; add rule inet udp_off out oifname eth0 meta l4proto udp drop'
					nft 'add chain inet udp_off in { type filter hook input priority 0; }; add rule inet udp_off in iifname eth0 meta l4proto udp drop'`)
			}
			s.until("the shop is missed", "is unreachable", holon(office, "status")) // and no frame waits for it any more
			link, err := shop.Narrow(t.Context(), thin)
			s.check(err)
			defer func() { s.check(link.Close(context.Background())) }()

			verdicts := func() (count int) {
				for _, h := range s.nodes {
					n, err := h.Said("NodeUnreachable")
					s.check(err)
					count += n
				}
				return count
			}
			began, before, named := time.Now(), verdicts(), false
			s.check(shop.Start(t.Context(), ""))
			testenv.Within(t, 10*time.Minute, "the shop has caught up", func() error {
				time.Sleep(time.Second)
				status, _ := office.Holon(t.Context(), "", "status")
				named = named || strings.Contains(status, behind)
				out, err := shop.Holon(t.Context(), "", "get", "configmaps", "-o", "name")
				if has := strings.Count(out, "prices-"); has != c.count {
					return fmt.Errorf("it has %d objects after %d bytes: %v", has, link.Down.Load(), err)
				}
				return nil
			})
			took := time.Since(began)
			testenv.Eventually(t, "it is not called behind any more", func() error {
				if status, err := office.Holon(t.Context(), "", "status"); err != nil || strings.Contains(status, behind) {
					return fmt.Errorf("%s%v", status, err)
				}
				return nil
			})
			missing, down := int64(c.count*c.size), link.Down.Load()
			t.Logf("%d bytes were missing; in %v, %d were sent to the shop, %.2f times as many, and %d by it; it was called behind: %v",
				missing, took.Round(time.Second), down, float64(down)/float64(missing), link.Up.Load(), named)
			if down > 2*missing {
				t.Error("that is more than twice")
			}
			if verdicts() != before {
				t.Error("a node was called unreachable meanwhile")
			}
		})
	}
}

// prices are ConfigMaps that do not compress below their size.
func prices(count, size int) (manifests string) {
	for range count {
		list := make([]byte, size)
		rand.Read(list)
		text, _ := json.Marshal(map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"generateName": "prices-"}, "binaryData": map[string]any{"list": list},
		})
		manifests += "---\n" + string(text) + "\n"
	}
	return manifests
}
