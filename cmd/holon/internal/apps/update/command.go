// Package update is `holon apps update` and `holon apps rollback`. The package comment of node/internal/apps/updates tells
// the life of an update.
package update

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const (
	defaultTimeout = 5 * time.Minute
	// keptFor is how long there is a way back.
	keptFor = 14 * 24 * time.Hour
)

type options struct {
	images             []string
	yes, noBackup      bool
	timeout            time.Duration
	check              bool
	schedule, timeZone string
	output             string
	data, dryRun       bool
}

// NewUpdateCommand is `holon apps update`.
func NewUpdateCommand(a *client.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "update [APP]",
		Short: "Update an application's images, and keep the way back",
		Long: `Give an application the new images of its tags, or those that --image names.
holon fetches them, backs up the application's data, stores the way back, and
waits until the new pods are ready and the application answers. For 14 days,
'holon apps rollback' undoes the update.

--check only says which tags have a new image, in a registry or loaded with
'holon image load', and pulls nothing. Without APP it checks all applications.
With --schedule a node does that regularly, and tells the receivers.`,
		Example: `  holon apps update --check
  holon apps update --check --schedule '0 6 * * *'
  holon apps update shop
  holon apps update shop --image db=postgres:17.4`,
		Args:              term.Args(0, 1, "an application"),
		ValidArgsFunction: apps.Complete(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			images, err := o.read(cmd, args)
			if err != nil {
				return err
			}
			if o.check {
				return check(cmd.Context(), a, args, o)
			}
			s, err := open(cmd.Context(), a, args[0], o)
			if err != nil {
				return err
			}
			return s.update(cmd.Context(), images)
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.images, "image", nil, "`NAME=IMAGE`: change only this Compose service or WORKLOAD[/CONTAINER]; can be repeated")
	f.BoolVar(&o.check, "check", false, "only say which tags have a new image")
	f.StringVar(&o.schedule, "schedule", "", "with --check: also check at these times, as in a CronJob; "+noSchedule+" ends that")
	f.StringVar(&o.timeZone, "time-zone", "", "time zone of the schedule, such as Europe/Berlin (default UTC)")
	term.AddTableFlag(c, &o.output, "json", "yaml")
	o.addShared(c, "update without a backup, so that only the images can go back")
	return c
}

// NewRollbackCommand is `holon apps rollback`.
func NewRollbackCommand(a *client.App) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "rollback APP",
		Short: "Undo an application's last update",
		Long: `Give an application exactly the images that it had before 'holon apps update',
and wait until it answers. Its data stays as it is.

With --data, the data goes back too, and the application loses what it has
written since the backup before the update. holon first backs up the present
data, and keeps that backup for 14 days. If the command is interrupted, repeat
it.`,
		Example: `  holon apps rollback shop
  holon apps rollback shop --data --dry-run`,
		Args:              term.Args(1, 1, "an application"),
		ValidArgsFunction: apps.Complete(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.noBackup && !o.data {
				return term.Usagef("--no-backup only works with --data")
			} else if o.data && !o.yes && !o.dryRun && !term.IsTerminal(a.In) {
				return term.Usagef("--data replaces the application's data; add --yes, or --dry-run to see what would be lost")
			}
			s, err := open(cmd.Context(), a, args[0], o)
			if err != nil {
				return err
			}
			return s.rollBack(cmd.Context())
		},
	}
	c.Flags().BoolVar(&o.data, "data", false, "also go back to the data from just before the update")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only show what would change")
	o.addShared(c, "with --data: make no backup of the present data")
	return c
}

func (o *options) addShared(c *cobra.Command, noBackup string) {
	c.Flags().BoolVar(&o.noBackup, "no-backup", false, noBackup)
	c.Flags().DurationVar(&o.timeout, "timeout", defaultTimeout, "how long the application may take to answer again; 0: no limit")
	cli.AddYesFlag(c, &o.yes)
}

