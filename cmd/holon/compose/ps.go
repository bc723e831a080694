package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

type psOptions struct {
	output          string
	quiet, services bool
}

func (c *commands) psCommand() *cobra.Command {
	var o psOptions
	cmd := &cobra.Command{
		Use:   "ps [SERVICE...]",
		Short: "List the containers, their nodes and their published ports",
		Example: `  holon compose ps
  holon compose ps -o wide web`,
		RunE: func(cmd *cobra.Command, services []string) error {
			k, err := c.openWith(cmd.Context(), services)
			if err != nil {
				return err
			}
			return c.ps(cmd.Context(), k, services, &o)
		},
	}
	term.AddOutputFlag(cmd, &o.output, "wide", "json", "yaml")
	cmd.Flags().BoolVarP(&o.quiet, "quiet", "q", false, "print only the names of the pods")
	cmd.Flags().BoolVar(&o.services, "services", false, "print only the names of the services")
	cmd.Flags().BoolP("all", "a", false, "no effect: containers that have exited are always listed")
	return cmd
}

func (c *commands) ps(ctx context.Context, k *cluster, services []string, o *psOptions) error {
	output := o.output
	containers, err := k.containers(ctx, services)
	switch {
	case err != nil:
		return err
	case o.quiet || o.services:
		var names []string
		for _, one := range containers {
			names = append(names, map[bool]string{true: one.service, false: one.pod.Name}[o.services])
		}
		printNames(c.Out, names)
		return nil
	case output == "json" || output == "yaml":
		list := corev1.PodList{Items: []corev1.Pod{}}
		for i, c := range containers {
			if i == 0 || c.pod != containers[i-1].pod {
				list.Items = append(list.Items, *c.pod)
			}
		}
		list.APIVersion, list.Kind = "v1", "PodList"
		return term.Print(c.Out, output, list)
	case len(containers) == 0:
		term.Fprintf(c.Err, "Project %s has no containers; 'holon compose up' starts them.\n", k.project)
		return nil
	}
	header := []string{"SERVICE", "STATUS", "NODE", "PORTS"}
	if output == "wide" {
		header = append(header, "POD", "IMAGE")
	}
	live, err := k.list(ctx, balancerKinds)
	if err != nil && !apierrors.IsForbidden(err) {
		return err
	}
	balancers := live.Balancers()
	var rows [][]string
	for _, one := range containers {
		pod, spec := one.pod, convert.ContainerOf(&one.pod.Spec, one.service)
		state, trouble := convert.ServiceState(pod, one.service)
		if state == "restarting (0)" {
			trouble = `it ends and is restarted; to run it once, write restart: "no"`
		}
		if trouble != "" {
			c.Warn(one.service + ": " + trouble)
		}
		row := []string{one.service, state, pod.Spec.NodeName, "", pod.Name, spec.Image}[:len(header)]
		rows = append(rows, row)
		ports := publishedPorts(pod, spec)
		if one.service == serviceOf(pod) { // the others have joined its network
			ports = append(floatingPorts(pod, balancers), ports...)
		}
		for n, port := range ports { // one to a line, to fit a terminal
			if n > 0 {
				row = make([]string, len(header))
				rows = append(rows, row)
			}
			row[3] = port
		}
	}
	term.PrintTable(c.Out, header, rows)
	return nil
}

// printNames prints each name once, in order.
func printNames(w io.Writer, names []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		term.Fprintf(w, "%s\n", name)
	}
}

func publishedPorts(pod *corev1.Pod, c corev1.Container) (ports []string) {
	for _, p := range c.Ports {
		if p.HostPort != 0 {
			ports = append(ports, portWords(cmp.Or(p.HostIP, pod.Status.HostIP), p.HostPort, p.ContainerPort, p.Protocol))
		}
	}
	return ports
}

func portWords(address string, published, target int32, protocol corev1.Protocol) string {
	return fmt.Sprintf("%s->%d/%s", net.JoinHostPort(address, strconv.Itoa(int(published))), target, strings.ToLower(string(protocol)))
}
