package manifests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

// Options are the flags of `apply` and `create`.
type Options struct {
	files     []string
	recursive bool
	DryRun    string
	Validate  string
	Output    string
}

const fieldManager = "kubectl-client-side-apply" // so that kubectl goes on where holon stopped

func (o *Options) addFlags(c *cobra.Command) {
	f := c.Flags()
	addSourceFlags(f, &o.files, &o.recursive, "file, directory or URL to read objects from; - for stdin")
	f.StringVar(&o.DryRun, "dry-run", "none", "none, client (change nothing) or server (validate on the node, change nothing)")
	f.Lookup("dry-run").NoOptDefVal = "client"
	f.StringVar(&o.Validate, "validate", "strict", "what to do about unknown fields: strict (reject them), warn or ignore")
	f.Lookup("validate").NoOptDefVal = "strict"
	term.AddOutputFlag(c, &o.Output, "name", "json", "yaml")
	_ = c.MarkFlagFilename("filename", "yaml", "yml", "json")
	for flag, values := range map[string][]string{"dry-run": {"none", "client", "server"}, "validate": {"strict", "warn", "ignore"}} {
		_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
}

// Normalize checks the values and maps kubectl's older spellings.
func (o *Options) Normalize() error {
	switch o.Validate {
	case "true":
		o.Validate = "strict"
	case "false":
		o.Validate = "ignore"
	case "strict", "warn", "ignore":
	default:
		return term.Usagef("--validate %q is not strict, warn or ignore", o.Validate)
	}
	switch o.DryRun {
	case "none", "client", "server":
		return nil
	}
	return term.Usagef("--dry-run %q is not none, client or server", o.DryRun)
}

// query are the parameters of a write.
func (o *Options) query() url.Values {
	q := url.Values{"fieldManager": {fieldManager}}
	q.Set("fieldValidation", map[string]string{"strict": "Strict", "warn": "Warn", "ignore": "Ignore"}[o.Validate])
	if o.DryRun == "server" {
		q.Set("dryRun", "All")
	}
	return q
}

// Suffix follows the verb in the output of a dry run.
func (o *Options) Suffix() string {
	switch o.DryRun {
	case "client":
		return " (dry run)"
	case "server":
		return " (server dry run)"
	}
	return ""
}

func NewApplyCommand(a *client.App) *cobra.Command {
	var o Options
	var onServer serverSideOptions
	var pasted bool
	c := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Create or update objects from files",
		Long: `Create the objects in the files, or update those that exist already.

Fields that others have set stay as they are. Fields that an earlier apply set
and that are no longer in the file are removed. All files are read and checked
before anything is sent. A Compose file is run as by 'holon compose up'.

With --server-side the node merges the fields and records who owns each one. A
field that somebody else owns is reported as a conflict and not overwritten.`,
		Example: `  holon apply -f web.yaml
  holon apply -f compose.yaml
  holon apply -f manifests/ -R
  cat web.yaml | holon apply -f -
  holon apply -f web.yaml --dry-run=server   # show what would change
  holon apply -f web.yaml --server-side --field-manager team`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.Usagef("each file needs -f: holon apply -f %s", strings.Join(append(o.files, args...), " -f "))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if pasted {
				return applyPasted(cmd.Context(), a)
			}
			if err := onServer.check(o.DryRun); err != nil {
				return err
			}
			return applyFiles(cmd.Context(), a, &o, onServer.writer(a))
		},
	}
	o.addFlags(c)
	onServer.addFlags(c)
	c.Flags().BoolFunc("prune", "", func(string) error {
		return errors.New("holon apply cannot prune; use 'kubectl apply --prune' or 'holon delete'")
	})
	_ = c.Flags().MarkHidden("prune")
	c.Flags().BoolVar(&pasted, "pasted", false, "apply what the console sends")
	_ = c.Flags().MarkHidden("pasted")
	return c
}

// writer writes one object of a manifest and says what it did.
type writer func(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error)

// eachManifest reads and checks all manifests, then writes one after the other.
// An object that fails does not keep the later ones from being tried.
func eachManifest(ctx context.Context, a *client.App, o *Options, write writer) error {
	if err := o.Normalize(); err != nil {
		return err
	}
	files, err := openSources(ctx, a, o.files, o.recursive)
	if err != nil {
		return err
	}
	return writeManifests(ctx, a, o, files, write)
}