// read refuses the flags that would do nothing, and returns those of --image.
func (o *options) read(cmd *cobra.Command, args []string) (images map[string]string, err error) {
	refuse := func(when bool, why string, flags ...string) {
		for _, name := range flags {
			if when && err == nil && cmd.Flags().Changed(name) {
				err = term.Usagef("--%s %s", name, why)
			}
		}
	}
	refuse(o.check, "cannot be used with --check", "image", "no-backup", "timeout")
	refuse(!o.check, "only works with --check", "schedule", "output")
	refuse(o.schedule == "", "needs a schedule such as '0 6 * * *', or "+noSchedule, "schedule")
	refuse(o.schedule == "" || o.schedule == noSchedule, "only works with a schedule", "time-zone")
	refuse(o.schedule != "", "cannot be used with --schedule", "output")
	if err == nil && !o.check && len(args) == 0 {
		err = term.Usagef("name the application to update; 'holon apps update --check' says which have new images")
	}
	images = map[string]string{}
	for _, flag := range o.images {
		name, image, _ := strings.Cut(flag, "=")
		refuse(name == "" || image == "", fmt.Sprintf("%q is not NAME=IMAGE", flag), "image")
		refuse(images[name] != "", "names "+name+" twice", "image")
		images[name] = image
	}
	return images, err
}

// A session is one command about one application. Its client is in that application's namespace.
type session struct {
	*client.App
	options
	client *client.Client
	app    holonv1.App
	name   string // for commands that are suggested
}

func open(ctx context.Context, a *client.App, name string, o options) (*session, error) {
	c, err := a.Connect()
	if err != nil {
		return nil, err
	}
	app, err := apps.Find(ctx, c, name, false)
	if err != nil {
		return nil, err
	}
	if c.NamespaceSet && app.Namespace != app.Name { // the suggestion has no -n
		name = app.Namespace + "/" + app.Name
	}
	c.Namespace = app.Namespace
	return &session{App: a, options: o, client: c, app: app, name: name}, nil
}

// ask waits for as long as the node works, which has its own limits.
func ask(ctx context.Context, c *client.Client, path string, app *holonv1.App, question, answer any) error {
	body, err := json.Marshal(question)
	if err != nil {
		return err
	}
	stream, err := c.Open(ctx, client.Request{
		Method: http.MethodPost, Path: path + "/" + url.PathEscape(app.Namespace) + "/" + url.PathEscape(app.Name), Body: body,
	})
	if apierrors.IsNotFound(err) {
		return typed.TooOld(c, "that cannot update applications")
	} else if err != nil {
		return err
	}
	defer stream.Close()
	if err := json.NewDecoder(stream).Decode(answer); err != nil {
		return c.Explain(err)
	}
	return nil
}

func (s *session) report(ctx context.Context, q holonv1.ImageCheck) (r holonv1.ImageReport, err error) {
	defer s.StartProgress("looking at the images of %s", s.app.Name).Stop()
	err = ask(ctx, s.client, holonv1.ImageChecksPath, &s.app, q, &r)
	return r, err
}

func (s *session) fetch(ctx context.Context, q holonv1.ImageFetch) (got holonv1.ImageFetched, err error) {
	defer s.StartProgress("fetching %s", short(q.Image)).Stop()
	err = ask(ctx, s.client, holonv1.ImageFetchesPath, &s.app, q, &got)
	return got, err
}

// confirm asks a person at a terminal; a script has said what it wants.
func (s *session) confirm(ctx context.Context, question string) error {
	return cli.Question{Text: question, Yes: s.yes}.Ask(ctx, s.App)
}

func (s *session) asks() bool { return !s.yes && term.IsTerminal(s.In) }

func (s *session) printf(format string, args ...any) { term.Fprintf(s.Out, format+"\n", args...) }

// short abridges the digest of an image.
func short(image string) string {
	if tag, digest, pinned := strings.Cut(image, "@sha256:"); pinned {
		return fmt.Sprintf("%s@%.12s", tag, digest)
	}
	return image
}

func shown(t time.Time) string { return t.Local().Format(time.DateTime + " MST") }
