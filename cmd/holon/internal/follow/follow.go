// Package follow implements 'holon follow'. Users run it to create and edit GitSources; a node runs it to apply one.
package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// homeNamespace has the sources that are for the whole cluster. Whoever may edit a namespace can act as its accounts, so it is not default.
const homeNamespace = "holon-git"

var sources = client.MustResource("gitsources")

type options struct {
	name, account        string
	envFile              string
	interval             time.Duration
	majorityOnly, noWait bool
	credentials          Credentials
	choice               choice
}

// NewCommand makes 'holon follow'.
func NewCommand(a *client.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "follow URL [PATH]",
		Short: "Apply a git repository at each new commit",
		Long: `Make the cluster apply the manifests and Compose files under PATH at each new
commit, and delete what a commit removes. Claims, namespaces and their owners
are never deleted, and a commit that removes most objects waits for you.
At least one node needs git.

The repository acts as a ServiceAccount. Unless you name one, holon makes one
that may do everything in the cluster, or with -n everything in that namespace.
Run the command again to change the settings; those that you leave out stay.

Values replace ${NAME} in the strings of manifests, and are variables of the
Compose files. Other names stay as they are.`,
		Example: `  holon follow https://git.example/me/home.git
  holon follow https://git.example/me/home.git apps/shop -n shop --branch live
  holon follow git@git.example:me/home.git --ssh-key ./deploy-key
  holon follow https://git.example/me/till.git --set ADDRESS=192.168.1.240
  holon follow ls`,
		Args: term.Args(1, 2, "the URL of a git repository, and optionally a path in it"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !strings.ContainsAny(args[0], ":/.") {
				return term.UnknownCommand(cmd, args[0])
			}
			return o.follow(cmd, a, args[0], strings.Trim(path.Clean(strings.Join(args[1:], "")), "/"))
		},
	}
	f := c.Flags()
	f.StringVar(&o.name, "name", "", "name of the source (default: that of PATH, or of the repository)")
	o.choice.addFlags(f)
	f.DurationVar(&o.interval, "interval", state.DefaultGitInterval, "how often to ask for a new commit")
	f.StringVar(&o.account, "service-account", "", "existing ServiceAccount to act as")
	f.BoolVar(&o.majorityOnly, "majority-only", false, "in a split, apply only on the side with a majority")
	f.BoolVar(&o.noWait, "no-wait", false, "return before the first commit is applied")
	f.StringVar(&o.envFile, "env-file", "", "variables for the Compose files, which go into a Secret")
	o.credentials.AddFlags(f)
	c.AddCommand(newListCommand(a), newSyncCommand(a), newSuspendCommand(a, true), newSuspendCommand(a, false), newRemoveCommand(a), newApplyCommand(a))
	return c
}

// connect goes to the namespace of -n, or else to homeNamespace.
func connect(a *client.App) (*client.Client, error) {
	c, err := a.Connect()
	if err == nil && !c.NamespaceSet {
		c.Namespace = homeNamespace
	}
	return c, err
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// DefaultName names a source after the last part of its directory, or else after its repository.
func DefaultName(remote state.GitRemote, dir string) string {
	if dir == "" || strings.Contains(path.Base(dir), "compose.y") {
		dir = path.Join(strings.TrimSuffix(strings.TrimSuffix(remote.Path, "/"), ".git"), path.Dir(dir))
	}
	name := notInName.ReplaceAllString(strings.ToLower(path.Base(dir)), "-")
	return cmp.Or(strings.Trim(name[:min(len(name), 50)], "-"), "repository")
}

func (o *options) follow(cmd *cobra.Command, a *client.App, url, dir string) error {
	ctx := cmd.Context()
	remote, err := state.ParseGitURL(url)
	if err != nil {
		return term.Usagef("the URL %v", err)
	}
	if dir == "." {
		dir = ""
	}
	c, err := connect(a)
	if err != nil {
		return err
	}
	name := cmp.Or(o.name, DefaultName(remote, dir))
	g := &state.GitSource{
		TypeMeta:   metav1.TypeMeta{APIVersion: sources.APIVersion(), Kind: sources.Kind},
		ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: name},
	}
	switch err := c.Get(ctx, sources.Path(c.Namespace, name), nil, g); {
	case apierrors.IsNotFound(err):
		if c.Namespace != homeNamespace {
			g.Spec.TargetNamespace = c.Namespace
		}
	case err != nil:
		return err
	case o.name == "" && (g.Spec.URL != url || g.Spec.Path != dir):
		return fmt.Errorf("%s already follows %s; choose another --name, or say --name %[1]s to replace that and prune what it applied", name, describe(g))
	case !o.credentials.Given() && !CredentialsFit(g.Spec.URL, remote):
		g.Spec.SecretName = ""
	}
	g.Spec.URL, g.Spec.Path, g.Spec.Sync = url, dir, Request()
	if err := o.override(cmd, &g.Spec); err != nil {
		return err
	}
	secret, err := o.credentials.Read(ctx, a, remote, g.Spec.SecretName != "")
	if err != nil {
		return err
	}
	var variables map[string][]byte
	if o.envFile != "" {
		if variables, err = readVariables(o.envFile); err != nil {
			return err
		}
		if err := checkKnowsVariables(ctx, c); err != nil {
			return err
		}
	}
	if err := checkKnowsValues(ctx, c, &g.Spec); err != nil {
		return err
	}
	if err := setUp(ctx, a, c, g, secret, variables); err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s follows %s\n", name, describe(g))
	WarnIfPlain(a, remote, "change what the cluster runs")
	if o.noWait {
		return nil
	}
	return await(ctx, a, c, name)
}

