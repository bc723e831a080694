package sites

import (
	"context"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// NewReleaseCommand makes 'holon release'.
func NewReleaseCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("release", "Bring commits to the sites of a hub, in waves",
		`A release brings each commit of a repository to the first wave of sites, and to
the next wave when it has run there for the soak time. It halts where it fails.
A site takes part with 'holon follow URL --release NAME'.`,
		`  holon release follow https://git.example/till.git --waves wave=canary,rest
  holon release ls`,
		newFollowCommand(a), newReleasesCommand(a),
		holdCommand(a, releases, true, "Give no further site a commit of a release"), holdCommand(a, releases, false, "Let a held release go on"),
		named(a, releases, "rm", "End a release; the sites keep what they run", func(ctx context.Context, c *client.Client, name string) error {
			var r state.Release
			if err := c.Get(ctx, releases.Path("", name), nil, &r); err != nil {
				return explainMissing(err, releases, name)
			}
			err := remove(ctx, c, releases.Path("", name))
			if err == nil && r.Spec.SecretName == credentialsOf(name) {
				err = ignoreMissing(remove(ctx, c, secretPath(r.Spec.SecretName)))
			}
			if err == nil {
				term.Fprintf(a.Out, "%s has ended; the sites stay at their commits\n", name)
			}
			return err
		}))
}

func credentialsOf(release string) string { return "holon-release-" + release }

func newReleasesCommand(a *client.App) *cobra.Command {
	var output string
	cmd := connected(a, &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the releases, and how far their waves are", Example: "  holon release ls", Args: term.NoArgs,
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		fleet, err := fleetOf(ctx, c)
		switch {
		case err != nil:
			return err
		case output != "":
			return term.Print(a.Out, output, map[string]any{"items": fleet.Releases})
		case len(fleet.Releases) == 0:
			term.Fprintf(a.Err, "This cluster has no releases. Give it one: holon release follow URL\n")
		default:
			printReleases(a.Out, fleet.Releases)
		}
		return nil
	})
	term.AddTableFlag(cmd, &output, "json", "yaml")
	return cmd
}

func printReleases(w io.Writer, list []state.FleetRelease) {
	var rows [][]string
	var notes []string
	for _, r := range list {
		for _, wave := range r.Waves {
			row := []string{r.Name, wave.Name, short(wave.Commit)}
			for _, n := range []int{wave.Sites, wave.Current, wave.Updating, wave.Failed, wave.Silent} {
				row = append(row, strconv.Itoa(n))
			}
			rows = append(rows, row)
		}
		if notes = append(notes, strings.TrimSuffix(r.Name+" is "+r.State+": "+r.Message, ": ")); r.Error != "" {
			notes = append(notes, r.Name+" cannot ask its repository: "+r.Error)
		}
	}
	term.PrintTable(w, []string{"RELEASE", "WAVE", "COMMIT", "SITES", "CURRENT", "UPDATING", "FAILED", "SILENT"}, rows)
	term.Fprintf(w, "\n")
	for _, note := range notes {
		term.PrintWrapped(w, "", note)
	}
}
