// Package backup is `holon backup` and `holon restore`. It writes BackupTargets and VolumeSnapshots as any client could, and asks a
// node for whatever needs a look at the target itself.
package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

var (
	targets   = client.MustResource("backuptargets")
	snapshots = client.MustResource("volumesnapshots")
	claims    = client.MustResource("persistentvolumeclaims")
	secrets   = client.MustResource("secrets")
)

var errNoTarget = errors.New("nothing is backed up yet; begin with 'holon backup to URL'")

// NewCommand returns `holon backup`.
func NewCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("backup", "Back up the data of claims, and the cluster's objects",
		`Back up the data of all claims, and the cluster's objects, to a directory on a
node, an S3 bucket or an SFTP server. Backups are encrypted and deduplicated.
They are in restic's format, so you can also read them without holon.`,
		"  holon backup to dir:nas:/srv/backups\n  holon backup ls\n  holon backup now shop/store-db-0\n  holon backup check",
		toCommand(a), nowCommand(a), listCommand(a), checkCommand(a), passwordCommand(a), resticCommand(a), stopCommand(a))
}

// connected is a RunE that gets a client.
func connected(a *client.App, run func(ctx context.Context, c *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.Connect()
		if err != nil {
			return err
		}
		return run(cmd.Context(), c, args)
	}
}

// A claim is named by its namespace and name. The zero value stands for the cluster's objects.
type claim struct{ namespace, name string }

func (c claim) String() string {
	if c == (claim{}) {
		return "(objects)"
	}
	return c.namespace + "/" + c.name
}

func parseClaim(c *client.Client, arg string) (claim, error) {
	namespace, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		namespace, name = c.NamespaceOf(claims), arg
	}
	if namespace == "" || name == "" || strings.Contains(name, "/") {
		return claim{}, term.Usagef("%q is not CLAIM or NAMESPACE/CLAIM", arg)
	}
	return claim{namespace, name}, nil
}

func list[T any](ctx context.Context, c *client.Client, r client.Resource, namespace string) ([]T, error) {
	var answer struct {
		Items []T `json:"items"`
	}
	err := c.Get(ctx, r.Path(namespace, ""), nil, &answer)
	return answer.Items, err
}

func patchTarget(ctx context.Context, c *client.Client, name string, patch map[string]any) error {
	return typed.Patch(ctx, c, targets.Path("", name), patch)
}

// findTargets returns the target with a name or URL, or all if which is empty. There is at least one.
func findTargets(ctx context.Context, c *client.Client, which string) ([]state.BackupTarget, error) {
	all, err := list[state.BackupTarget](ctx, c, targets, "")
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, errNoTarget
	case which == "":
		return all, nil
	}
	for i := range all {
		if all[i].Name == which || all[i].Spec.URL == which {
			return all[i : i+1], nil
		}
	}
	return nil, fmt.Errorf("there is no such target; the cluster has %s", namesOf(all))
}

// oneTarget returns the target that args name, or the only one.
func oneTarget(ctx context.Context, c *client.Client, args []string) (*state.BackupTarget, error) {
	found, err := findTargets(ctx, c, strings.Join(args, ""))
	switch {
	case err != nil:
		return nil, err
	case len(found) > 1:
		return nil, term.Usagef("name one of the targets: %s", namesOf(found))
	}
	return &found[0], nil
}

func namesOf(all []state.BackupTarget) string {
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Name
	}
	return strings.Join(names, ", ")
}

func getSecret(ctx context.Context, c *client.Client, ref corev1.SecretReference) (secret corev1.Secret, err error) {
	err = c.Get(ctx, secrets.Path(ref.Namespace, ref.Name), nil, &secret)
	return secret, err
}

func stopCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:   "stop [TARGET]",
		Short: "Stop making backups on schedule",
		Long: `Stop making backups to a target on schedule. Its backups stay, and can be
restored. 'holon backup to URL' starts again.

To make the cluster forget the target, use 'holon delete backuptarget TARGET'.
That also removes neither the backups nor the Secret with their password.`,
		Example: "  holon backup stop\n  holon backup stop nas",
		Args:    term.Args(0, 1, "a target"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error {
			t, err := oneTarget(ctx, c, args)
			if err != nil {
				return err
			}
			if err := patchTarget(ctx, c, t.Name, map[string]any{"spec": map[string]any{"suspend": true}}); err != nil {
				return err
			}
			term.Fprintf(a.Out, "Backups to %s are stopped; those that are there stay. To start again:\n  %s\n",
				t.Name, term.CommandLine("holon", "backup", "to", t.Spec.URL))
			return nil
		}),
	}
}
