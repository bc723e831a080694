package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

type upOptions struct {
	build, wait, removeOrphans, dryRun bool
	recreate, renew, noDeps            bool
	node, address                      string
	pull                               string // empty: as the file says
	scale                              []string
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
A new image under the old name is a change.

Bind mounts, volumes and published ports go to the project's node: the one that
you asked first, or the one that --node names. With --address, the ports are
published on a floating address instead, which outlives any one node.`,
		Example: `  holon compose up
  holon compose up --build web
  holon compose up --pull always --no-deps web
  holon compose up --address 192.168.1.240
  holon compose --profile debug up --wait`,
		RunE: func(cmd *cobra.Command, services []string) error {
			o.timeout = time.Duration(seconds) * time.Second
			if !slices.Contains([]string{"", "policy", pullAlways, pullMissing, pullNever}, o.pull) {
				return term.Usagef("--pull %q is not always, missing or never", o.pull)
			}
			if _, err := convert.ParseAddress(o.address); err != nil && cmd.Flags().Changed("address") {
				return term.Usagef("--address %v", err)
			}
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
	f.StringVar(&o.pull, "pull", "", "when to pull images: always, missing or never")
	f.BoolVar(&o.recreate, "force-recreate", false, "replace the containers even if nothing has changed")
	f.BoolVarP(&o.renew, "renew-anon-volumes", "V", false, "start on new anonymous volumes; the old ones are kept")
	f.BoolVar(&o.noDeps, "no-deps", false, "leave the services that these depend on as they are")
	f.StringArrayVar(&o.scale, "scale", nil, "SERVICE=N: replicas, in place of the file's")
	f.StringVar(&o.address, "address", "", "floating address for published ports; later runs keep it until you say none")
	f.BoolP("detach", "d", false, "no effect: services always run in the background")
	c.addNodeFlag(cmd, &o.node)
	return cmd
}

func (c *commands) addNodeFlag(cmd *cobra.Command, node *string) {
	cmd.Flags().StringVar(node, "node", "", "node for bind mounts, volumes and published ports")
	_ = cmd.RegisterFlagCompletionFunc("node", c.CompleteNodes)
}

func (c *commands) up(ctx context.Context, o upOptions, services []string) (*cluster, error) {
	p, err := c.load(ctx, services, !o.noDeps)
	if err != nil {
		return nil, err
	}
	if err := p.scale(o.scale); err != nil {
		return nil, err
	}
	k, err := c.connect(p.Name)
	if err != nil {
		return nil, err
	}
	sight, err := c.look(ctx, k, p, o.node)
	if err != nil {
		return nil, err
	}
	if c.checkout != nil {
		if err := c.checkout.adjust(p, sight, &o, k.Namespace); err != nil {
			return nil, err
		}
	}
	remembered := sight.Address
	if sight.Address = cmp.Or(o.address, remembered); sight.Address == convert.NoAddress {
		sight.Address = ""
	}
	plan, err := c.prepare(ctx, sight, p, o)
	if err != nil {
		return nil, err
	}
	s := &starter{commands: c, cluster: k, plan: plan, before: sight.Cluster.Live, since: map[trouble]time.Time{}, alive: map[string]life{}}
	s.trust(sight.Cluster.Pods)
	if err := s.applyNamespace(ctx); err != nil {
		return nil, err
	}
	if o.dryRun {
		return k, s.apply(ctx, plan.Objects()...)
	}
	if err := s.makeRoom(ctx, p, sight, o.removeOrphans); err != nil {
		return nil, err
	}
	if sight.Address != remembered {
		if err := k.rememberAddress(ctx, sight.Address); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(s.run(ctx, o), s.isolate(ctx, p, sight)); err != nil {
		return nil, err
	}
	live, err := k.list(ctx, serviceKinds)
	if err != nil {
		return nil, err
	}
	return k, c.remove(ctx, k, c.checkout.prunable(live.Unused(plan))) // only now: the old pods needed them
}

// scale applies --scale.
func (p *project) scale(flags []string) error {
	for _, flag := range flags {
		name, text, _ := strings.Cut(flag, "=")
		replicas, err := strconv.ParseUint(text, 10, 31)
		service, known := p.Services[name]
		switch {
		case err != nil:
			return term.Usagef("--scale %q is not SERVICE=N", flag)
		case !known:
			return term.Usagef("--scale: the project has no active service %q%s", name, term.Suggest(name, p.ServiceNames()))
		case replicas > 1 && service.ContainerName != "":
			return term.Usagef("--scale: %s has a container_name, which only one container can have", name)
		case service.Deploy != nil && service.Deploy.Mode == "global":
			return term.Usagef("--scale: %s is global, and runs once on each node", name)
		}
		service.SetScale(int(replicas))
		p.Services[name] = service
	}
	return nil
}

// prepare makes the plan. It checks the project before it spends time on images, and again before anything is changed.
func (c *commands) prepare(ctx context.Context, sight *sight, p *project, o upOptions) (*convert.Plan, error) {
	if sight.Cluster.RemovesOrphans = o.removeOrphans; o.recreate {
		sight.Recreate = p.named
	}
	if o.renew {
		sight.Renew = p.named
	}
	quiet := func(string) {}
	plan, err := c.plan(p, sight.Options, quiet)
	if err != nil {
		return nil, err
	}
	for _, object := range plan.Objects() {
		if other := convert.Find(sight.Cluster.Others, object); other != nil && !adoptable(other) {
			return nil, fmt.Errorf("%s in namespace %s does not belong to project %s; choose another name with 'holon compose -p NAME'",
				itemOf(object).Name(object.GetName()), object.GetNamespace(), p.Name)
		}
	}
	if o.dryRun {
		o.pull = pullNothing
	} else if err := c.buildImages(ctx, p, sight.Built, o.build); err != nil {
		return nil, err
	}
	ctx, cancel := client.WithTimeout(ctx, o.timeout)
	defer cancel()
	if sight.Images, err = sight.images.find(ctx, p, sight.Built, o.pull); err != nil {
		return nil, err
	}
	if plan, err = c.plan(p, sight.Options, c.Warn); err != nil || o.dryRun {
		return plan, err
	}
	if err := sight.images.spread(ctx, sight.Images); err != nil {
		return nil, err
	}
	return c.plan(p, sight.Options, quiet) // it remembers the nodes that did not get an image
}

// adoptable reports whether an object is a claim that was imported ahead of the first `up`, and that no project has taken.
func adoptable(o *unstructured.Unstructured) bool {
	return o.GetKind() == "PersistentVolumeClaim" && o.GetAnnotations()[cli.ImportedAnnotation] != "" && o.GetLabels()[convert.ProjectLabel] == ""
}

// makeRoom does what must come before the first service is applied.
func (s *starter) makeRoom(ctx context.Context, p *project, sight *sight, removeOrphans bool) error {
	if s.plan.Record != nil { // first: a project that has anything else and no record is an old one
		if err := s.apply(ctx, s.plan.Record); err != nil {
			return err
		}
	}
	for _, e := range convert.Live(s.plan.Objects()).Borrowed() {
		if err := s.cluster.mark(ctx, e.Namespace, e.Claim, convert.LentAnnotation); err != nil {
			return fmt.Errorf("cannot share the volume %s, which is %s: %w", e.Volume, e, err)
		}
	}
	var evicted convert.Live
	for _, service := range s.plan.Services {
		evicted = append(evicted, service.Evicts.Without(evicted)...)
	}
	if orphans := s.before.Orphans(p.Project); removeOrphans {
		adopted := sight.Defaults
		if s.checkout != nil {
			adopted = nil // a commit may be reverted, and the service must then find its anonymous volumes again
		}
		if err := s.retire(ctx, s.cluster, orphans, adopted); err != nil {
			return err
		}
	} else if len(orphans) > 0 {
		s.Warn("no longer in the file: " + strings.Join(servicesOf(orphans), ", ") + "; 'holon compose up --remove-orphans' deletes them")
	}
	if err := s.publish(ctx); err != nil {
		return err
	}
	s.before = s.before.Without(evicted)
	return s.remove(ctx, s.cluster, evicted)
}

// isolate applies the NetworkPolicies again if the new pods have addresses that these take for the outside.
func (s *starter) isolate(ctx context.Context, p *project, sight *sight) error {
	if !hasPolicies(s.plan.Objects()) || !sight.learnRanges(s.pods) {
		return nil
	}
	plan, err := s.commands.plan(p, sight.Options, func(string) {})
	for _, o := range plan.Objects() {
		if err == nil && hasPolicies(convert.Live{o}) {
			err = s.verbs.Apply(ctx, s.cluster.Client, itemOf(o))
		}
	}
	return err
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
