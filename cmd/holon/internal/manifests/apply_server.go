package manifests

import (
	"context"
	"errors"
	"net/http"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// serverSideOptions are the flags of a server-side apply (KEP-555), with
// kubectl's names and defaults.
type serverSideOptions struct {
	on      bool
	manager string
	force   bool
}

func (o *serverSideOptions) addFlags(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&o.on, "server-side", false, "merge on the node and record who owns each field")
	f.StringVar(&o.manager, "field-manager", "kubectl", "with --server-side: the name to record as owner of the fields")
	f.BoolVar(&o.force, "force-conflicts", false, "with --server-side: take over fields that others own")
}

func (o *serverSideOptions) check(dryRun string) error {
	switch {
	case !o.on && o.force:
		return term.Usagef("--force-conflicts only works with --server-side")
	case o.on && dryRun == "client":
		return term.Usagef("--dry-run=client does not work with --server-side; use --dry-run=server")
	}
	return nil
}

// writer picks the kind of apply that the flags ask for.
func (o *serverSideOptions) writer(a *client.App) writer {
	if o.on {
		return o.apply
	}
	return clientSideApply(a)
}

// apply lets the node merge one object.
func (o *serverSideOptions) apply(
	ctx context.Context, c *client.Client, opts *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error) {
	if obj.GetName() == "" {
		return nil, "", errors.New("apply needs metadata.name; generateName works with 'holon create' only")
	}
	body, err := obj.MarshalJSON()
	if err != nil {
		return nil, "", err
	}
	query := opts.query()
	query.Set("fieldManager", o.manager)
	if o.force {
		query.Set("force", "true")
	}
	result, err := c.DoObject(ctx, client.Request{
		Method: http.MethodPatch, Path: r.Path(obj.GetNamespace(), obj.GetName()), Query: query,
		ContentType: string(types.ApplyYAMLPatchType), Body: body,
	})
	if _, owned := apierrors.StatusCause(err, metav1.CauseTypeFieldManagerConflict); owned {
		err = conflictOfOwners{err}
	}
	return result, "serverside-applied", err
}

// conflictOfOwners adds the ways out to the node's answer.
type conflictOfOwners struct{ error }

func (e conflictOfOwners) Error() string {
	return e.error.Error() + "; remove these fields from the file, set them to their current values, " +
		"or take them over with --force-conflicts"
}

func (e conflictOfOwners) Unwrap() error { return e.error }
