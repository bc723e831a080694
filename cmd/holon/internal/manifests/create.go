package manifests

import (
	"context"
	"net/http"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

func NewCreateCommand(a *client.App) *cobra.Command {
	var o Options
	c := &cobra.Command{
		Use:   "create -f FILE",
		Short: "Create new objects from files",
		Example: `  holon create -f web.yaml
  holon create namespace staging`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.Usagef("files are named with -f: %s", term.CommandLine("holon", "create", "-f", args[0]))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return eachManifest(cmd.Context(), a, &o, createOne)
		},
	}
	o.addFlags(c)
	c.AddCommand(createNamespaceCommand(a))
	return c
}

func createOne(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error) {
	return Create(ctx, c, o, r, obj, "kubectl-create")
}

// Create posts one object, with manager as the owner of its fields.
func Create(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured, manager string,
) (*unstructured.Unstructured, string, error) {
	if o.DryRun == "client" {
		return obj, "created", nil
	}
	body, err := obj.MarshalJSON()
	if err != nil {
		return nil, "", err
	}
	q := o.query()
	q.Set("fieldManager", manager)
	created, err := c.DoObject(ctx, client.Request{Method: http.MethodPost, Path: r.Path(obj.GetNamespace(), ""), Query: q, Body: body})
	return created, "created", err
}

func createNamespaceCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "namespace NAME",
		Example: `  holon create namespace shop`,
		Aliases: []string{"ns"},
		Short:   "Create a namespace",
		Args:    term.Args(1, 1, "the name of the new namespace"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			obj := &unstructured.Unstructured{}
			obj.SetAPIVersion("v1")
			obj.SetKind("Namespace")
			obj.SetName(args[0])
			r := client.MustResource("namespaces")
			created, verb, err := createOne(cmd.Context(), c, &Options{Validate: "strict"}, r, obj)
			if err != nil {
				return err
			}
			return cli.Report(a, output, r, created, verb)
		},
	}
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}
