package manifests

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

// usesData reports whether objects of a kind hold data, mount it, or may have an operator make it. If one source took such an object
// from another, staging could run on the volume of production. Of other objects, the last source to apply one owns it.
func usesData(resource string) bool {
	builtIn := state.Builtin().Of(state.MakeKey(resource, "", "")).Shown()
	return !builtIn || state.Plans(resource) || resource == state.Pods || resource == state.Claims || resource == state.Volumes
}

// admitManifests fails if the commit would take an object that uses data from another source.
func (run *checkoutRun) admitManifests(ctx context.Context, c *client.Client, docs []document, resources []client.Resource) error {
	for i, d := range docs {
		r := resources[i]
		if len(run.order.Others) == 0 || !usesData(r.GroupResource()) || run.earlier[run.mark(r, d.object)] != nil {
			continue
		}
		live, err := typed.Object(ctx, c, r.Path(d.object.GetNamespace(), d.object.GetName()))
		switch {
		case apierrors.IsNotFound(err), apierrors.IsForbidden(err): // apply reads it too, and will report the missing right
		case err != nil:
			return err
		default:
			if err := run.admit(d.source, r, live); err != nil {
				return err
			}
		}
	}
	return nil
}

// admit fails if a live object has the mark of another source that still exists.
func (run *checkoutRun) admit(file string, r client.Resource, live *unstructured.Unstructured) error {
	labels, name := live.GetLabels(), r.Name(live.GetName())
	for uid, other := range run.order.Others {
		if labels[state.GitLabel] != state.GitMark(uid, r.GroupResource(), live.GetNamespace(), live.GetName()) {
			continue
		}
		move := "first remove it from that repository"
		if r.GroupResource() == state.Claims || r.GroupResource() == state.Volumes { // which that source never prunes
			target := name
			if project := labels[defaults.ProjectLabel]; project != "" {
				target = "pvc -l " + defaults.ProjectLabel + "=" + project
			}
			if live.GetNamespace() != "" {
				target += " -n " + live.GetNamespace()
			}
			move += ", and run: holon label " + target + " " + state.GitLabel + "-"
		}
		return fmt.Errorf("%s: %s belongs to the source %s; choose another name or namespace, or to move it here, %s", file, name, other, move)
	}
	return nil
}
