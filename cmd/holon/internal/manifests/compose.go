package manifests

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/images"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

func NewComposeCommand(a *client.App, containers compose.Containers) *cobra.Command {
	verbs := composeVerbs(a, &Options{DryRun: "none", Validate: "strict"}, clientSideApply(a))
	verbs.Containers = containers
	return compose.NewCommand(a, verbs)
}

func isCompose(f manifestFile) bool {
	text, err := ReadText(f.name, f.data)
	return err == nil && compose.IsFile(text)
}

// applyFiles applies manifests, or the files of one Compose project.
func applyFiles(ctx context.Context, a *client.App, o *Options, write writer) error {
	if err := o.Normalize(); err != nil {
		return err
	}
	files, err := openSources(ctx, a, o.files, o.recursive)
	if err != nil {
		return err
	}
	if len(files) != len(o.files) || !isCompose(files[0]) { // a directory does not say which file overrides which
		return writeManifests(ctx, a, o, files, write)
	}
	project, err := composeFiles(files)
	if err != nil {
		return err
	}
	return compose.Apply(ctx, a, composeVerbs(a, o, write), project, o.DryRun != "none")
}

func composeFiles(files []manifestFile) (project []compose.File, err error) {
	for _, f := range files {
		text, err := ReadText(f.name, f.data)
		if err != nil {
			return nil, err
		}
		if !compose.IsFile(text) { // an override without services, or a mistake that the reader of manifests explains best
			if err := checkSyntax(f.name, text); err != nil {
				return nil, err
			}
			if docs, _ := parseManifest(f.name, text); len(docs) > 0 {
				return nil, fmt.Errorf("%s is a Kubernetes manifest, not a Compose file; run: holon apply -f %[1]s", f.name)
			}
		}
		project = append(project, compose.File{Name: f.name, Text: text})
	}
	return project, nil
}

func composeVerbs(a *client.App, o *Options, write writer) compose.Verbs {
	aside := func() *client.App { // for lines that must not mix with the output of -o
		other := *a
		if o.Output != "" {
			other.Out = a.Err
		}
		return &other
	}
	return compose.Verbs{
		Read: func(ctx context.Context, source string) ([]compose.File, error) {
			files, err := openSource(ctx, a, source, false)
			if err != nil {
				return nil, err
			}
			if len(files) > 1 {
				return nil, term.Usagef("%s is more than one file; name each with -f, or use --project-directory", source)
			}
			return composeFiles(files)
		},
		Apply: func(ctx context.Context, c *client.Client, item client.Item) error {
			write := write
			if slices.Contains([]string{"Secret", "ConfigMap"}, item.Kind) {
				write = createIfAbsent
			}
			result, verb, err := write(ctx, c, o, item.Resource, item.Object)
			if apierrors.IsNotFound(err) && o.DryRun == "server" { // the dry run has not made the namespace
				return cli.Report(a, o.Output, item.Resource, item.Object, "created (dry run)")
			}
			if err != nil {
				return err
			}
			return cli.Report(a, o.Output, item.Resource, result, verb+o.Suffix())
		},
		Try: func(ctx context.Context, c *client.Client, item client.Item) error {
			_, _, err := write(ctx, c, &Options{DryRun: "server", Validate: o.Validate}, item.Resource, item.Object.DeepCopy())
			return err
		},
		Delete: func(ctx context.Context, c *client.Client, item client.Item) error {
			if err := deleteObject(ctx, c, deleteOptions{grace: -1}, item); err != nil {
				return err
			}
			return cli.Report(aside(), "", item.Resource, item.Object, "deleted")
		},
		LoadImage: func(ctx context.Context, name string) error {
			return images.Load(ctx, aside(), name, images.LoadOptions{})
		},
		Decode: ReadText,
	}
}

// createIfAbsent writes an object that is named after its content. Apply would store that content again, in an annotation.
func createIfAbsent(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error) {
	current, err := typed.Object(ctx, c, r.Path(obj.GetNamespace(), obj.GetName()))
	if apierrors.IsNotFound(err) {
		return createOne(ctx, c, o, r, obj)
	}
	return current, "unchanged", err
}
