package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/host"
	"holon/node/network"
	"holon/node/network/policy"
	"holon/runtime"
)

const (
	policyPause    = 50 * time.Millisecond // lets changes that come together be compiled as one
	protectPoll    = 10 * time.Millisecond
	protectTimeout = 30 * time.Second // for the data path to enforce the policies of a new pod
)

// policyKinds are those that a network.Policy is compiled from.
var policyKinds = [...]string{state.NetworkPolicies, state.Namespaces, state.Pods, state.Nodes}

// policies is what this node makes of NetworkPolicies. It takes the addresses of its own pods from the runtime: Pod
// objects have them only after the containers have started, and may be gone before those have stopped.
type policies struct {
	mu        sync.Mutex
	sandboxes map[runtime.RunID]sandbox // nil until the runtime has answered
	changes   uint64                    // counts those of sandboxes
	reader    policyReader
	latest    *compiledPolicy
	applied   *compiledPolicy // what the data path was told last
	failure   error           // why it does not enforce that
}

// sandbox is the network of a pod on this node.
type sandbox struct {
	namespace, name, uid, ip string
	announced                uint64 // policies.changes when Protect added it
}

// compiledPolicy never changes.
type compiledPolicy struct {
	*network.Policy
	judge *network.Judge
	pods  []policy.Pod // that Policy.Pods were made of, in the same order
	from  policySources
}

// policySources differ if the policy may. They are zero while there are no NetworkPolicies.
type policySources struct {
	marks     [len(policyKinds)]cache.Mark
	sandboxes uint64
}

// sources is called with p.mu held.
func (p *policies) sources(now *cache.State) (from policySources) {
	if len(now.List(state.NetworkPolicies, "")) == 0 {
		return from
	}
	for i, resource := range policyKinds {
		from.marks[i] = now.Mark(resource)
	}
	from.sandboxes = p.changes
	return from
}

// policy compiles anew if anything has changed. It is nil while this node knows too little after its start: the data path
// goes on with what it was told last.
func (c *Carrier) policy() *compiledPolicy {
	select {
	case <-c.begun:
	default:
		return nil
	}
	host := c.cfg.Host.Current()
	p := &c.policies
	p.mu.Lock()
	defer p.mu.Unlock()
	now := c.cfg.Cache.Now()
	switch from := p.sources(now); {
	case p.latest != nil && p.latest.from == from:
	case from == policySources{}:
		p.latest, p.reader = &compiledPolicy{Policy: &network.Policy{}}, policyReader{}
	case p.sandboxes != nil:
		cluster, err := p.reader.read(now, c.cfg.Node, &host, p.sandboxes)
		if err != nil {
			c.cfg.Log.Warn("NetworkPolicies stay as they were compiled last", "error", err)
			break
		}
		next := policy.Compile(cluster)
		if p.latest != nil && reflect.DeepEqual(next, p.latest.Policy) {
			next = p.latest.Policy // so it is not sent again
		}
		p.latest = &compiledPolicy{next, network.NewJudge(next, host.Network), cluster.Pods, from}
	}
	return p.latest
}

// applyWithPolicy hands an update to the data path together with the policy of this moment, so that no Service leads to
// a pod that the policy does not know. Only carryServices calls it.
func (c *Carrier) applyWithPolicy(ctx context.Context, u network.Update) ([]network.Problem, error) {
	p, next := &c.policies, c.policy()
	if next != nil && (p.applied == nil || p.applied.Policy != next.Policy || p.failure != nil) {
		u.Policy = next.Policy
	}
	problems, err := c.cfg.Network.Apply(ctx, u)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.applied, p.failure = next, err
	if i := slices.IndexFunc(problems, func(o network.Problem) bool { return o.Policy }); i >= 0 {
		p.failure = errors.New(problems[i].Text)
	}
	return problems, err
}

