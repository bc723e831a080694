package adopt

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/crdt/state/defaults"
)

// owner is the cluster or one Compose project, with its record.
type owner struct {
	project, namespace string // empty for the cluster
	record             defaults.Set
}

func (o owner) String() string {
	switch o.project {
	case "":
		return "cluster"
	case o.namespace:
		return "project " + o.project
	}
	return "project " + o.namespace + "/" + o.project
}

func (o owner) scope() defaults.Scope {
	if o.project == "" {
		return defaults.Cluster
	}
	return defaults.Project
}

// known lists the defaults that the owner can choose.
func (o owner) known() []defaults.Default {
	return slices.DeleteFunc(slices.Clone(defaults.All), func(d defaults.Default) bool { return d.Scope != o.scope() })
}

func (o owner) recordPath() string {
	if o.project == "" {
		return client.MustResource("namespaces").Path("", defaults.ClusterRecord)
	}
	return client.MustResource("configmaps").Path(o.namespace, defaults.ProjectRecord(o.project))
}

// readOwners returns the cluster, and then the projects of one namespace or of all.
func readOwners(ctx context.Context, c *client.Client, namespace string) ([]owner, error) {
	owners := []owner{{}}
	for _, resource := range defaults.ProjectResources {
		var list metav1.PartialObjectMetadataList
		err := c.Get(ctx, client.MustResource(resource).Path(namespace, ""), url.Values{"labelSelector": {defaults.ProjectLabel}}, &list)
		if err != nil {
			return nil, err
		}
		for _, item := range list.Items {
			if project := item.Labels[defaults.ProjectLabel]; project != "" {
				owners = append(owners, owner{project: project, namespace: item.Namespace})
			}
		}
	}
	order := func(a, b owner) int {
		return cmp.Or(cmp.Compare(a.project, b.project), cmp.Compare(a.namespace, b.namespace))
	}
	slices.SortFunc(owners, order)
	owners = slices.CompactFunc(owners, func(a, b owner) bool { return order(a, b) == 0 })
	for i, o := range owners {
		var record metav1.PartialObjectMetadata
		if err := c.Get(ctx, o.recordPath(), nil, &record); err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
		owners[i].record = record.Annotations
	}
	return owners, nil
}

// write records a choice. A project from before there were records gets one.
func (o owner) write(ctx context.Context, c *client.Client, names []defaults.Name, choice defaults.Choice) error {
	annotations := map[string]defaults.Choice{}
	for _, name := range names {
		annotations[name.Annotation()] = choice
	}
	err := typed.Patch(ctx, c, o.recordPath(),
		map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if o.project == "" || !apierrors.IsNotFound(err) {
		return err
	}
	return typed.Create(ctx, c, client.MustResource("configmaps").Path(o.namespace, ""), map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": defaults.ProjectRecord(o.project), "annotations": annotations},
	})
}
