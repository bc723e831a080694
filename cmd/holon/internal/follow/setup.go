package follow

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// madeForLabel is on the account, the binding and the Secret that this command made, so that rm removes no others.
const madeForLabel = "holon.dev/made-for-source"

// helper is one of those.
type helper struct {
	client.Resource
	namespace, name string
}

func (h helper) path() string { return h.Path(h.namespace, h.name) }

func helpersOf(g *state.GitSource) (account, binding, secret helper) {
	name := "follow-" + g.Name
	binding = helper{client.MustResource("rolebindings"), g.Namespace, name}
	if g.Namespace == homeNamespace {
		binding = helper{client.MustResource("clusterrolebindings"), "", "holon-" + name}
	}
	return helper{client.MustResource("serviceaccounts"), g.Namespace, name}, binding, helper{client.MustResource("secrets"), g.Namespace, name}
}

func variablesOf(g *state.GitSource) helper {
	return helper{client.MustResource("secrets"), g.Namespace, "follow-" + g.Name + ".env"}
}

// setUp writes a source, after what it needs.
func setUp(ctx context.Context, a *client.App, c *client.Client, g *state.GitSource, credentials, variables map[string][]byte) error {
	account, binding, secret := helpersOf(g)
	makesAccount := g.Spec.ServiceAccountName == ""
	if g.Spec.ServiceAccountName = cmp.Or(g.Spec.ServiceAccountName, account.name); len(credentials) > 0 {
		g.Spec.SecretName = secret.name
	}
	if variables != nil {
		g.Spec.EnvSecretName = variablesOf(g).name
	}
	write := client.Request{Method: http.MethodPost, Path: sources.Path(g.Namespace, "")}
	if g.UID != "" {
		write = client.Request{Method: http.MethodPut, Path: sources.Path(g.Namespace, g.Name)}
	}
	g.ResourceVersion, g.Status = "", state.GitSourceStatus{} // nodes write the status all the time
	if err := ensureNamespace(ctx, c); err != nil {
		return err
	}
	trial := write
	trial.Query = url.Values{"dryRun": {"All"}}
	if g.Spec.NeedsValuesLevel() {
		trial.Query.Set("fieldValidation", "Strict") // an older node would drop those fields, and apply the branch without them
	}
	if err := c.Send(ctx, trial, g); err != nil { // so that a mistake leaves no account behind
		return err
	}
	if makesAccount {
		role, reach := "admin", "namespace "+g.Namespace
		if g.Namespace == homeNamespace {
			role, reach = "cluster-admin", "the cluster"
		}
		if err := account.put(ctx, c, g, map[string]any{}); err != nil {
			return err
		}
		err := binding.put(ctx, c, g, map[string]any{
			"roleRef":  map[string]string{"apiGroup": binding.Group, "kind": "ClusterRole", "name": role},
			"subjects": []map[string]string{{"kind": "ServiceAccount", "namespace": g.Namespace, "name": account.name}},
		})
		if err != nil {
			return fmt.Errorf("%w; name an account that exists with --service-account", err)
		}
		term.Fprintf(a.Err, "Whoever can push to it may do everything in %s, as the ServiceAccount %s/%s.\n", reach, g.Namespace, account.name)
	}
	if len(credentials) > 0 {
		if err := secret.put(ctx, c, g, map[string]any{"data": credentials}); err != nil {
			return err
		}
	}
	if variables != nil {
		if err := variablesOf(g).put(ctx, c, g, map[string]any{"data": variables}); err != nil {
			return err
		}
	}
	return c.Send(ctx, write, g)
}

func ensureNamespace(ctx context.Context, c *client.Client) error {
	namespaces := client.MustResource("namespaces")
	if _, err := typed.Object(ctx, c, namespaces.Path("", c.Namespace)); !apierrors.IsNotFound(err) {
		return nil // one who may not read it may still write into it
	}
	return typed.Create(ctx, c, namespaces.Path("", ""),
		map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]string{"name": c.Namespace}})
}

// isFor reports whether the object was made for a source.
func (h helper) isFor(ctx context.Context, c *client.Client, g *state.GitSource) (bool, error) {
	var there metav1.PartialObjectMetadata
	err := c.Get(ctx, h.path(), nil, &there)
	return there.Labels[madeForLabel] == g.Name, err
}

// put creates the object, or replaces one that was made for the same source.
func (h helper) put(ctx context.Context, c *client.Client, g *state.GitSource, fields map[string]any) error {
	fields["apiVersion"], fields["kind"] = h.APIVersion(), h.Kind
	fields["metadata"] = metav1.ObjectMeta{Namespace: h.namespace, Name: h.name, Labels: map[string]string{madeForLabel: g.Name}}
	switch ours, err := h.isFor(ctx, c, g); {
	case apierrors.IsNotFound(err):
		return typed.Create(ctx, c, h.Path(h.namespace, ""), fields)
	case err != nil:
		return err
	case !ours:
		return fmt.Errorf("there is a %s %s already; choose another --name", h.Kind, h.name)
	}
	return typed.Replace(ctx, c, h.path(), fields)
}

// tearDown deletes a source, and then what was made for it.
func tearDown(ctx context.Context, c *client.Client, name string) error {
	var g state.GitSource
	path := sources.Path(c.Namespace, name)
	if err := c.Get(ctx, path, nil, &g); err != nil {
		return explainMissing(err, c, name)
	}
	if err := typed.Delete(ctx, c, path); err != nil {
		return err
	}
	account, binding, secret := helpersOf(&g)
	for _, h := range []helper{binding, account, secret, variablesOf(&g)} {
		if ours, _ := h.isFor(ctx, c, &g); !ours { // if we can't read it, we didn't create it, so leave it alone
			continue
		}
		if err := typed.Delete(ctx, c, h.path()); err != nil {
			return fmt.Errorf("%s is no longer followed, but its %s %s is left: %w", name, h.Kind, h.name, err)
		}
	}
	return nil
}
