package manifests

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

type deleteOptions struct {
	cli.Selection
	files          []string
	recursive      bool
	wait           bool
	timeout        time.Duration
	grace          int64
	now            bool
	force          bool
	ignoreNotFound bool
	output         string
}

func NewDeleteCommand(a *client.App) *cobra.Command {
	o := deleteOptions{grace: -1}
	c := &cobra.Command{
		Use:   "delete KIND NAME... | KIND/NAME... | -f FILE",
		Short: "Delete objects",
		Example: `  holon delete deploy web
  holon delete -f web.yaml
  holon delete pods -l app=web
  holon delete cm --all -n staging`,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			return deleteObjects(cmd.Context(), a, o, args)
		},
	}
	o.AddFlags(c)
	f := c.Flags()
	addSourceFlags(f, &o.files, &o.recursive, "delete the objects in these files; - for stdin")
	f.BoolVar(&o.wait, "wait", true, "wait until the objects are gone")
	f.DurationVar(&o.timeout, "timeout", 0, "how long to wait; 0: no limit")
	f.Int64Var(&o.grace, "grace-period", -1, "seconds between SIGTERM and SIGKILL; -1: the pod's own")
	f.BoolVar(&o.now, "now", false, "the same as --grace-period=1")
	f.BoolVar(&o.force, "force", false, "the same as --grace-period=0")
	f.BoolVar(&o.ignoreNotFound, "ignore-not-found", false, "do not fail if an object does not exist")
	term.AddOutputFlag(c, &o.output, "name")
	return c
}

func deleteObjects(ctx context.Context, a *client.App, o deleteOptions, args []string) error {
	if len(o.files) > 0 && (len(args) > 0 || o.Selector != "" || o.All) {
		return term.Usagef("-f cannot be used with names, -l or --all")
	}
	if len(o.files) == 0 {
		if err := client.TargetArgs(nil, args); err != nil {
			return err
		}
	}
	c, err := a.Connect()
	if err != nil {
		return err
	}
	found, missing, err := toDelete(ctx, a, c, o, args)
	if err != nil {
		return err
	}
	var deleted []client.Item
	for _, p := range found {
		err := deleteObject(ctx, c, o, p)
		switch {
		case apierrors.IsNotFound(err):
			missing = append(missing, err)
			continue
		case err != nil:
			return err
		}
		deleted = append(deleted, p)
		if err := saidDeleted(a, o, p); err != nil {
			return err
		}
	}
	if len(found) == 0 && len(missing) == 0 {
		term.Fprintf(a.Err, "No resources found\n")
	}
	if o.wait {
		if err := waitAllGone(ctx, a, c, o, deleted); err != nil {
			return err
		}
	}
	if o.ignoreNotFound || o.All || o.Selector != "" {
		return nil
	}
	return cli.ReportMissing(a, missing)
}

func saidDeleted(a *client.App, o deleteOptions, p client.Item) error {
	if o.output == "name" {
		_, err := fmt.Fprintln(a.Out, p.Name(p.Object.GetName()))
		return err
	}
	verb := "deleted"
	if o.grace == 0 || o.force {
		verb = "force deleted"
	}
	_, err := fmt.Fprintf(a.Out, "%s %q %s\n", strings.TrimSuffix(p.Name(""), "/"), p.Object.GetName(), verb)
	return err
}

// toDelete finds the objects: by file or by arguments.
func toDelete(ctx context.Context, a *client.App, c *client.Client, o deleteOptions, args []string) ([]client.Item, []error, error) {
	if len(o.files) == 0 {
		return o.Pick(ctx, c, args)
	}
	docs, err := readManifests(ctx, a, o.files, o.recursive)
	if err != nil {
		return nil, nil, err
	}
	resources, err := resolve(ctx, c, docs)
	if err != nil {
		return nil, nil, err
	}
	var found []client.Item
	for i, d := range docs {
		found = append(found, client.Item{Resource: resources[i], Object: d.object})
	}
	return found, nil, nil
}

func deleteObject(ctx context.Context, c *client.Client, o deleteOptions, p client.Item) error {
	background := metav1.DeletePropagationBackground
	options := metav1.DeleteOptions{PropagationPolicy: &background}
	options.APIVersion, options.Kind = "v1", "DeleteOptions"
	grace := o.grace
	switch {
	case o.force:
		grace = 0
	case o.now:
		grace = 1
	}
	if grace >= 0 {
		options.GracePeriodSeconds = &grace
	}
	if uid := p.Object.GetUID(); uid != "" {
		// Not another object of the same name that came up meanwhile.
		options.Preconditions = &metav1.Preconditions{UID: &uid}
	}
	body, err := json.Marshal(options)
	if err != nil {
		return err
	}
	_, err = c.Do(ctx, client.Request{Method: http.MethodDelete, Path: p.Path(), Body: body})
	return err
}

func waitAllGone(ctx context.Context, a *client.App, c *client.Client, o deleteOptions, objects []client.Item) error {
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, o.timeout, fmt.Errorf("still there after %v", o.timeout))
		defer cancel()
	}
	progress := a.StartProgress("waiting until the objects are gone")
	defer progress.Stop()
	for _, p := range objects {
		progress.Update("waiting until %s is gone", p.Name(p.Object.GetName()))
		if err := waitGone(ctx, c, p); err != nil {
			if cause := context.Cause(ctx); cause != nil {
				err = cause
			}
			return fmt.Errorf("%s: %w", p.Name(p.Object.GetName()), err)
		}
	}
	return nil
}

// waitGone returns once no object of this name and UID exists.
func waitGone(ctx context.Context, c *client.Client, p client.Item) error {
	gone := func(event string, o metav1.Object) bool {
		return event == "DELETED" || p.Object.GetUID() != "" && o.GetUID() != p.Object.GetUID()
	}
	err := cli.WaitObject(ctx, c, p.Resource, p.Object.GetNamespace(), p.Object.GetName(), func(event string, o *cli.Object) (bool, error) {
		return o == nil || gone(event, o), nil
	})
	if apierrors.IsNotFound(err) { // its definition was deleted with it
		return nil
	}
	return err
}
