package compose

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/format"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/mattn/go-shellwords"
	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

// A oneOff is the container of `run`. It becomes a service of its own, like the one that it names but without its names and ports,
// and so gets that service's data, networks and node.
type oneOff struct {
	commandFlags
	name, entrypoint string
	volumes          []string
	remove, detach   bool

	service       string
	command       []string
	hasEntrypoint bool
	streams       Streams
}

func (c *commands) runCommand() *cobra.Command {
	var r oneOff
	o := upOptions{timeout: defaultWait, oneOff: &r}
	cmd := &cobra.Command{
		Use:   "run SERVICE [COMMAND [ARG...]]",
		Short: "Run a command in a new container of a service",
		Long: `Run a command in a new container with the image, variables and volumes of a
service, and exit with its exit code. The services that it depends on are
started first. It publishes no ports.`,
		Example: `  holon compose run --rm web ./manage.py migrate
  holon compose run --rm --no-deps --entrypoint sh web`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return term.Usagef("expected a service, such as 'holon compose run --rm web ls'")
			} else if r.remove && r.detach {
				return term.Usagef("--rm needs this command to wait; leave out -d, or remove the container later with 'holon compose down'")
			}
			r.service, r.command, r.hasEntrypoint = args[0], commandOf(args), cmd.Flags().Changed("entrypoint")
			r.name = cmp.Or(r.name, r.service+"-run-"+strings.ToLower(rand.Text()[:6]))
			if !r.detach {
				r.streams = r.commandFlags.streams(c.App)
			}
			return c.runOnce(cmd.Context(), &o)
		},
	}
	r.add(cmd)
	f := cmd.Flags()
	f.BoolVar(&r.remove, "rm", false, "remove the container when it has exited")
	f.BoolVarP(&r.detach, "detach", "d", false, "print its name, and do not wait for it")
	f.StringVar(&r.name, "name", "", "name of the container, as a service")
	f.StringVar(&r.entrypoint, "entrypoint", "", "in place of the image's")
	f.StringArrayVarP(&r.volumes, "volume", "v", nil, "one more mount, as in the file")
	f.BoolVar(&o.noDeps, "no-deps", false, "do not start the services that it depends on")
	f.BoolVar(&o.build, "build", false, "build images again")
	return cmd
}

// join adds the service for the container to a project, in which its model is the one that is named.
func (r *oneOff) join(p *project) error {
	s := p.Services[r.service]
	if _, taken := p.AllServices()[r.name]; taken {
		return term.Usagef("--name %s is that of a service", r.name)
	} else if strings.HasPrefix(s.NetworkMode, types.ServicePrefix) {
		return fmt.Errorf("%s has the network of another service, which a new container cannot join; use 'holon compose exec'", r.service)
	}
	if s.Build != nil && s.Image == "" { // by this name the copy finds what is built for its model
		s.Image = convert.BuiltImage(p.Name, s.Name)
		p.Services[r.service] = s
	}
	networks, deploy := map[string]*types.ServiceNetworkConfig{}, &types.DeployConfig{}
	for name := range s.Networks {
		networks[name] = nil // without its aliases
	}
	if s.Deploy != nil {
		deploy.Placement, deploy.Resources = s.Deploy.Placement, s.Deploy.Resources
	}
	s.Name, s.Networks, s.Deploy, s.Restart, s.HealthCheck = r.name, networks, deploy, "no", &types.HealthCheckConfig{Disable: true}
	s.Build, s.Scale, s.Ports, s.Labels, s.Extensions, s.ContainerName, s.Hostname = nil, nil, nil, nil, nil, "", ""
	s.User, s.WorkingDir, s.StdinOpen, s.Tty = cmp.Or(r.user, s.User), cmp.Or(r.workdir, s.WorkingDir), r.streams.Stdin, r.streams.TTY
	s.Environment = maps.Collect(maps.All(s.Environment))
	maps.Copy(s.Environment, types.NewMappingWithEquals(r.variables()))
	if err := r.override(&s); err != nil {
		return err
	}
	p.Services[r.name], p.named = s, []string{r.name}
	model := convert.Podmates(p.Project, r.service)
	p.selected = append(slices.DeleteFunc(p.selected, func(name string) bool { return slices.Contains(model, name) }), r.name)
	return nil
}

// override applies the command, --entrypoint and --volume.
func (r *oneOff) override(s *types.ServiceConfig) (err error) {
	if r.hasEntrypoint {
		if s.Entrypoint, err = shellwords.Parse(r.entrypoint); err != nil {
			return term.Usagef("--entrypoint: %v", err)
		}
		s.Entrypoint, s.Command = append(types.ShellCommand{}, s.Entrypoint...), nil
	}
	if len(r.command) > 0 {
		s.Command = r.command
	}
	s.Volumes = slices.Clone(s.Volumes)
	for _, text := range r.volumes {
		v, err := format.ParseVolume(text)
		if err == nil && v.Type == types.VolumeTypeBind {
			v.Source, err = filepath.Abs(v.Source)
		}
		if err != nil {
			return term.Usagef("--volume %s: %v", text, err)
		}
		s.Volumes = append(s.Volumes, v)
	}
	return nil
}

func (c *commands) runOnce(ctx context.Context, o *upOptions) (err error) {
	r, out := o.oneOff, c.Out
	c.Out = c.Err // stdout is the command's alone
	k, err := c.up(ctx, o, []string{r.service})
	if c.Out = out; k != nil && r.remove {
		defer func() {
			ctx := context.WithoutCancel(ctx)
			live, failed := k.list(ctx, serviceKinds)
			for _, object := range live.Of(r.name) {
				failed = cmp.Or(failed, typed.DeleteIfThere(ctx, k.Client, itemOf(object).Path()))
			}
			err = cmp.Or(err, failed)
		}()
	}
	if err != nil {
		return err
	}
	if r.detach {
		term.Fprintf(c.Out, "%s\n", r.name)
		return nil
	}
	var pod string
	waiting, cancel := client.WithTimeout(ctx, o.timeout)
	defer cancel()
	err = typed.Await(waiting, func() (bool, error) {
		pods, err := k.pods(waiting, r.name)
		if len(pods) > 0 {
			pod = pods[0].Name
		}
		return pod != "", err
	})
	if err != nil {
		return err
	}
	return c.verbs.Containers.Attend(ctx, k.Client, pod, r.streams)
}
