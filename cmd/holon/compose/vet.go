package compose

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/node/api/holonv1"
)

// vet fails if the namespace's rules for pods refuse a service. It comes before any change, since up stops some services before it
// applies what replaces them. Any other error of a dry run may go away on the way, as a missing namespace does.
func (s *starter) vet(ctx context.Context) error {
	if s.verbs.Try == nil {
		return nil
	}
	for i := range s.plan.Services {
		service := &s.plan.Services[i]
		err := s.verbs.Try(ctx, s.cluster.Client, itemOf(service.Workload))
		if !apierrors.HasStatusCause(err, holonv1.CausePodRules) {
			continue
		}
		next := "change the service, or ask whoever set the rules of the namespace " + s.cluster.Namespace
		if strings.Contains(err.Error(), "hostPort") {
			next = "with --address, ports are published on a floating address and take none of a node"
		}
		return fmt.Errorf("service %s is refused, so nothing was changed: %s; %s", service.Name, client.ErrorText(err), next)
	}
	return nil
}
