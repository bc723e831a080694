// Package admission asks a cluster's webhooks and policies whether a request may be carried out. The node that a client has asked does
// that, by the configurations that it has. Merges and holon's own writes ask nobody.
package admission

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/webhook"
)

// Request is what somebody wants to do.
type Request struct {
	Operation       admissionv1.Operation
	Kind            *kinds.Kind
	Subresource     string
	Speaks          schema.GroupVersionKind // the kind of Object, if a subresource has one of its own
	Namespace, Name string
	Object, Old     map[string]any
	Options         runtime.Object
	DryRun          bool
	User            rbac.User
	// Tidy gives a patched Object its defaults, or says why it is none of its kind; nil: this request cannot be patched.
	Tidy func(map[string]any) (map[string]any, error)
	Warn func(text string)
	// Skipped, unless it is nil, is told of each webhook that has failed and may be ignored.
	Skipped func(webhook string)
}

// Config is what a Chain needs of its server.
type Config struct {
	Cache  *cache.Cache
	Log    *slog.Logger
	Caller *webhook.Caller
	// Convert gives an object in another version of its kind, and Open a cached one as clients see it.
	Convert func(ctx context.Context, from, to *kinds.Kind, value map[string]any) (map[string]any, error)
	Open    func(*kinds.Kind, cache.Object) (cache.Object, error)
	Allows  func(rbac.User, rbac.Request) bool
}

// Chain is safe for concurrent use.
type Chain struct {
	cfg Config

	mu    sync.Mutex
	marks [len(configuring)]cache.Mark
	rules *rules
}

var configuring = [...]string{state.MutatingWebhooks, state.ValidatingWebhooks, state.AdmissionPolicies, state.AdmissionBindings}

// rules are the configurations of one state of the cache, by name.
type rules struct {
	mutating, validating []*hook
	policies             []*policy
}

// New makes a chain that follows the cache.
func New(cfg Config) *Chain { return &Chain{cfg: cfg, rules: &rules{}} }

