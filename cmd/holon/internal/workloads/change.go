package workloads

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/types"
	utilvalidation "k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/manifests"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

func NewScaleCommand(a *client.App) *cobra.Command {
	var (
		replicas, current int
		output            string
	)
	c := &cobra.Command{
		Use:               "scale KIND/NAME --replicas N",
		Short:             "Set the number of replicas",
		Example:           "  holon scale deploy/web --replicas 5",
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("replicas") || replicas < 0 {
				return term.Usagef("specify the number of replicas: --replicas N, 0 or more")
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var s cli.Selection
			found, missing, err := s.Pick(cmd.Context(), c, args)
			if err != nil {
				return err
			}
			for _, p := range found {
				if err := scaleOne(cmd.Context(), a, c, p, replicas, current, output); err != nil {
					return err
				}
			}
			return cli.ReportMissing(a, missing)
		},
	}
	c.Flags().IntVar(&replicas, "replicas", 0, "number of replicas")
	c.Flags().IntVar(&current, "current-replicas", -1, "scale only if this is the current number; -1: always")
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}

func scaleOne(ctx context.Context, a *client.App, c *client.Client, p client.Item, replicas, current int, output string) error {
	name := p.Name(p.Object.GetName())
	o := cli.Object{Unstructured: p.Object}
	if o.NumberOr(-1, "spec", "replicas") < 0 && p.Kind != "Deployment" && p.Kind != "StatefulSet" {
		return fmt.Errorf("%s cannot be scaled: it has no spec.replicas", name)
	}
	patch := map[string]any{"spec": map[string]any{"replicas": replicas}}
	if current >= 0 {
		if have := o.NumberOr(1, "spec", "replicas"); have != int64(current) {
			return fmt.Errorf("%s is set to %d replicas, not %d; nothing was changed", name, have, current)
		}
		patch["metadata"] = map[string]any{"resourceVersion": p.Object.GetResourceVersion()}
	}
	return cli.PatchOne(ctx, a, c, p, types.MergePatchType, patch, output, "scaled")
}

func NewLabelCommand(a *client.App) *cobra.Command {
	return newMetadataCommand(a, metadataKind{
		use: "label", field: "labels", did: "labeled", undid: "unlabeled",
		short:   "Set or remove labels",
		example: "  holon label node n3 disk=ssd\n  holon label pods -l app=web tier=front --overwrite\n  holon label deploy/web tier-",
		check: func(set map[string]string) error {
			for k, v := range set {
				problems := append(utilvalidation.IsQualifiedName(k), utilvalidation.IsValidLabelValue(v)...)
				if len(problems) > 0 {
					return term.Usagef("invalid label %s=%s: %s", k, v, strings.Join(problems, "; "))
				}
			}
			return nil
		},
	})
}

func NewAnnotateCommand(a *client.App) *cobra.Command {
	return newMetadataCommand(a, metadataKind{
		use: "annotate", field: "annotations", did: "annotated", undid: "annotated",
		short:   "Set or remove annotations",
		example: "  holon annotate deploy/web holon.dev/note='see the wiki'\n  holon annotate deploy/web holon.dev/note-",
		check: func(set map[string]string) error {
			if problems := validation.ValidateAnnotations(set, field.NewPath("annotation")); len(problems) > 0 {
				return term.Usagef("%v", problems.ToAggregate())
			}
			return nil
		},
	})
}

// metadataKind tells label and annotate apart.
type metadataKind struct {
	use, field, did, undid, short, example string
	check                                  func(map[string]string) error
}

func newMetadataCommand(a *client.App, k metadataKind) *cobra.Command {
	var (
		s         cli.Selection
		overwrite bool
		output    string
	)
	c := &cobra.Command{
		Use:               k.use + " KIND NAME KEY=VALUE... KEY-...",
		Short:             k.short,
		Example:           k.example,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			names, set, remove, err := splitChanges(args)
			if err != nil {
				return err
			}
			if err := errors.Join(client.TargetArgs(cmd, names), k.check(set)); err != nil {
				return err
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			found, missing, err := s.Pick(cmd.Context(), c, names)
			if err != nil {
				return err
			}
			var failed error
			for _, p := range found {
				if err := changeMetadata(cmd.Context(), a, c, k, p, set, remove, overwrite, output); err != nil {
					a.PrintError(p.Name(p.Object.GetName()) + ": " + client.ErrorText(err))
					failed = term.ErrPrinted
				}
			}
			return errors.Join(failed, cli.ReportMissing(a, missing))
		},
	}
	s.AddFlags(c)
	c.Flags().BoolVar(&overwrite, "overwrite", false, "replace existing values")
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}

