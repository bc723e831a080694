package compose

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// Containers are the parts of holon's commands for pods that exec, cp and run build on.
type Containers struct {
	Exec func(ctx context.Context, c *client.Client, in Container, command holonv1.Exec, s Streams) error
	// Copy copies between this machine and a container, as `holon cp` does.
	Copy func(ctx context.Context, c *client.Client, in Container, from, to string, upload bool) error
	// Attend shows the only container of a pod until it has exited, and returns its exit code as an error.
	Attend func(ctx context.Context, c *client.Client, pod string, s Streams) error
}

// Container is one of a pod.
type Container struct {
	Pod  *corev1.Pod
	Name string
}

// Streams says what a command gets of this terminal.
type Streams struct{ Stdin, TTY bool }

// commandFlags are those that exec and run have in common, with Docker's names.
type commandFlags struct {
	user, workdir      string
	env                []string
	noTTY, interactive bool
}

func (o *commandFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SetInterspersed(false) // all after the service belongs to its command
	f.StringVarP(&o.user, "user", "u", "", "run as this user")
	f.StringVarP(&o.workdir, "workdir", "w", "", "working directory")
	f.StringArrayVarP(&o.env, "env", "e", nil, "NAME=VALUE, or NAME for its value here")
	f.BoolVarP(&o.noTTY, "no-tty", "T", false, "use no terminal, even in one")
	f.BoolVar(&o.noTTY, "no-TTY", false, "")
	f.BoolVarP(&o.interactive, "interactive", "i", true, "pass stdin to the command")
	f.BoolP("tty", "t", true, "")
	_ = cmp.Or(f.MarkHidden("no-TTY"), f.MarkHidden("tty")) // both exist; a terminal is used wherever there is one
}

func (o *commandFlags) streams(a *client.App) Streams {
	return Streams{Stdin: o.interactive, TTY: o.interactive && !o.noTTY && term.IsTerminal(a.In) && term.IsTerminal(a.Out)}
}

func (o *commandFlags) variables() (all []string) {
	for _, entry := range o.env {
		if value, set := os.LookupEnv(entry); strings.Contains(entry, "=") {
			all = append(all, entry)
		} else if set {
			all = append(all, entry+"="+value)
		}
	}
	return all
}

// commandOf drops the -- that people put between a service and its command.
func commandOf(args []string) []string {
	if len(args) > 1 && args[1] == "--" {
		return args[2:]
	}
	return args[1:]
}

func (c *commands) execCommand() *cobra.Command {
	var o commandFlags
	var index int
	cmd := &cobra.Command{
		Use:   "exec SERVICE COMMAND [ARG...]",
		Short: "Run a command in a service's container",
		Example: `  holon compose exec db psql -U postgres
  holon compose exec -u www-data app php occ status
  holon compose exec -T db pg_dump -U postgres > dump.sql`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || len(commandOf(args)) == 0 {
				return term.Usagef("expected a service and a command, such as 'holon compose exec web ls'")
			}
			k, in, err := c.enter(cmd.Context(), args[0], index)
			if err != nil {
				return err
			}
			command := holonv1.Exec{Command: commandOf(args)}
			command.User, command.WorkingDir, command.Env = o.user, o.workdir, o.variables()
			return c.verbs.Containers.Exec(cmd.Context(), k.Client, in, command, o.streams(c.App))
		},
	}
	o.add(cmd)
	cmd.Flags().IntVar(&index, "index", 1, "which container of a service with several")
	return cmd
}

func (c *commands) cpCommand() *cobra.Command {
	var index int
	cmd := &cobra.Command{
		Use:   "cp SOURCE DESTINATION",
		Short: "Copy files to or from a service's container",
		Long:  "Copy a file or directory to or from a container, whose image must contain tar.\nOne side is SERVICE:PATH. If the other is -, it is a tar archive on stdin or stdout.",
		Example: `  holon compose cp ./dump.sql db:/tmp/
  holon compose cp web:/etc/nginx ./nginx`,
		Args: term.Args(2, 2, "a source and a destination, such as web:/etc/hosts ."),
		RunE: func(cmd *cobra.Command, args []string) error {
			fromService, from := cli.SplitRemotePath(args[0])
			toService, to := cli.SplitRemotePath(args[1])
			if (fromService == "") == (toService == "") || from == "" || to == "" {
				return term.Usagef("one side must be SERVICE:PATH and the other a local path")
			}
			k, in, err := c.enter(cmd.Context(), fromService+toService, index)
			if err != nil {
				return err
			}
			switch run, upload := c.verbs.Containers, toService != ""; {
			case upload && from == "-":
				return run.Exec(cmd.Context(), k.Client, in, holonv1.Exec{Command: []string{"tar", "-xf", "-", "-C", to}}, Streams{Stdin: true})
			case !upload && to == "-":
				from = path.Join("/", from)
				return run.Exec(cmd.Context(), k.Client, in, holonv1.Exec{Command: []string{"tar", "-cf", "-", "-C", path.Dir(from), "--", path.Base(from)}}, Streams{})
			default:
				return run.Copy(cmd.Context(), k.Client, in, from, to, upload)
			}
		},
	}
	cmd.Flags().IntVar(&index, "index", 1, "which container of a service with several")
	return cmd
}

// enter finds a running container of a service.
func (c *commands) enter(ctx context.Context, service string, index int) (*cluster, Container, error) {
	k, err := c.openWith(ctx, []string{service})
	if err != nil {
		return nil, Container{}, err
	}
	all, err := k.containers(ctx, []string{service})
	running := slices.DeleteFunc(all, func(one container) bool {
		return convert.ContainerStatus(one.pod, one.service).State.Running == nil || one.pod.DeletionTimestamp != nil || one.pod.Status.Reason != ""
	})
	switch {
	case err != nil:
		return nil, Container{}, err
	case len(running) == 0:
		return nil, Container{}, fmt.Errorf("service %s is not running; see 'holon compose ps'", service)
	case index < 1 || index > len(running):
		return nil, Container{}, term.Usagef("--index %d: %s has %s running", index, service, term.Plural(len(running), "container"))
	}
	pod := running[index-1].pod
	return k, Container{pod, convert.ContainerOf(&pod.Spec, service).Name}, nil
}
