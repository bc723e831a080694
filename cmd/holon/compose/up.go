package compose

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
)

type upOptions struct {
	build, wait, removeOrphans, dryRun bool
	node                               string
	timeout                            time.Duration
}

func (c *commands) upCommand() *cobra.Command {
	var o upOptions
	var seconds uint32
	cmd := &cobra.Command{
		Use:   "up [SERVICE...]",
		Short: "Create or update the services, in the order of depends_on",
		Long: `Build missing images, create or update the services in the order of depends_on,
and return when all have started. Services that have not changed keep running.

Bind mounts, volumes and published ports go to the project's node: the one that
you asked first, or the one that --node names.`,
		Example: `  holon compose up
  holon compose up --build web
  holon compose --profile debug up --wait`,
		RunE: func(cmd *cobra.Command, services []string) error {
			o.timeout = time.Duration(seconds) * time.Second
			k, err := c.up(cmd.Context(), o, services)
			if err != nil {
				return err
			}
			return c.ps(cmd.Context(), k, nil, "")
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.build, "build", false, "build images again")
	f.BoolVar(&o.wait, "wait", false, "wait until the services are healthy")
	f.Uint32Var(&seconds, "wait-timeout", uint32(defaultWait.Seconds()), "seconds to wait; 0: no limit")
	f.BoolVar(&o.removeOrphans, "remove-orphans", false, "delete services that the file no longer has")
	f.BoolP("detach", "d", false, "no effect: services always run in the background")
	c.addNodeFlag(cmd, &o.node)
	return cmd
}

func (c *commands) addNodeFlag(cmd *cobra.Command, node *string) {
	cmd.Flags().StringVar(node, "node", "", "node for bind mounts, volumes and published ports")
	_ = cmd.RegisterFlagCompletionFunc("node", c.CompleteNodes)
}

func (c *commands) up(ctx context.Context, o upOptions, services []string) (*cluster, error) {
	p, err := c.load(ctx, services)
	if err != nil {
		return nil, err
	}
	k, err := c.connect(p.Name)
	if err != nil {
		return nil, err
	}
	plan, err := c.prepare(ctx, k, p, o)
	if err != nil {
		return nil, err
	}
	live, err := k.list(ctx, serviceKinds)
	if err != nil {
		return nil, err
	}
	s := &starter{commands: c, cluster: k, plan: plan, before: live, since: map[trouble]time.Time{}}
	if err := s.applyNamespace(ctx); err != nil {
		return nil, err
	}
	if o.dryRun {
		return k, s.apply(ctx, plan.Objects()...)
	}
	if orphans := live.Orphans(p.Project); o.removeOrphans {
		if err := c.remove(ctx, k, orphans); err != nil {
			return nil, err
		}
	} else if len(orphans) > 0 {
		c.Warn("no longer in the file: " + strings.Join(servicesOf(orphans), ", ") + "; 'holon compose up --remove-orphans' deletes them")
	}
	if err := s.run(ctx, o); err != nil {
		return nil, err
	}
	if live, err = k.list(ctx, serviceKinds); err != nil {
		return nil, err
	}
	return k, c.remove(ctx, k, live.Unused(plan)) // only now: the old pods needed them
}

// prepare checks the project, and only then spends time on builds.
func (c *commands) prepare(ctx context.Context, k *cluster, p *project, o upOptions) (*convert.Plan, error) {
	options, err := k.options(ctx, p, o.node)
	if err != nil {
		return nil, err
	}
	plan, err := c.plan(p, options)
	if err != nil {
		return nil, err
	}
	others, err := k.listOthers(ctx)
	if err != nil {
		return nil, err
	}
	for _, object := range plan.Objects() {
		if convert.Find(others, object) != nil {
			return nil, fmt.Errorf("%s in namespace %s does not belong to project %s; choose another name with 'holon compose -p NAME'",
				itemOf(object).Name(object.GetName()), k.Namespace, p.Name)
		}
	}
	if o.dryRun {
		return plan, nil
	}
	if err := c.buildImages(ctx, p, options.Built, o.build); err != nil {
		return nil, err
	}
	return c.plan(p, options)
}

// applyNamespace leaves an existing namespace alone: it may be somebody else's.
func (s *starter) applyNamespace(ctx context.Context) error {
	_, err := s.cluster.Do(ctx, client.Request{Path: itemOf(s.plan.Namespace).Path()})
	if apierrors.IsNotFound(err) {
		return s.apply(ctx, s.plan.Namespace)
	}
	s.applied = append(s.applied, s.plan.Namespace)
	return err
}

// apply applies those of some objects that are not applied yet.
func (s *starter) apply(ctx context.Context, objects ...*unstructured.Unstructured) error {
	for _, o := range objects {
		if convert.Find(s.applied, o) != nil {
			continue
		}
		if err := s.verbs.Apply(ctx, s.cluster.Client, itemOf(o)); err != nil {
			return err
		}
		s.applied = append(s.applied, o)
	}
	return nil
}
