package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/follow"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

const pollEvery = 300 * time.Millisecond

type followOptions struct {
	name, branch, commit, prune, maxFailed string
	waves                                  []string
	interval, soak                         time.Duration
	atOnce                                 int32
	noWait                                 bool
	credentials                            follow.Credentials
	given                                  func(flag string) bool
}

func newFollowCommand(a *client.App) *cobra.Command {
	var o followOptions
	cmd := connected(a, &cobra.Command{
		Use: "follow URL", Short: "Release each new commit of a repository",
		Long: `Release each new commit of a branch. The hub only asks where the branch is, and
each site fetches the commit itself. A wave is a label selector, or rest for all
other sites. --soak, --at-once and --max-failed are for each wave.

Run the command again to change the settings; those that you leave out stay.`,
		Example: `  holon release follow https://git.example/till.git --waves wave=canary,rest
  holon release follow https://git.example/till.git --commit HASH   # go back
  holon release follow https://git.example/till.git --commit ''     # and on`,
		Args: term.Args(1, 1, "the URL of a git repository"),
	}, func(ctx context.Context, c *client.Client, args []string) error { return o.follow(ctx, a, c, args[0]) })
	f := cmd.Flags()
	o.given = f.Changed
	f.StringVar(&o.name, "name", "", "name of the release (default: that of the repository)")
	f.StringVar(&o.branch, "branch", "", "branch to follow (default: the repository's own)")
	f.StringVar(&o.commit, "commit", "", "release the commit with this full `HASH`, and stay there")
	f.StringSliceVar(&o.waves, "waves", []string{"wave=canary", state.LastWave}, "`SELECTORS` in order")
	f.DurationVar(&o.soak, "soak", state.DefaultSoak, "how long a commit must run before the next wave")
	f.Int32Var(&o.atOnce, "at-once", 0, "how many sites may be updating at a time (default: all)")
	f.StringVar(&o.maxFailed, "max-failed", "10%", "halt with more failed sites than this `NUMBER` or share")
	f.StringVar(&o.prune, "prune", "", "let this `COMMIT` prune most of what sites have applied")
	f.DurationVar(&o.interval, "interval", state.DefaultGitInterval, "how often to ask for a new commit")
	f.BoolVar(&o.noWait, "no-wait", false, "return before the repository has answered")
	o.credentials.AddFlags(f)
	return cmd
}

func (o *followOptions) follow(ctx context.Context, a *client.App, c *client.Client, url string) error {
	remote, err := state.ParseGitURL(url)
	if err != nil {
		return term.Usagef("the URL %v", err)
	}
	name := cmp.Or(o.name, follow.DefaultName(remote, ""))
	r := &state.Release{TypeMeta: typeOf(releases), ObjectMeta: metav1.ObjectMeta{Name: name}}
	if err := ignoreMissing(c.Get(ctx, releases.Path("", name), nil, r)); err != nil {
		return err
	}
	if r.UID != "" && r.Spec.URL != url {
		if o.name == "" {
			return fmt.Errorf("%s already follows %s; choose another --name, or say --name %[1]s to replace that", name, r.Spec.URL)
		}
		if !follow.CredentialsFit(r.Spec.URL, remote) {
			r.Spec.SecretName = ""
		}
	}
	credentials, err := o.credentials.Read(ctx, a, remote, r.Spec.SecretName != "")
	if err != nil {
		return err
	}
	if r.Spec.URL = url; credentials != nil {
		r.Spec.SecretName = credentialsOf(name)
	}
	o.override(&r.Spec)
	r.Spec.Sync, r.ResourceVersion = follow.Request(), "" // the hub writes the status at any time
	write := writeOf(releases, &r.ObjectMeta)
	if credentials != nil {
		if err := tryOut(ctx, c, write, r); err != nil {
			return err
		}
		if err := putSecret(ctx, c, r.Spec.SecretName, credentials); err != nil {
			return err
		}
	}
	if err := c.Send(ctx, write, r); err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s follows %s\n", name, url)
	follow.WarnIfPlain(a, remote, "choose the commit that goes out")
	if o.noWait {
		return nil
	}
	return awaitHead(ctx, a, c, name)
}

// override sets what the flags name.
func (o *followOptions) override(spec *state.ReleaseSpec) {
	for flag, set := range map[string]func(){
		"branch": func() { spec.Branch = o.branch }, "commit": func() { spec.Commit = strings.ToLower(o.commit) },
		"prune": func() { spec.Prune = o.prune }, "interval": func() { spec.Interval = o.interval.String() },
	} {
		if o.given(flag) {
			set()
		}
	}
	if before := spec.Waves; o.given("waves") || before == nil {
		spec.Waves = nil
		for _, name := range o.waves {
			spec.Waves = append(spec.Waves, waveNamed(name, before))
		}
	}
	for i := range spec.Waves {
		w := &spec.Waves[i]
		if o.given("soak") {
			w.Soak = o.soak.String()
		}
		if o.given("at-once") {
			w.AtOnce = o.atOnce
		}
		if o.given("max-failed") {
			w.MaxFailed = new(intstr.Parse(o.maxFailed))
		}
	}
}

// waveNamed returns the wave for one entry of --waves. A wave that the release already had keeps its settings, and a new one
// copies those of the first.
func waveNamed(name string, before []state.Wave) (w state.Wave) {
	if len(before) > 0 {
		w = before[max(slices.IndexFunc(before, func(w state.Wave) bool { return w.Name() == name }), 0)]
	}
	if w.Selector = name; name == state.LastWave {
		w.Selector = ""
	}
	return w
}

func awaitHead(ctx context.Context, a *client.App, c *client.Client, name string) error {
	progress := a.StartProgress("waiting for a node to ask the repository")
	defer progress.Stop()
	for {
		var r state.Release
		if err := c.Get(ctx, releases.Path("", name), nil, &r); err != nil {
			return explainMissing(err, releases, name)
		}
		switch head := r.Head(); {
		case head.Error != "":
			return fmt.Errorf("%s; the hub keeps trying until 'holon release rm %s'", head.Error, name)
		case head.Commit != "" && r.Spec.Hold:
			progress.Stop()
			term.Fprintf(a.Out, "commit %s waits for 'holon release resume %s'\n", short(head.Commit), name)
			return nil
		case head.Commit != "":
			progress.Stop()
			term.Fprintf(a.Out, "commit %s goes to the wave %q first; see 'holon release ls'\n", short(head.Commit), r.Spec.Waves[0].Name())
			return nil
		}
		if err := typed.Pause(ctx, pollEvery); err != nil {
			return err
		}
	}
}
