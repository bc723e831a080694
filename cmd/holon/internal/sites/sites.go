// Package sites implements 'holon site' and 'holon release'.
package sites

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

var (
	sites    = client.MustResource("sites")
	releases = client.MustResource("releases")
	uplinks  = client.MustResource("uplinks")
	secrets  = client.MustResource("secrets")
)

// NewSiteCommand makes 'holon site'.
func NewSiteCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("site", "Watch many clusters from one hub",
		`A site is a cluster that calls its hub once a minute, reports how it is, and
takes releases. It never waits for the hub. Any cluster can be a hub.

Run join, call and leave in the site, and the others on the hub.`,
		`  holon site add shop17 --label wave=canary --set ADDRESS=192.168.1.240
  holon site join TOKEN    # in the shop
  holon site ls`,
		newAddCommand(a), newListCommand(a), newShowCommand(a), newSetCommand(a),
		holdCommand(a, sites, true, "Give a site no orders, and go on without it"), holdCommand(a, sites, false, "Give a held site orders again"),
		newTokenCommand(a), newRemoveCommand(a), newConfirmCommand(a), newJoinCommand(a), newCallCommand(a), newLeaveCommand(a))
}

type action = func(ctx context.Context, c *client.Client, args []string) error

// connected completes a command with an action.
func connected(a *client.App, cmd *cobra.Command, run action) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := a.Connect()
		if err != nil {
			return err
		}
		return run(cmd.Context(), c, args)
	}
	return cmd
}

// named makes a command about one site or release.
func named(a *client.App, r client.Resource, word, short string, run func(ctx context.Context, c *client.Client, name string) error) *cobra.Command {
	example := map[string]string{"site": "shop17", "release": "till"}[r.Singular]
	return connected(a, &cobra.Command{
		Use: word + " NAME", Short: short, Example: fmt.Sprintf("  holon %s %s %s", r.Singular, word, example),
		Args: term.Args(1, 1, fmt.Sprintf("the name of a %s; see 'holon %[1]s ls'", r.Singular)),
	}, func(ctx context.Context, c *client.Client, args []string) error { return run(ctx, c, args[0]) })
}

func holdCommand(a *client.App, r client.Resource, hold bool, short string) *cobra.Command {
	word, done := "resume", "is no longer held"
	if hold {
		word, done = "hold", "is held"
	}
	return named(a, r, word, short, func(ctx context.Context, c *client.Client, name string) error {
		if err := patchSpec(ctx, c, r, name, map[string]any{"hold": hold}); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s %s\n", name, done)
		return nil
	})
}

func patchSpec(ctx context.Context, c *client.Client, r client.Resource, name string, spec map[string]any) error {
	return explainMissing(typed.Patch(ctx, c, r.Path("", name), map[string]any{"spec": spec}), r, name)
}

func explainMissing(err error, r client.Resource, name string) error {
	if apierrors.IsNotFound(err) {
		return errNoSuch(r, name)
	}
	return err
}

func errNoSuch(r client.Resource, name string) error {
	return fmt.Errorf("this cluster has no %s %s; see 'holon %[1]s ls' on the hub", r.Singular, name)
}

func remove(ctx context.Context, c *client.Client, path string) error {
	err := typed.Delete(ctx, c, path)
	return err
}

func ignoreMissing(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

func typeOf(r client.Resource) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: r.APIVersion(), Kind: r.Kind}
}

// writeOf creates an object, or replaces one that was read before.
func writeOf(r client.Resource, meta *metav1.ObjectMeta) client.Request {
	if meta.UID != "" {
		return client.Request{Method: http.MethodPut, Path: r.Path(meta.Namespace, meta.Name)}
	}
	return client.Request{Method: http.MethodPost, Path: r.Path(meta.Namespace, "")}
}

// tryOut asks whether a write would succeed, so that a mistake leaves no Secret behind.
func tryOut(ctx context.Context, c *client.Client, r client.Request, body any) error {
	r.Query = map[string][]string{"dryRun": {"All"}}
	return c.Send(ctx, r, body)
}

func secretPath(name string) string { return secrets.Path(metav1.NamespaceSystem, name) }

// readSecret returns a Secret of kube-system, or an empty one that can be created.
func readSecret(ctx context.Context, c *client.Client, name string) (*corev1.Secret, error) {
	s := &corev1.Secret{TypeMeta: typeOf(secrets), ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}}
	return s, ignoreMissing(c.Get(ctx, secretPath(name), nil, s))
}

func writeSecret(ctx context.Context, c *client.Client, s *corev1.Secret, data map[string][]byte) error {
	if maps.EqualFunc(s.Data, data, bytes.Equal) {
		return nil
	}
	s.Data = data
	return c.Send(ctx, writeOf(secrets, &s.ObjectMeta), s)
}

func putSecret(ctx context.Context, c *client.Client, name string, data map[string][]byte) error {
	s, err := readSecret(ctx, c, name)
	if err != nil {
		return err
	}
	return writeSecret(ctx, c, s, data)
}
