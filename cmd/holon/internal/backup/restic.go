package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

func passwordCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:     "password [TARGET]",
		Short:   "Print the password of the backups",
		Long:    "Print the password of a target's backups. Keep a copy outside the cluster.",
		Example: "  holon backup password\n  holon backup password nas > password.txt",
		Args:    term.Args(0, 1, "a target"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error {
			t, err := oneTarget(ctx, c, args)
			if err != nil {
				return err
			}
			ref := t.Spec.SecretRef
			secret, err := getSecret(ctx, c, ref)
			if err != nil && !apierrors.IsNotFound(err) {
				return err
			}
			if len(secret.Data[state.BackupPassword]) == 0 {
				return fmt.Errorf("the password is gone from the Secret %s/%s; put your copy back with: %s", ref.Namespace, ref.Name,
					term.CommandLine("holon", "backup", "to", t.Spec.URL, "--password-file", "FILE"))
			}
			term.Fprintf(term.Exact(a.Out), "%s\n", secret.Data[state.BackupPassword])
			return nil
		}),
	}
}

func resticCommand(a *client.App) *cobra.Command {
	var which string
	c := &cobra.Command{
		Use:   "restic [NAMESPACE/]CLAIM",
		Short: "Print the restic command that restores a claim without holon",
		Long: `Print the command with which restic, 0.14 or later, restores the newest backup
of a claim. All of restic's commands work with the same --repo.`,
		Example: "  holon backup restic shop/store-db-0",
		Args:    term.Args(1, 1, "a claim"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error {
			of, err := parseClaim(c, args[0])
			if err != nil {
				return err
			}
			t, b, err := newestBackup(ctx, c, which, of)
			if err != nil {
				return err
			}
			base, needs := resticURL(t.Spec.URL)
			repository := base + "/" + path.Join(b.Cluster, "volumes", of.namespace, of.name, b.ClaimUID)
			term.Fprintf(a.Out, "%s\n", term.CommandLine("restic", "--repo", repository, "restore", b.ID[:min(len(b.ID), 8)], "--target", "restored"))
			term.PrintWrapped(a.Err, "", fmt.Sprintf("Run it %s. 'holon backup password %s' prints the password.", needs, t.Name))
			return nil
		}),
	}
	c.Flags().StringVar(&which, "target", "", "take the backup from this `TARGET`")
	return c
}

// resticURL is restic's spelling of a target's URL, and what restic needs to reach it.
func resticURL(url string) (base, needs string) {
	switch scheme, rest, _ := strings.Cut(strings.TrimSuffix(url, "/"), ":"); scheme {
	case "dir":
		node, dir, _ := strings.Cut(rest, ":")
		return dir, "on " + node + ", as the user that holon runs as"
	case "s3":
		return scheme + ":" + rest, "with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY set"
	default:
		return scheme + ":" + rest, "as a user whom ssh logs in to that server"
	}
}

// newestBackup also finds the backups of a claim that was deleted, by their VolumeSnapshots.
func newestBackup(ctx context.Context, c *client.Client, which string, of claim) (at *state.BackupTarget, newest *state.Backup, err error) {
	found, err := findTargets(ctx, c, which)
	if err != nil {
		return nil, nil, err
	}
	consider := func(b *state.Backup) {
		if b == nil || newest != nil && b.Time.Before(&newest.Time) {
			return
		}
		if i := slices.IndexFunc(found, func(t state.BackupTarget) bool { return t.Name == b.Target }); i >= 0 {
			at, newest = &found[i], b
		}
	}
	for i := range found {
		for _, s := range found[i].Status.Claims {
			if (claim{s.Namespace, s.Name}) == of {
				consider(s.LastGood)
			}
		}
	}
	if newest != nil { // it was made last, whatever the clocks said
		return at, newest, nil
	}
	all, err := snapshotsOf(ctx, c, of)
	if err != nil {
		return nil, nil, err
	}
	for i := range all {
		if all[i].Status.ReadyToUse {
			consider(all[i].Status.Backup)
		}
	}
	if newest == nil {
		return nil, nil, fmt.Errorf("%s has no backup at %s; see 'holon backup ls'", of, namesOf(found))
	}
	return at, newest, nil
}