func (c *Chain) current() *rules {
	now := c.cfg.Cache.Now()
	var marks [len(configuring)]cache.Mark
	for i, resource := range configuring {
		marks[i] = now.Mark(resource)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if marks != c.marks {
		c.marks, c.rules = marks, c.read(now)
	}
	return c.rules
}

func (c *Chain) read(now *cache.State) *rules {
	r := &rules{}
	for _, config := range typed[admissionregistrationv1.MutatingWebhookConfiguration](c, now, state.MutatingWebhooks) {
		for i := range config.Webhooks {
			h := newHook("mutatingwebhookconfiguration/"+config.Name, valid.AsValidating(&config.Webhooks[i]))
			h.again = kinds.Deref(config.Webhooks[i].ReinvocationPolicy) == admissionregistrationv1.IfNeededReinvocationPolicy
			r.mutating = append(r.mutating, h)
		}
	}
	for _, config := range typed[admissionregistrationv1.ValidatingWebhookConfiguration](c, now, state.ValidatingWebhooks) {
		for _, w := range config.Webhooks {
			r.validating = append(r.validating, newHook("validatingwebhookconfiguration/"+config.Name, w))
		}
	}
	bindings := typed[admissionregistrationv1.ValidatingAdmissionPolicyBinding](c, now, state.AdmissionBindings)
	for _, p := range typed[admissionregistrationv1.ValidatingAdmissionPolicy](c, now, state.AdmissionPolicies) {
		r.policies = append(r.policies, newPolicy(p, bindings))
	}
	return r
}

func typed[T any](c *Chain, now *cache.State, resource string) (all []*T) {
	for _, o := range now.List(resource, "") {
		config := new(T)
		if err := state.Convert(o.Value(), config); err != nil {
			c.cfg.Log.Error("an admission configuration cannot be read, and has no effect", "resource", resource, "name", o.Name, "error", err)
			continue
		}
		all = append(all, config)
	}
	return all
}

// Concerns reports whether some rule names a request, which needs no Object yet. Most clusters have none, and pay nothing more.
// The configurations themselves and holon's own kinds are exempt, so that a broken webhook can be removed and a credential revoked.
func (c *Chain) Concerns(r *Request) bool {
	all := c.current()
	if len(all.mutating)+len(all.validating)+len(all.policies) == 0 || r.Kind.Group == admissionregistrationv1.GroupName || r.Kind.Group == kinds.HolonGroup {
		return false
	}
	set := kinds.In(c.cfg.Cache.Now())
	named := func(h *hook) bool { return h.matcher.names(r, set) != nil }
	return slices.ContainsFunc(all.mutating, named) || slices.ContainsFunc(all.validating, named) ||
		slices.ContainsFunc(all.policies, func(p *policy) bool { return p.matcher.names(r, set) != nil })
}

// Mutate calls the mutating webhooks one after the other, and reports whether they have changed r.Object.
func (c *Chain) Mutate(ctx context.Context, r *Request) (changed bool, err error) {
	hooks, changes := c.current().mutating, 0
	seen := map[*hook]int{} // how many changes there were when each had answered
	for _, second := range []bool{false, true} {
		for _, h := range hooks {
			if at, called := seen[h]; second && (!h.again || !called || at == changes) {
				continue
			}
			called, patched, err := c.mutate(ctx, h, r)
			if err != nil {
				return false, err
			}
			if patched {
				changes++
			}
			if called {
				seen[h] = changes
			}
		}
	}
	return changes > 0, nil
}

// HasWebhooks reports whether there are any.
func (c *Chain) HasWebhooks() bool {
	all := c.current()
	return len(all.mutating)+len(all.validating) > 0
}

// Webhooks reports whether the rules and selectors of some choose a request. It calls none, and leaves out their matchConditions.
func (c *Chain) Webhooks(r *Request) (mutating, validating bool) {
	all, now := c.current(), c.cfg.Cache.Now()
	chooses := func(h *hook) bool {
		as, err := h.matcher.match(r, now)
		return as != nil || err != nil
	}
	return slices.ContainsFunc(all.mutating, chooses), slices.ContainsFunc(all.validating, chooses)
}

// Enforce evaluates the policies.
func (c *Chain) Enforce(ctx context.Context, r *Request) error {
	for _, p := range c.current().policies {
		if err := c.enforce(ctx, p, r); err != nil {
			return err
		}
	}
	return nil
}

// Validate evaluates the policies, and then calls the validating webhooks side by side.
func (c *Chain) Validate(ctx context.Context, r *Request) error {
	if err := c.Enforce(ctx, r); err != nil {
		return err
	}
	all := c.current()
	var calls sync.WaitGroup
	verdicts := make([]verdict, len(all.validating))
	for i, h := range all.validating {
		calls.Go(func() { verdicts[i] = c.consult(ctx, h, r) })
	}
	calls.Wait()
	for i, h := range all.validating {
		if err := c.heed(h, r, &verdicts[i]); err != nil {
			return err
		}
	}
	return nil
}

// view is a request in the version that a rule has named.
type view struct {
	*Request
	as          *kinds.Kind
	object, old map[string]any
}

func (c *Chain) viewOf(ctx context.Context, r *Request, as *kinds.Kind) (v *view, err error) {
	v = &view{r, as, r.Object, r.Old}
	if as == r.Kind || !r.Speaks.Empty() {
		return v, nil
	}
	for _, value := range []*map[string]any{&v.object, &v.old} {
		if *value != nil {
			if *value, err = c.cfg.Convert(ctx, r.Kind, as, *value); err != nil {
				return nil, err
			}
		}
	}
	return v, nil
}

// describe is the request as webhooks and expressions get it, without its objects.
func (v *view) describe() *admissionv1.AdmissionRequest {
	name := func(k *kinds.Kind) (*metav1.GroupVersionKind, *metav1.GroupVersionResource) {
		gvk := k.GroupVersionKind
		if !v.Speaks.Empty() {
			gvk = v.Speaks
		}
		return new(metav1.GroupVersionKind(gvk)), new(metav1.GroupVersionResource(k.GroupVersion().WithResource(k.Plural)))
	}
	kind, resource := name(v.as)
	r := &admissionv1.AdmissionRequest{
		Kind: *kind, Resource: *resource, SubResource: v.Subresource, RequestSubResource: v.Subresource, Name: v.Name, Namespace: v.Namespace,
		Operation: v.Operation, UserInfo: authenticationv1.UserInfo{Username: v.User.Name, Groups: v.User.Groups}, DryRun: &v.DryRun,
		Options: runtime.RawExtension{Object: v.Options},
	}
	r.RequestKind, r.RequestResource = name(v.Kind)
	return r
}
