package real

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

func TestTheOperatorCloudNativePGKeepsOnePrimary(t *testing.T) {
	made := operatorsMade(t)
	b := newBank(t, 3, postgres, testenv.Bin("_real/store"))
	b.load("cnpg", "/manager")
	b.found()
	b.install(made+"/cnpg/releases/cnpg-1.30.2.yaml", `(image|value): \S+/cloudnative-pg:[\d.]+`, "$1: localhost/cnpg:test",
		"imagePullPolicy: Always", "imagePullPolicy: IfNotPresent", `limits:\s+cpu: 100m`, "limits:")
	b.run(b.nodes[0], "rollout", "status", "-n", "cnpg-system", "deployment/cnpg-controller-manager")
	b.install("testdata/operators/postgres.yaml")
	b.shows("cluster/db", ".spec.postgresql.parameters", "wal_level") // from its mutating webhook
	const tooMany = `{"spec": {"postgresql": {"synchronous": {"number": 3}}}}`
	if _, err := b.nodes[1].Holon(t.Context(), "", "patch", "cluster/db", "--type", "merge", "-p", tooMany); err == nil || !strings.Contains(err.Error(), "denied the request") {
		t.Errorf("more synchronous replicas than there are: %v", err)
	}
	primary := b.healthyCluster()
	b.open("CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")
	watch := b.watchPrimaries(`{"cnpg.io/podRole": "instance"}`)
	for _, blow := range []struct {
		name   string
		strike func()
	}{
		{"a power cut", func() { b.cut(primary) }},
		{"a split", func() {
			b.sever(primary, b.besides(primary)...)
		}},
	} {
		b.kept()
		began, before := time.Now(), primary
		blow.strike()
		b.await("another primary", func(context.Context) error { return watch.leadsBesides(before) })
		b.kept()
		t.Logf("%s: commits again after %.0f s", blow.name, time.Since(began).Seconds())
		time.Sleep(stranded)
		b.mend()
		primary = b.healthyCluster()
		b.kept()
		if order := watch.take(primary); !slices.Equal(order, []string{before.Name, primary.Name}) {
			t.Errorf("%s: the primaries were seen in the order %v, want %s and then only %s", blow.name, order, before.Name, primary.Name)
		}
	}
	t.Logf("%d commits were acknowledged", len(b.acknowledged()))
}

// healthyCluster waits for three instances that stream, and returns the host of the primary.
func (b *bank) healthyCluster() *hosts.Host {
	b.t.Helper()
	b.until("two replicas stream", "[2]", func(ctx context.Context) (string, error) {
		rows, err := b.query(ctx, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")
		return fmt.Sprint(rows), err
	})
	b.shows("cluster/db", ".status.phase", "Cluster in healthy state")
	h, err := b.fabric.Host(b.run(b.nodes[2], "get", "pods", "-l", "cnpg.io/instanceRole=primary", "-o", "jsonpath={.items[*].spec.nodeName}"))
	b.check(err)
	return h
}

// primaries asks each host's own instance, again and again, whether it is a primary. It hears both sides of a split.
type primaries struct {
	mu    sync.Mutex
	order []string // of the hosts that said so; one that says it after another one is listed again
}

func (b *bank) watchPrimaries(selector string) *primaries {
	const port = 30433
	b.must("a Service for each host's own instance", func(ctx context.Context) error {
		_, err := b.nodes[0].Holon(ctx, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "own"}, "spec": {"type": "NodePort",
			"externalTrafficPolicy": "Local", "publishNotReadyAddresses": true, "selector": %s,
			"ports": [{"port": 5432, "nodePort": %d}]}}`, selector, port), "apply", "-f", "-")
		return err
	})
	p, ctx := &primaries{}, b.t.Context()
	for _, h := range b.nodes {
		door := netip.AddrPortFrom(h.Address(), port).String()
		b.writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(knockEvery) {
				_ = b.connect(ctx, door, time.Second, func(query session) error { // one that does not answer is no primary
					for ; ; time.Sleep(knockEvery) {
						rows, err := query("SELECT pg_is_in_recovery()")
						if err != nil {
							return err
						} else if rows[0] == "f" {
							p.saw(h)
						}
					}
				})
			}
		})
	}
	b.await("a primary is seen", func(context.Context) error { return p.leadsBesides(b.visitor) })
	return p
}

func (p *primaries) saw(h *hosts.Host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.order = slices.Compact(append(p.order, h.Name))
}

func (p *primaries) leadsBesides(h *hosts.Host) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(p.order, func(name string) bool { return name != h.Name }) {
		return fmt.Errorf("the primaries were %v", p.order)
	}
	return nil
}

// take returns what was seen, and begins anew with the present primary.
func (p *primaries) take(now *hosts.Host) (order []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	order, p.order = p.order, []string{now.Name}
	return order
}
