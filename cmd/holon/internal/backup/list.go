package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

func listCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "ls [[NAMESPACE/]CLAIM]",
		Aliases: []string{"list"},
		Short:   "Show how the backups stand, or list those of one claim",
		Long: `Show each target with the last good backup of every claim, and why any has
failed. With a claim, list its backups, which are VolumeSnapshots.`,
		Example: "  holon backup ls\n  holon backup ls shop/store-db-0",
		Args:    term.Args(0, 1, "a claim"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error {
			if len(args) == 1 {
				return listClaim(ctx, a, c, args[0], output)
			}
			all, err := list[state.BackupTarget](ctx, c, targets, "")
			switch {
			case err != nil:
				return err
			case output != "":
				return printItems(a.Out, output, all)
			case len(all) == 0:
				term.Fprintf(a.Err, "%v\n", errNoTarget)
			}
			for i := range all {
				if i > 0 {
					term.Fprintf(a.Out, "\n")
				}
				printTarget(a.Out, &all[i])
				printStates(a.Out, &all[i].Status)
				warnOfSameNode(a, &all[i])
			}
			cli.PrintUnsaved(ctx, a.Out, c)
			return nil
		}),
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func printItems[T any](w io.Writer, output string, items []T) error {
	return term.Print(w, output, map[string]any{"items": append([]T{}, items...)})
}

func printTarget(w io.Writer, t *state.BackupTarget) {
	schedule := fmt.Sprintf("%s (%s)", cmp.Or(t.Spec.Schedule, state.DefaultBackupSchedule), cmp.Or(t.Spec.TimeZone, "UTC"))
	if times, err := t.Spec.Times(); t.Spec.Suspend {
		schedule = "stopped"
	} else if err == nil {
		if next, ok := times.Next(time.Now()); ok {
			schedule += ", next in " + duration.HumanDuration(time.Until(next))
		}
	}
	var kept []string
	for _, p := range periods {
		if n := *p.of(&t.Spec.Keep); n > 0 {
			kept = append(kept, fmt.Sprintf("%d %s", n, p.name))
		}
	}
	term.Fprintf(w, "Target:    %s, at %s\nSchedule:  %s\nKeeps:     %s\n", t.Name, t.Spec.URL, schedule, cmp.Or(strings.Join(kept, ", "), "all"))
}

func printStates(w io.Writer, status *state.BackupTargetStatus) {
	var rows [][]string
	var troubles []string
	for _, s := range append([]state.ClaimBackup{{BackupState: status.Objects}}, status.Claims...) {
		row := []string{claim{s.Namespace, s.Name}.String(), s.Phase, "never", "-", "-"}
		if b := s.LastGood; b != nil {
			row[2], row[3], row[4] = ago(b), term.FormatBytes(b.Bytes), paused(b)
		}
		rows = append(rows, row)
		if s.Message != "" {
			troubles = append(troubles, row[0]+": "+s.Message)
		}
	}
	for _, d := range status.Damaged { // also of claims that are gone, or whose row says something else
		if line := (claim{d.Namespace, d.Name}).String() + ": " + d.Message; !slices.Contains(troubles, line) {
			troubles = append(troubles, line)
		}
	}
	term.Fprintf(w, "\n")
	term.PrintTable(w, []string{"CLAIM", "STATE", "LAST GOOD", "SIZE", "PAUSED"}, rows)
	for _, line := range troubles {
		term.PrintWrapped(w, "- ", line)
	}
}

// warnOfSameNode names the claims that would be lost together with their backups.
func warnOfSameNode(a *client.App, t *state.BackupTarget) {
	var there []claim
	for _, c := range t.Status.Claims {
		if c.LastGood != nil && strings.HasPrefix(t.Spec.URL, "dir:"+c.LastGood.Node+":") {
			there = append(there, claim{c.Namespace, c.Name})
		}
	}
	if len(there) == 0 {
		return
	}
	names := there[0].String()
	if len(there) > 1 {
		names += " and " + term.Plural(len(there)-1, "other claim")
	}
	a.Warn(fmt.Sprintf("the target %s is on the same machine as the data of %s; if that is lost, both are", t.Name, names))
}

func ago(b *state.Backup) string {
	return duration.HumanDuration(max(time.Since(b.Time.Time), 0)) + " ago"
}

func paused(b *state.Backup) string {
	if b.PausedMillis == 0 {
		return "-"
	}
	return (time.Duration(b.PausedMillis) * time.Millisecond).String()
}

// snapshotsOf returns the VolumeSnapshots of a claim, the oldest first. The claim may be gone.
func snapshotsOf(ctx context.Context, c *client.Client, of claim) ([]state.VolumeSnapshot, error) {
	all, err := list[state.VolumeSnapshot](ctx, c, snapshots, of.namespace)
	all = slices.DeleteFunc(all, func(s state.VolumeSnapshot) bool { return s.Spec.Source.Claim != of.name })
	slices.SortStableFunc(all, func(a, b state.VolumeSnapshot) int { return timeOf(&a).Compare(timeOf(&b)) })
	return all, err
}

func timeOf(s *state.VolumeSnapshot) time.Time {
	if b := s.Status.Backup; b != nil {
		return b.Time.Time
	}
	return s.CreationTimestamp.Time
}

func listClaim(ctx context.Context, a *client.App, c *client.Client, arg, output string) error {
	of, err := parseClaim(c, arg)
	if err != nil {
		return err
	}
	all, err := snapshotsOf(ctx, c, of)
	switch {
	case err != nil:
		return err
	case output != "":
		return printItems(a.Out, output, all)
	case len(all) == 0:
		term.Fprintf(a.Err, "%s has no backups\n", of)
		return nil
	}
	var rows [][]string
	var troubles []string
	for i := range all {
		s := &all[i]
		row := []string{s.Name, "Pending", timeOf(s).UTC().Format("2006-01-02 15:04"), cmp.Or(s.Spec.Class, "-"), "-", "-"}
		if b := s.Status.Backup; b != nil {
			row[3], row[4], row[5] = b.Target, term.FormatBytes(b.Bytes), term.FormatBytes(b.Added)
		}
		switch {
		case s.Status.Error != nil:
			row[1], troubles = "Failed", append(troubles, s.Name+": "+s.Status.Error.Message)
		case s.Status.ReadyToUse && s.Labels[state.BackupExpires] == "true":
			row[1] = "Ready"
		case s.Status.ReadyToUse:
			row[1] = "Kept"
		case s.Status.Waiting != "":
			troubles = append(troubles, s.Name+": "+s.Status.Waiting)
		}
		rows = append(rows, row)
	}
	term.PrintTable(a.Out, []string{"NAME", "STATE", "TIME (UTC)", "TARGET", "SIZE", "ADDED"}, rows)
	for _, line := range troubles {
		term.PrintWrapped(a.Out, "- ", line)
	}
	return nil
}