func writeManifests(ctx context.Context, a *client.App, o *Options, files []manifestFile, write writer) error {
	c, docs, resources, err := prepare(ctx, a, o.files, files)
	if err != nil {
		return err
	}
	if o.Validate == "strict" {
		if err := validateStrict(docs, resources); err != nil {
			return err
		}
	}
	var failed error
	for i, d := range docs {
		result, verb, err := write(ctx, c, o, resources[i], d.object)
		if err != nil {
			if errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil {
				return err
			}
			a.PrintError(fmt.Sprintf("%s: %s", d.source, client.ErrorText(err)))
			failed = term.ErrPrinted
			continue
		}
		if err := cli.Report(a, o.Output, resources[i], result, verb+o.Suffix()); err != nil {
			return err
		}
	}
	return failed
}

// prepare parses the files, connects to a node, and looks up the resource of each document.
func prepare(ctx context.Context, a *client.App, sources []string, files []manifestFile) (*client.Client, []document, []client.Resource, error) {
	docs, err := parseManifests(sources, files)
	if err != nil {
		return nil, nil, nil, err
	}
	definitionsFirst(docs)
	c, err := a.Connect()
	if err != nil {
		return nil, nil, nil, err
	}
	resources, err := resolve(ctx, c, docs)
	return c, docs, resources, err
}

// resolve looks up the kinds of all documents and settles their namespaces.
func resolve(ctx context.Context, c *client.Client, docs []document) ([]client.Resource, error) {
	resources, known := make([]client.Resource, len(docs)), definedBy(docs)
	for i, d := range docs {
		r, found := known[d.object.GroupVersionKind()]
		if !found {
			var err error
			if r, err = c.ResourceOf(ctx, d.object.GetAPIVersion(), d.object.GetKind()); err != nil {
				return nil, fmt.Errorf("%s: %w", d.source, err)
			}
			known[d.object.GroupVersionKind()] = r
		}
		ns := d.object.GetNamespace()
		switch {
		case !r.Namespaced && ns != "":
			return nil, fmt.Errorf("%s: a %s has no namespace; remove metadata.namespace", d.source, r.Kind)
		case r.Namespaced && ns == "":
			d.object.SetNamespace(c.Namespace)
		case r.Namespaced && c.NamespaceSet && ns != c.Namespace:
			return nil, fmt.Errorf("%s: the object is in namespace %q but -n says %q; leave out one of them", d.source, ns, c.Namespace)
		}
		resources[i] = r
	}
	return resources, nil
}

// clientSideApply creates or changes one object by a three-way merge.
func clientSideApply(a *client.App) writer {
	return func(
		ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
	) (*unstructured.Unstructured, string, error) {
		if obj.GetName() == "" {
			return nil, "", errors.New("apply needs metadata.name; generateName works with 'holon create' only")
		}
		modified, err := withLastApplied(obj)
		if err != nil {
			return nil, "", err
		}
		for retry := 0; ; retry++ {
			result, verb, err := applyOnce(ctx, c, o, r, modified)
			if (apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err)) && retry < client.MaxConflictRetries {
				continue
			}
			if err == nil && verb != "created" && result.GetDeletionTimestamp() != nil {
				a.Warn(fmt.Sprintf("%s %s is being deleted; apply it again once it is gone", r.Kind, result.GetName()))
			}
			return result, verb, err
		}
	}
}

func applyOnce(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error) {
	path := r.Path(obj.GetNamespace(), obj.GetName())
	current, err := typed.Object(ctx, c, path)
	if apierrors.IsNotFound(err) {
		return Create(ctx, c, o, r, obj, fieldManager)
	}
	if err != nil {
		return nil, "", err
	}
	next, patch, err := threeWay(r, obj, current)
	switch {
	case err != nil:
		return nil, "", err
	case len(patch) == 0:
		return current, "unchanged", nil
	case o.DryRun == "client":
		return next, "configured", nil
	}
	body, err := json.Marshal(patch)
	if err != nil {
		return nil, "", err
	}
	changed, err := c.DoObject(ctx, client.Request{
		Method: http.MethodPatch, Path: path, Query: o.query(), ContentType: string(types.MergePatchType), Body: body,
	})
	if apierrors.IsNotFound(err) { // gone meanwhile
		return Create(ctx, c, o, r, obj, fieldManager)
	}
	if err == nil && reflect.DeepEqual(changed.Object, current.Object) {
		return changed, "unchanged", nil // 0.5 of a CPU is stored as 500m
	}
	return changed, "configured", err
}
