package sites

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

func newAddCommand(a *client.App) *cobra.Command {
	var reach reach
	var labels, values []string
	cmd := connected(a, &cobra.Command{
		Use: "add NAME", Short: "Add a site to this hub, and print its token",
		Long: `Add a site, and print the token with which its cluster joins. With the first
site, every node of this cluster opens a TCP port for the calls of sites.

Sites must reach that port at one of the addresses in the token. Give a DNS name
if you can, since the addresses stay with each site. Later tokens get the same.`,
		Example: `  holon site add shop17 --address hub.example.com --label wave=canary
  holon site add shop18 --set ADDRESS=192.168.1.240`,
		Args: term.Args(1, 1, "a name for the site"),
	}, func(ctx context.Context, c *client.Client, args []string) (err error) {
		site := &state.Site{TypeMeta: typeOf(sites), ObjectMeta: metav1.ObjectMeta{Name: args[0]}}
		if site.Labels, err = pairs("--label", labels); err != nil {
			return err
		}
		if site.Spec.Values, err = pairs("--set", values); err != nil {
			return err
		}
		write := writeOf(sites, &site.ObjectMeta)
		if err := tryOut(ctx, c, write, site); apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("there is a site %s already; 'holon site token %[1]s' gives it a new token", site.Name)
		} else if err != nil {
			return err
		}
		return reach.issue(ctx, a, c, site.Name, func(key string) error {
			site.Spec.Key = key
			return c.Send(ctx, write, site)
		})
	})
	cmd.Flags().StringArrayVar(&labels, "label", nil, "`KEY=VALUE` by which waves select it; may be repeated")
	cmd.Flags().StringArrayVar(&values, "set", nil, "`NAME=VALUE` for ${NAME} in its releases; may be repeated")
	reach.addFlags(cmd.Flags())
	return cmd
}

func pairs(flag string, texts []string) (map[string]string, error) {
	all := map[string]string{}
	for _, text := range texts {
		name, value, whole := strings.Cut(text, "=")
		if !whole {
			return nil, term.Usagef("%s takes NAME=VALUE", flag)
		}
		all[name] = value
	}
	return all, nil
}

func newTokenCommand(a *client.App) *cobra.Command {
	var reach reach
	cmd := named(a, sites, "token", "Give a site a new token, which shuts out the old one", func(ctx context.Context, c *client.Client, name string) error {
		if err := c.Get(ctx, sites.Path("", name), nil, new(state.Site)); err != nil {
			return explainMissing(err, sites, name)
		}
		return reach.issue(ctx, a, c, name, func(key string) error { return patchSpec(ctx, c, sites, name, map[string]any{"key": key}) })
	})
	reach.addFlags(cmd.Flags())
	return cmd
}

func newSetCommand(a *client.App) *cobra.Command {
	return connected(a, &cobra.Command{
		Use: "set SITE NAME=VALUE...", Short: "Change the values of a site",
		Long:    "Change the values of a site. It gets them at its next call, with the commits that it\nhas. NAME- removes a value.",
		Example: "  holon site set shop17 ADDRESS=192.168.1.241 PRINTER-",
		Args:    term.Args(2, 1+2*state.GitValuesMax, "a site, and NAME=VALUE or NAME-"),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		values := map[string]any{}
		for _, text := range args[1:] {
			if name, value, whole := strings.Cut(text, "="); whole {
				values[name] = value
			} else if name, removes := strings.CutSuffix(text, "-"); removes {
				values[name] = nil
			} else {
				return term.Usagef("give each value as NAME=VALUE, or as NAME- to remove it")
			}
		}
		if err := patchSpec(ctx, c, sites, args[0], map[string]any{"values": values}); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s has new values\n", args[0])
		return nil
	})
}

func newRemoveCommand(a *client.App) *cobra.Command {
	return named(a, sites, "rm", "Shut a site out; it keeps what it runs", func(ctx context.Context, c *client.Client, name string) error {
		if err := remove(ctx, c, sites.Path("", name)); err != nil {
			return explainMissing(err, sites, name)
		}
		term.Fprintf(a.Out, "%s is shut out; what it runs stays\n", name)
		return nil
	})
}

func newConfirmCommand(a *client.App) *cobra.Command {
	return connected(a, &cobra.Command{
		Use: "confirm", Short: "Let a hub that was restored give orders again",
		Long: `A hub that was restored from a backup does not know its last orders, and leaves
the sites alone that have taken them. Bring the Sites' values and the Releases up
to date first. Each release then begins again at its first wave.`,
		Example: "  holon site confirm", Args: term.NoArgs,
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		if _, err := c.Do(ctx, client.Request{Method: http.MethodPost, Path: holonv1.FleetConfirmPath}); err != nil {
			return errors.New(client.ErrorText(err))
		}
		term.Fprintf(a.Out, "the hub gives orders again; see 'holon release ls'\n")
		return nil
	})
}
