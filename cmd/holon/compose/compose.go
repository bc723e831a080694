// Package compose is `holon compose`: it loads Compose files, and brings the cluster to what package convert makes of them.
package compose

import (
	"context"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// Verbs are the parts of holon's other commands that these build on.
type Verbs struct {
	// Read returns what -f names, in UTF-8.
	Read func(ctx context.Context, source string) ([]File, error)
	// Apply creates or updates an object, and prints which it was.
	Apply func(ctx context.Context, c *client.Client, item client.Item) error
	// Try has the node judge what Apply would write, and prints nothing. It may be nil.
	Try func(ctx context.Context, c *client.Client, item client.Item) error
	// Delete deletes an object.
	Delete func(ctx context.Context, c *client.Client, item client.Item) error
	// LoadImage sends an image of the user's Podman to the cluster.
	LoadImage func(ctx context.Context, name string) error
	// Decode turns the bytes of a file into UTF-8.
	Decode func(name string, data []byte) ([]byte, error)
	// Containers are needed by NewCommand only.
	Containers Containers
}

// commands holds the flags that all subcommands have.
type commands struct {
	*client.App
	verbs Verbs

	sources, profiles, envFiles []string
	name, directory             string
	files                       []File // read already, in place of sources
	origin                      origin
	shelf                       *shelf // nil until the files are read
	warned                      map[string]bool
}

func newCommands(app *client.App, verbs Verbs, files []File) *commands {
	c := &commands{App: app, verbs: verbs, files: files}
	c.origin = c.fromMachine()
	return c
}

// NewCommand returns `holon compose`.
func NewCommand(app *client.App, verbs Verbs) *cobra.Command {
	c := newCommands(app, verbs, nil)
	group := term.GroupCommand("compose", "Run a Docker Compose file",
		`Run the services of a Compose file on the cluster. A project gets a namespace of
its name. Whatever holon cannot honour is reported with its line.

Without -f, holon looks for compose.yaml or docker-compose.yml here and in the
directories above. If there is none, -p NAME uses the files of the last 'up',
which the cluster keeps.`,
		`  holon compose up
  holon compose ps
  holon compose logs -f web
  holon compose exec db psql
  holon compose -f shop.yaml config   # print the manifests
  holon compose down`,
		c.upCommand(), c.psCommand(), c.logsCommand(), c.pullCommand(), c.configCommand(), c.downCommand(),
		c.execCommand(), c.runCommand(), c.cpCommand(), c.stopCommand(), c.startCommand(), c.restartCommand(), c.buildCommand(), c.lsCommand())
	for _, sub := range group.Commands() {
		run := sub.RunE
		sub.RunE = func(cmd *cobra.Command, args []string) error {
			defer func() { c.shelf.close() }()
			return run(cmd, args)
		}
	}
	f := group.PersistentFlags()
	f.StringArrayVarP(&c.sources, "file", "f", nil, "Compose file; later ones override earlier ones")
	f.StringVarP(&c.name, "project-name", "p", "", "project name (default: the directory's)")
	f.StringArrayVar(&c.profiles, "profile", nil, "profile to enable")
	f.StringArrayVar(&c.envFiles, "env-file", nil, "file of variables (default: .env)")
	f.StringVar(&c.directory, "project-directory", "", "base of relative paths")
	_ = group.MarkPersistentFlagFilename("file", "yaml", "yml")
	return group
}

// Apply is `holon apply` for Compose files. A dry run builds, deletes and waits for nothing.
func Apply(ctx context.Context, app *client.App, verbs Verbs, files []File, dryRun bool) error {
	_, err := newCommands(app, verbs, files).up(ctx, &upOptions{dryRun: dryRun, timeout: defaultWait}, nil)
	return err
}

// Warn says each thing once: the files are read, and converted, several times.
func (c *commands) Warn(text string) {
	if c.warned == nil {
		c.warned = map[string]bool{}
	}
	if text = c.shelf.unscratched(text); !c.warned[text] {
		c.warned[text] = true
		c.App.Warn(text)
	}
}

func itemOf(o *unstructured.Unstructured) client.Item {
	return client.Item{Resource: client.MustResource(o.GetKind()), Object: o}
}
