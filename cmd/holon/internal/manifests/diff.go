package manifests

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

// The exit codes of diff(1).
const (
	exitDifferent cli.QuietExit = 1
	exitTrouble   cli.QuietExit = 2
)

func NewDiffCommand(a *client.App) *cobra.Command {
	o := Options{DryRun: "server", Validate: "strict"}
	var onServer serverSideOptions
	c := &cobra.Command{
		Use:   "diff -f FILE",
		Short: "Show what apply would change",
		Long: `Show what 'holon apply' would change, without changing anything. The values of
Secrets are hidden.

The exit code is 0 if nothing would change, 1 if something would, and 2 if the
comparison failed.`,
		Example: "  holon diff -f web.yaml",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.Usagef("files are named with -f: %s", term.CommandLine("holon", "diff", "-f", args[0]))
			}
			return onServer.check(o.DryRun)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := diff(cmd.Context(), a, &o, onServer.writer(a))
			if err == nil || errors.Is(err, exitDifferent) || cmd.Context().Err() != nil {
				return err
			}
			a.PrintError(client.ErrorText(err))
			return exitTrouble
		},
	}
	addSourceFlags(c.Flags(), &o.files, &o.recursive, "file, directory or URL to read objects from; - for stdin")
	onServer.addFlags(c)
	return c
}

func diff(ctx context.Context, a *client.App, o *Options, write writer) (verdict error) {
	files, err := openSources(ctx, a, o.files, o.recursive)
	if err != nil {
		return err
	}
	c, docs, resources, err := prepare(ctx, a, o.files, files)
	if err != nil {
		return err
	}
	namespaces := map[string]bool{} // that the files create, but a dry run does not
	for i, d := range docs {
		r, namespace, name := resources[i], d.object.GetNamespace(), d.object.GetName()
		live, err := typed.Object(ctx, c, r.Path(namespace, name))
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		if live == nil && r.Kind == "Namespace" {
			namespaces[name] = true
		}
		next := d.object
		if !namespaces[namespace] {
			if next, _, err = write(ctx, c, o, r, d.object); err != nil {
				return fmt.Errorf("%s: %w", d.source, err)
			}
		}
		before, after, err := diffTexts(live, next)
		if err == nil && before != after {
			verdict, err = exitDifferent, printDiff(ctx, a, path.Join(namespace, r.Name(name)), before, after)
		}
		if err != nil {
			return err
		}
	}
	return verdict
}

// diffTexts gives the YAML to compare; live is nil if the object does not exist yet.
func diffTexts(live, next *unstructured.Unstructured) (before, after string, err error) {
	var objects [2]map[string]any
	for i, o := range []*unstructured.Unstructured{live, next} {
		if o == nil {
			continue
		}
		o = writtenFields(o)
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		if len(o.GetAnnotations()) == 0 {
			o.SetAnnotations(nil)
		}
		objects[i] = o.Object
	}
	if next.GetKind() == "Secret" {
		hideValues(objects[0], objects[1])
	}
	var texts [2][]byte
	for i, o := range objects {
		if o != nil && err == nil {
			texts[i], err = yaml.Marshal(o)
		}
	}
	return string(texts[0]), string(texts[1]), err
}

// hideValues replaces the values of two versions of a Secret, but shows which of them differ.
func hideValues(before, after map[string]any) {
	for _, field := range []string{"data", "stringData"} {
		old, _ := before[field].(map[string]any)
		next, _ := after[field].(map[string]any)
		for key, value := range next {
			next[key] = "(hidden)"
			if was, ok := old[key].(string); ok && value != was {
				next[key] = "(hidden, changed)"
			}
		}
		for key := range old {
			old[key] = "(hidden)"
		}
	}
}

// printDiff runs diff(1), as kubectl does. kubectl's own code is too large to link.
func printDiff(ctx context.Context, a *client.App, name, before, after string) error {
	f, err := os.CreateTemp("", "holon-diff-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(before)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	name = term.Escape(name) // the rest is YAML, which has escapes of its own
	cmd := exec.CommandContext(ctx, "diff", "-u", "-L", "live/"+name, "-L", "applied/"+name, f.Name(), "-")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(after), term.Exact(a.Out), a.Err
	if err := cmd.Run(); err != nil && cmd.ProcessState.ExitCode() != int(exitDifferent) {
		return fmt.Errorf("cannot run diff (%v); is diffutils installed?", err)
	}
	return nil
}