// followPolicies wakes carryServices when objects have changed that the policy is made of.
func (c *Carrier) followPolicies(ctx context.Context) {
	if !c.AwaitServices(ctx) {
		return
	}
	for {
		changed := c.cfg.Cache.Changed()
		c.refreshPolicy()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		if !host.Sleep(ctx, policyPause) {
			return
		}
	}
}

// refreshPolicy wakes carryServices if the data path is behind.
func (c *Carrier) refreshPolicy() {
	p := &c.policies
	p.mu.Lock()
	behind := p.applied == nil || p.applied != p.latest || p.applied.from != p.sources(c.cfg.Cache.Now())
	p.mu.Unlock()
	if behind && c.cfg.Network != nil {
		c.Tell(&network.Update{})
	}
}

// ListPods asks the runtime for its pods, and notes their addresses.
func (c *Carrier) ListPods(ctx context.Context) ([]runtime.Status, error) {
	p := &c.policies
	p.mu.Lock()
	began := p.changes
	p.mu.Unlock()
	pods, err := c.cfg.Runtime.Pods(ctx)
	if err != nil {
		return nil, err
	}
	seen := make(map[runtime.RunID]sandbox, len(pods))
	for i := range pods {
		if s := &pods[i]; s.IP != "" {
			seen[s.ID] = sandbox{namespace: s.Namespace, name: s.Name, uid: s.UID, ip: s.IP}
		}
	}
	p.mu.Lock()
	for id, s := range p.sandboxes {
		if s.announced > began { // the list may be older
			seen[id] = s
		}
	}
	if p.sandboxes == nil || !maps.Equal(seen, p.sandboxes) {
		p.sandboxes, p.changes = seen, p.changes+1
	}
	p.mu.Unlock()
	c.refreshPolicy()
	return pods, nil
}

// Protect returns when the data path enforces the policies of a pod at its address; its containers start only then. A pod
// that none selects waits, too, or its first connections to those that expect it would be denied.
func (c *Carrier) Protect(ctx context.Context, spec *runtime.Spec, ip string) error {
	able := c.cfg.Host.Current().Enforcement.Able
	if !able || spec.HostNetwork || len(c.cfg.Cache.Now().List(state.NetworkPolicies, "")) == 0 {
		return nil
	}
	address, err := netip.ParseAddr(ip)
	if err != nil || !address.Is4() {
		return fmt.Errorf("NetworkPolicies need an IPv4 address, and the pod has %q", ip)
	}
	p := &c.policies
	p.mu.Lock()
	p.changes++
	announced := p.changes
	p.sandboxes[spec.ID] = sandbox{spec.Namespace, spec.Name, spec.UID, ip, announced} // no order comes before the first list
	p.mu.Unlock()
	c.refreshPolicy()
	ctx, cancel := context.WithTimeout(ctx, protectTimeout)
	defer cancel()
	pod := network.Party{Node: c.cfg.Node, Namespace: spec.Namespace, Pod: spec.Name, Address: address}
	for {
		done, err := p.protects(pod, announced)
		if done && err == nil || len(c.cfg.Cache.Now().List(state.NetworkPolicies, "")) == 0 {
			return nil
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return fmt.Errorf("its NetworkPolicies are not in force (see holon status): %w", err)
		}
		time.Sleep(protectPoll)
	}
}

// protects reports whether the data path was told of a pod, and fails if that is isolated and telling was in vain.
func (p *policies) protects(pod network.Party, announced uint64) (told bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.applied == nil || p.applied.from.sandboxes < announced {
		return false, nil
	}
	i := slices.IndexFunc(p.applied.pods, func(o policy.Pod) bool { return o.Party == pod && !o.Unknown })
	if i < 0 || !p.applied.Pods[i].Routed { // its predecessor at that address may still be listed
		return false, nil
	}
	if made := &p.applied.Pods[i]; made.Ingress.Isolated() || made.Egress.Isolated() {
		return true, p.failure
	}
	return true, nil
}