// splitChanges separates the objects of the arguments from k=v and k-.
func splitChanges(args []string) (names []string, set map[string]string, remove []string, err error) {
	set = map[string]string{}
	for _, arg := range args {
		key, value, isSet := strings.Cut(arg, "=")
		bare, isRemove := strings.CutSuffix(arg, "-")
		switch {
		case isSet && key == "":
			return nil, nil, nil, term.Usagef("%q has no key", arg)
		case isSet:
			set[key] = value
		case isRemove && bare != "":
			remove = append(remove, bare)
		case len(set)+len(remove) > 0:
			return nil, nil, nil, term.Usagef("%q is neither KEY=VALUE nor KEY-", arg)
		default:
			names = append(names, arg)
		}
	}
	for _, key := range remove {
		if _, both := set[key]; both {
			return nil, nil, nil, term.Usagef("%q is both set and removed", key)
		}
	}
	if len(set)+len(remove) == 0 {
		return nil, nil, nil, term.Usagef("specify what to change: KEY=VALUE, or KEY- to remove it")
	}
	return names, set, remove, nil
}

func changeMetadata(
	ctx context.Context, a *client.App, c *client.Client, k metadataKind, p client.Item,
	set map[string]string, remove []string, overwrite bool, output string,
) error {
	have := p.Object.GetLabels()
	if k.field == "annotations" {
		have = p.Object.GetAnnotations()
	}
	change := map[string]any{}
	for key, value := range set {
		old, there := have[key]
		if there && old != value && !overwrite {
			return fmt.Errorf("'%s' already has a value (%s), and --overwrite is false", key, old)
		}
		if !there || old != value {
			change[key] = value
		}
	}
	verb := k.did
	if len(set) == 0 {
		verb = k.undid
	}
	for _, key := range remove {
		if _, there := have[key]; !there {
			a.Warn(fmt.Sprintf("%s %q not found", strings.TrimSuffix(k.field, "s"), key))
			continue
		}
		change[key] = nil
	}
	if len(change) == 0 {
		return cli.Report(a, output, p.Resource, p.Object, "not "+verb)
	}
	patch := map[string]any{"metadata": map[string]any{k.field: change}}
	return cli.PatchOne(ctx, a, c, p, types.MergePatchType, patch, output, verb)
}

var patchTypes = map[string]types.PatchType{
	"strategic": types.StrategicMergePatchType,
	"merge":     types.MergePatchType,
	"json":      types.JSONPatchType,
}

func NewPatchCommand(a *client.App) *cobra.Command {
	var kind, patch, file, output string
	c := &cobra.Command{
		Use:   "patch KIND NAME -p PATCH",
		Short: "Change fields of an object",
		Example: `  holon patch deploy web -p '{"spec":{"replicas":3}}'
  holon patch deploy web --type json \
    -p '[{"op":"remove","path":"/spec/paused"}]'`,
		Args:              client.OneTargetArg,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := patchBody(patch, file)
			if err != nil {
				return err
			}
			if patchTypes[kind] == "" {
				return term.Usagef("--type %q is not strategic, merge or json", kind)
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			r, name, err := c.FindOne(cmd.Context(), args)
			if err != nil {
				return err
			}
			return patchNamed(cmd.Context(), a, c, r, name, kind, body, output)
		},
	}
	f := c.Flags()
	f.StringVar(&kind, "type", "strategic", "strategic, merge or json")
	f.StringVarP(&patch, "patch", "p", "", "the patch, JSON or YAML")
	f.StringVar(&file, "patch-file", "", "file that contains the patch")
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	types := cobra.FixedCompletions([]string{"strategic", "merge", "json"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc("type", types)
	return c
}

func patchBody(patch, file string) ([]byte, error) {
	text := []byte(patch)
	switch {
	case patch == "" && file == "":
		return nil, term.Usagef("specify a patch: -p PATCH or --patch-file FILE")
	case patch != "" && file != "":
		return nil, term.Usagef("-p and --patch-file cannot be used together")
	case file != "":
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if text, err = manifests.ReadText(file, data); err != nil {
			return nil, err
		}
	}
	body, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, term.Usagef("the patch is neither JSON nor YAML: %v", err)
	}
	return body, nil
}

func patchNamed(ctx context.Context, a *client.App, c *client.Client, r client.Resource, name, kind string, body []byte, output string) error {
	path := r.Path(c.NamespaceOf(r), name)
	if kind == "strategic" && r.NewObject() == nil {
		return term.Usagef("%s do not support strategic merge patches; use --type merge", r.Plural)
	}
	before, err := typed.Object(ctx, c, path)
	if err != nil {
		return err
	}
	after, err := c.DoObject(ctx, client.Request{Method: http.MethodPatch, Path: path, ContentType: string(patchTypes[kind]), Body: body})
	if err != nil {
		return err
	}
	verb := "patched"
	if before.GetResourceVersion() == after.GetResourceVersion() {
		verb = "patched (no change)"
	}
	return cli.Report(a, output, r, after, verb)
}
