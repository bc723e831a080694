package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/network"
	"holon/node/network/agent"
	"holon/runtime"
)

// firewall is a slow data path that keeps the policy.
type firewall struct {
	policy atomic.Pointer[network.Policy]
	told   atomic.Int64
	broken atomic.Bool
}

func (*firewall) CanEnforce() error { return nil }

func (f *firewall) Apply(_ context.Context, u network.Update) ([]network.Problem, error) {
	if u.Policy == nil {
		return nil, nil
	}
	time.Sleep(time.Second)
	if f.told.Add(1); f.broken.Load() {
		return []network.Problem{{Policy: true, Text: "no room for rules"}}, nil
	}
	f.policy.Store(u.Policy)
	return nil, nil
}

// bridged is a runtime with one address for pods, which it lists before containers start, as Podman does.
type bridged struct {
	runtime.Runtime
	sandbox  atomic.Pointer[runtime.Spec]
	starting func()
}

const bridgedIP = "10.88.0.2"

func (b *bridged) Info(context.Context) (runtime.Info, error) {
	return runtime.Info{Name: "sim", Routable: true}, nil
}

func (b *bridged) Pods(ctx context.Context) ([]runtime.Status, error) {
	pods, err := b.Runtime.Pods(ctx)
	if s := b.sandbox.Load(); s != nil && len(pods) == 0 {
		pods = []runtime.Status{{ID: s.ID, Namespace: s.Namespace, Name: s.Name, UID: s.UID, Slot: s.Slot}}
	}
	for i := range pods {
		pods[i].IP = bridgedIP
	}
	return pods, err
}

func (b *bridged) EnsurePod(ctx context.Context, spec runtime.Spec) error {
	b.sandbox.Store(&spec)
	if err := spec.Protect(ctx, bridgedIP); err != nil {
		return err
	}
	b.starting()
	return b.Runtime.EnsurePod(ctx, spec)
}

func (m *member) denyAll() {
	spec := map[string]any{"podSelector": map[string]any{}, "policyTypes": []any{"Ingress"}}
	if err := m.create(state.NetworkPolicies, "deny", map[string]any{"spec": spec}); err != nil {
		m.c.t.Fatal(err)
	}
}

func TestPoliciesAreInForceBeforeAPodStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f firewall
		isolated := func() {
			if p := f.policy.Load(); p == nil || !slices.ContainsFunc(p.Pods, func(p network.Pod) bool {
				return p.Address.String() == bridgedIP && p.Routed && p.Ingress.Isolated()
			}) {
				t.Errorf("the pod runs, and the policy is %+v", p)
			}
		}
		c := newClusterOf(t, 1, func(m *member) {
			// A real socket would stop the bubble's clock, so its place is taken.
			if err := os.MkdirAll(filepath.Join(m.dir, agent.FarSocketName, "taken"), 0o700); err != nil {
				t.Fatal(err)
			}
			m.configure = func(cfg *Config) { cfg.Network, cfg.Runtime = &f, &bridged{Runtime: cfg.Runtime, starting: isolated} }
		})
		defer c.close()
		m := c.nodes[0]
		if time.Sleep(time.Minute); f.told.Load() != 1 {
			t.Errorf("without policies the data path was told %d, want the empty one", f.told.Load())
		}
		f.broken.Store(true)
		m.denyAll()
		if err := m.create(state.Deployments, "web", deployment(1)); err != nil {
			t.Fatal(err)
		}
		c.await("the pod says what it waits for", func() bool { return len(m.log.lines("its NetworkPolicies", "no room for rules")) > 0 })
		f.broken.Store(false)
		c.await("the pod is ready", func() bool { return len(m.readyPods()) == 1 })
		m.down()
		m.up()
		for range 60 {
			time.Sleep(time.Second / 2)
			isolated()
		}
	})
}

func TestUnprotectedPodsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		defer c.close()
		m := c.nodes[0]
		c.runWeb(1)
		m.denyAll()
		why := fmt.Sprint(m.Why(t.Context(), cache.Key{Resource: state.Deployments, Namespace: "default", Name: "web"}))
		for _, text := range []string{why, fmt.Sprint(m.Status(t.Context()))} {
			if !strings.Contains(text, "n1 cannot enforce NetworkPolicies: its ") || !strings.Contains(text, "until deleted: default/web-") {
				t.Errorf("it says %s", text)
			}
		}
	})
}