// override sets what the flags name.
func (o *options) override(cmd *cobra.Command, spec *state.GitSourceSpec) error {
	given := cmd.Flags().Changed
	if given("interval") {
		spec.Interval = o.interval.String()
	}
	if given("majority-only") {
		spec.MajorityOnly = o.majorityOnly
	}
	spec.ServiceAccountName = cmp.Or(o.account, spec.ServiceAccountName)
	return o.choice.override(given, spec)
}

func describe(g *state.GitSource) string {
	text := strings.TrimSpace(g.Spec.URL + " " + g.Spec.Path)
	if g.Spec.Branch != "" {
		text += " (" + g.Spec.Branch + ")"
	}
	if g.Spec.Release != "" {
		text += " for the release " + g.Spec.Release
	} else if g.Spec.Commit != "" {
		text += " at commit " + (&state.GitCommit{ID: g.Spec.Commit}).Short()
	}
	return text
}

// Request is a text that no earlier sync or rewind had.
func Request() string { return time.Now().UTC().Format(time.RFC3339Nano) }

func patchSpec(ctx context.Context, c *client.Client, name string, spec map[string]any) error {
	return explainMissing(typed.Patch(ctx, c, sources.Path(c.Namespace, name), map[string]any{"spec": spec}), c, name)
}

func explainMissing(err error, c *client.Client, name string) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("there is no source %s in namespace %s; see 'holon follow ls', and name its namespace with -n", name, c.Namespace)
	}
	return err
}

const (
	pollEvery = 300 * time.Millisecond
	// failurePatience gives another node the time to do better.
	failurePatience = 3 * time.Second
)

// await waits until the present spec has been applied, or has failed.
func await(ctx context.Context, a *client.App, c *client.Client, name string) error {
	progress := a.StartProgress("waiting for a node to fetch and apply it")
	defer progress.Stop()
	var last state.GitSummary
	for since := time.Now(); ; {
		var g state.GitSource
		if err := c.Get(ctx, sources.Path(c.Namespace, name), nil, &g); err != nil {
			return explainMissing(err, c, name)
		}
		s := g.Summary()
		if s.State != last.State || s.Node != last.Node {
			last, since = s, time.Now()
		}
		switch final := s.State == state.GitReadFailed || s.State == state.GitApplyFailed || s.State == state.GitPruneWaits; {
		case s.State == state.GitSuspended:
			return errors.New("it is suspended; 'holon follow resume " + name + "' lets it go on")
		case g.Spec.AwaitsOrder():
			progress.Stop()
			term.Fprintf(a.Out, "%s %s\n", name, s.Message)
			return nil
		case s.Failed && (final || time.Since(since) > failurePatience):
			return failure(&g, &s)
		case s.State == state.GitApplied:
			progress.Stop()
			for _, text := range s.Run.Warnings {
				a.Warn(text)
			}
			term.Fprintf(a.Out, "%s applied commit %s (%s): %s%s\n",
				s.Node, s.Run.Commit.Short(), s.Run.Commit.Subject, term.Plural(int(s.Run.Objects), "object"), unpruned(&s))
			return nil
		}
		if err := typed.Pause(ctx, pollEvery); err != nil {
			return err
		}
	}
}

func failure(g *state.GitSource, s *state.GitSummary) error {
	name := g.Name
	if g.Namespace != homeNamespace {
		name += " -n " + g.Namespace
	}
	if s.State == state.GitOlderCommit {
		return fmt.Errorf("%s; if it was reset on purpose, run: holon follow sync %s --rewind", s.Message, name)
	}
	if s.State == state.GitPruneWaits {
		return fmt.Errorf("%s; if that is meant, run: holon follow sync %s --prune %s", s.Message, name, s.Waiting)
	}
	return fmt.Errorf("%s: %s; the cluster keeps trying until 'holon follow rm %s'", s.Node, s.Message, name)
}

func unpruned(s *state.GitSummary) string {
	if s.Run.Unpruned == 0 {
		return ""
	}
	return "; pruning " + term.Plural(int(s.Run.Unpruned), "object") + " waits for a majority"
}
