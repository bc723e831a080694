package pods

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

func NewPortForwardCommand(a *client.App) *cobra.Command {
	var addresses []string
	c := &cobra.Command{
		Use:   "port-forward POD|KIND/NAME [LOCAL:]PORT...",
		Short: "Forward local ports to a pod, whichever node runs it",
		Long: `Forward local ports to a pod until you press Ctrl-C. For a workload or a Service
one of its pods is chosen. PORT is a number or a name; for a Service it is the
Service's port.`,
		Example: `  holon port-forward service/web 8080:80
  holon port-forward db-0 5432
  holon port-forward deploy/web :http    # on any free local port`,
		Args:              term.Args(2, -1, "a pod and a port, such as deploy/web 8080:80"),
		ValidArgsFunction: a.CompletePods,
		RunE: func(cmd *cobra.Command, args []string) error {
			return portForward(cmd.Context(), a, args[0], args[1:], addresses)
		},
	}
	c.Flags().StringSliceVar(&addresses, "address", []string{"localhost"}, "local addresses to listen on")
	return c
}

func portForward(ctx context.Context, a *client.App, target string, ports, addresses []string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	pod, err := onePod(ctx, a, c, target)
	if err != nil {
		return err
	}
	service, err := namedService(ctx, c, target)
	if err != nil {
		return err
	}
	pairs := make([]string, len(ports))
	for i, port := range ports {
		if pairs[i], err = portPair(port, service, pod); err != nil {
			return err
		}
	}
	dialer, err := c.ForwardDialer(podPath(pod) + "/portforward")
	if err != nil {
		return err
	}
	onStreamError(func(err error) {
		if ctx.Err() == nil {
			a.PrintError(err.Error())
		}
	})
	forwarder, err := portforward.NewOnAddresses(dialer, addresses, pairs, ctx.Done(), nil, a.Out, a.Err)
	if err != nil {
		return term.Usagef("%v", err)
	}
	switch err := forwarder.ForwardPorts(); {
	case errors.Is(err, portforward.ErrLostConnectionToPod):
		return fmt.Errorf("lost the connection to pod %s; check that it runs and listens on that port, then try again", pod.Name)
	case err != nil && strings.HasPrefix(err.Error(), "unable to listen"):
		return errors.New("cannot listen on the local port; choose another with LOCAL:PORT, or any free one with :PORT")
	case err != nil:
		return err
	}
	return ctx.Err()
}

// namedService is the Service that target names; nil if it names something else.
func namedService(ctx context.Context, c *client.Client, target string) (*corev1.Service, error) {
	if !strings.Contains(target, "/") {
		return nil, nil
	}
	r, name, err := c.FindOne(ctx, []string{target})
	if err != nil || r.Kind != "Service" {
		return nil, err
	}
	var service corev1.Service
	return &service, c.Get(ctx, r.Path(c.Namespace, name), nil, &service)
}

// portPair turns [LOCAL:]PORT into a local port and the number of the pod's port.
func portPair(word string, service *corev1.Service, pod *corev1.Pod) (string, error) {
	local, remote, hasLocal := strings.Cut(word, ":")
	if !hasLocal {
		remote = local
	}
	if service != nil {
		port, err := servicePort(service, remote)
		if err != nil {
			return "", err
		}
		if remote = port.TargetPort.String(); !hasLocal {
			local, hasLocal = fmt.Sprint(port.Port), true
		}
	}
	for _, container := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		for _, port := range container.Ports {
			if port.Name != "" && port.Name == remote {
				remote = fmt.Sprint(port.ContainerPort)
			}
		}
	}
	if _, err := strconv.ParseUint(remote, 10, 16); err != nil {
		return "", term.Usagef("%q is neither a port number nor the name of a port of pod %s", remote, pod.Name)
	}
	if !hasLocal {
		local = remote
	}
	return local + ":" + remote, nil
}

func servicePort(service *corev1.Service, word string) (corev1.ServicePort, error) {
	var known []string
	for _, port := range service.Spec.Ports {
		if port.Protocol == corev1.ProtocolTCP && (port.Name == word || fmt.Sprint(port.Port) == word) {
			return port, nil
		}
		known = append(known, fmt.Sprintf("%d/%s", port.Port, port.Protocol))
	}
	return corev1.ServicePort{}, fmt.Errorf("service %s has no TCP port %s; it has %s", service.Name, word, strings.Join(known, ", "))
}
