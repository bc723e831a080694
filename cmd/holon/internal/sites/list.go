package sites

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

func fleetOf(ctx context.Context, c *client.Client) (f state.Fleet, err error) {
	err = c.Get(ctx, holonv1.FleetPath, nil, &f)
	return f, err
}

func newListCommand(a *client.App) *cobra.Command {
	var output, selector string
	cmd := connected(a, &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the sites, with their commits and verdicts",
		Long: `List the sites of this hub. APPS, SURVIVE and BACKUP sum up 'holon apps' in each.
A silent site has not called for a while. That says nothing about its
applications, so their columns show a question mark.`,
		Example: "  holon site ls\n  holon site ls -l wave=canary", Args: term.NoArgs,
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		wanted, err := labels.Parse(selector)
		if err != nil {
			return term.Usagef("--selector: %v", err)
		}
		fleet, err := fleetOf(ctx, c)
		if err != nil {
			return err
		}
		all := len(fleet.Sites)
		list := slices.DeleteFunc(fleet.Sites, func(s state.FleetSite) bool { return !wanted.Matches(labels.Set(s.Labels)) })
		switch {
		case output != "":
			return term.Print(a.Out, output, map[string]any{"items": list})
		case all == 0:
			term.Fprintf(a.Err, "This cluster has no sites. Make it a hub: holon site add NAME\n")
		default:
			printSites(a.Out, list, time.Now())
		}
		return nil
	})
	cmd.Flags().StringVarP(&selector, "selector", "l", "", "only the sites with these labels")
	term.AddTableFlag(cmd, &output, "json", "yaml")
	return cmd
}

func printSites(w io.Writer, list []state.FleetSite, now time.Time) {
	var rows [][]string
	for i := range list {
		s := &list[i]
		r := cmp.Or(s.Report, &state.SiteReport{})
		var commits []string
		for _, source := range r.Sources {
			commits = append(commits, short(source.Commit))
		}
		verdicts := []string{
			fmt.Sprintf("%d/%d", r.NodesInReach, r.Nodes), share(r.Apps, func(a state.SiteApp) string { return a.Answers }),
			share(r.Apps, func(a state.SiteApp) string { return a.Survives }), backupAge(r, now),
		}
		message := s.Message
		if s.State == state.SiteSilent || s.Report == nil {
			verdicts = []string{"?", "?", "?", "?"}
		} else if len(r.Problems) > 0 && r.Problems[0].Severity != "notice" {
			message = cmp.Or(message, r.Problems[0].Summary)
		}
		rows = append(rows, slices.Concat([]string{s.Name, s.State, joined(commits), joined(r.Versions)}, verdicts, []string{heardAge(s, now), message}))
	}
	term.PrintTable(w, []string{"NAME", "STATE", "COMMIT", "VERSION", "NODES", "APPS", "SURVIVE", "BACKUP", "HEARD", "MESSAGE"}, rows)
}

func short(commit string) string { return cmp.Or((&state.GitCommit{ID: commit}).Short(), "-") }

func joined(texts []string) string { return cmp.Or(strings.Join(texts, ","), "-") }

// share counts the yeses among the applications for which a question arises.
func share(apps []state.SiteApp, answer func(state.SiteApp) string) string {
	count := map[holonv1.Answer]int{}
	for _, app := range apps {
		count[holonv1.Answer(answer(app))]++
	}
	if len(apps) == count[holonv1.Moot] {
		return "-"
	}
	return fmt.Sprintf("%d/%d", count[holonv1.Yes], len(apps)-count[holonv1.Moot])
}

func backupAge(r *state.SiteReport, now time.Time) string {
	if at, err := time.Parse(time.RFC3339, r.LastBackup); err == nil {
		return age(at, now)
	}
	if slices.ContainsFunc(r.Apps, func(a state.SiteApp) bool { return a.BackedUp != string(holonv1.Moot) }) {
		return "none"
	}
	return "-"
}

func heardAge(s *state.FleetSite, now time.Time) string {
	if s.LastHeard == nil {
		return "-"
	}
	return age(*s.LastHeard, now)
}

func age(at, now time.Time) string { return duration.HumanDuration(max(now.Sub(at), 0)) }

func newShowCommand(a *client.App) *cobra.Command {
	return named(a, sites, "show", "Show the last report of a site", func(ctx context.Context, c *client.Client, name string) error {
		fleet, err := fleetOf(ctx, c)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(fleet.Sites, func(s state.FleetSite) bool { return s.Name == name })
		if at < 0 {
			return errNoSuch(sites, name)
		}
		printSites(a.Out, fleet.Sites[at:at+1], time.Now())
		printReport(a.Out, &fleet.Sites[at])
		return nil
	})
}

func printReport(w io.Writer, s *state.FleetSite) {
	if s.Rival != "" {
		term.Fprintf(w, "\nA second cluster, %s, calls with its token and is refused.\n", s.Rival)
	}
	if s.Report == nil {
		return
	}
	if s.State == state.SiteSilent {
		term.Fprintf(w, "\nThis is what it said before it fell silent.\n")
	}
	var sources, apps, problems [][]string
	for _, source := range s.Report.Sources {
		sources = append(sources, []string{source.Name, cmp.Or(source.Release, "-"), short(source.Commit), source.State, source.Message})
	}
	for _, app := range s.Report.Apps {
		apps = append(apps, []string{app.Name, app.Answers, app.Survives, app.BackedUp})
	}
	for _, p := range s.Report.Problems {
		problems = append(problems, []string{p.Severity, p.Summary})
	}
	table := func(rows [][]string, header ...string) {
		if len(rows) > 0 {
			term.Fprintf(w, "\n")
			term.PrintTable(w, header, rows)
		}
	}
	table(sources, "SOURCE", "RELEASE", "COMMIT", "STATE", "MESSAGE")
	table(apps, "APP", "ANSWERS", "SURVIVES", "BACKED UP")
	table(problems, "SEVERITY", "PROBLEM")
	if s.Report.Omitted > 0 {
		term.Fprintf(w, "\n%d more did not fit into the report.\n", s.Report.Omitted)
	}
}
