// Package explain is 'holon explain': the fields of a kind, read from a node's OpenAPI document.
package explain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/openapi"
)

// depthMax bounds --recursive: a schema may contain itself.
const depthMax = 16

func NewCommand(a *client.App) *cobra.Command {
	var recursive bool
	c := &cobra.Command{
		Use:   "explain KIND[.FIELD...]",
		Short: "Describe the fields of a kind",
		Long: `Describe a kind or one of its fields, in the words of the Kubernetes reference.
'holon apply --dry-run=server' tells you if holon does not support a field.`,
		Example:           "  holon explain deploy.spec.strategy\n  holon explain pod.spec.containers --recursive",
		Args:              term.Args(1, 1, "a kind or a field, such as pod.spec.containers"),
		ValidArgsFunction: a.CompleteTargets,
		RunE:              func(cmd *cobra.Command, args []string) error { return explain(cmd.Context(), a, args[0], recursive) },
	}
	c.Flags().BoolVar(&recursive, "recursive", false, "list the names of all fields below, without descriptions")
	return c
}

func explain(ctx context.Context, a *client.App, word string, recursive bool) error {
	if strings.Contains(word, "/") {
		return term.Usagef("explain describes kinds; for an object, run: %s", term.CommandLine("holon", "why", word))
	}
	c, err := a.Connect()
	if err != nil {
		return err
	}
	kind, below, _ := strings.Cut(word, ".")
	targets, err := c.FindTargets(ctx, []string{kind})
	if err != nil {
		return err
	}
	if len(targets) != 1 {
		return term.Usagef("specify one kind, such as pods")
	}
	r := targets[0].Resource
	var document struct{ Components struct{ Schemas schemas } }
	text, err := c.Do(ctx, client.Request{Path: "/openapi/v3" + path.Dir(r.Path("", ""))})
	if err != nil {
		return err
	}
	// A user's schema may have what the built-in ones never do, such as numbers in an enum. The rest is read all the same.
	if err := json.Unmarshal(text, &document); err != nil && !errors.As(err, new(*json.UnmarshalTypeError)) {
		return fmt.Errorf("%s has sent no description of %s: %w", c.Server, r.Plural, err)
	}
	all := document.Components.Schemas
	s, at := all.ofKind(openapi.Kind{Group: r.Group, Kind: r.Kind, Version: r.Version}), r.Singular
	if s == nil {
		return fmt.Errorf("%s has no description of %s", c.Server, r.Plural)
	}
	for field := range strings.FieldsFuncSeq(strings.TrimPrefix(below+".", r.Group+"."), func(r rune) bool { return r == '.' }) {
		fields := all.element(s).Properties
		if s = fields[field]; s == nil {
			return term.Usagef("%s has no field %q%s", at, field, term.Suggest(field, slices.Collect(maps.Keys(fields))))
		}
		at += "." + field
	}
	term.Fprintf(a.Out, "KIND:     %s\nVERSION:  %s\n", r.Kind, r.APIVersion())
	if at != r.Singular {
		term.Fprintf(a.Out, "FIELD:    %s <%s>\n", path.Ext(at)[1:], typeName(s))
	}
	term.Fprintf(a.Out, "\nDESCRIPTION:\n")
	all.printDescription(a.Out, s)
	if len(all.element(s).Properties) > 0 {
		term.Fprintf(a.Out, "FIELDS:\n")
		all.printFields(a.Out, s, 1, recursive)
	}
	return nil
}

// schemas are those of one OpenAPI document, by name.
type schemas map[string]*openapi.Schema

func (all schemas) ofKind(kind openapi.Kind) *openapi.Schema {
	for _, s := range all {
		if slices.Contains(s.Kinds, kind) {
			return s
		}
	}
	return nil
}

// element looks through lists, maps and a reference, to the schema that has the fields.
func (all schemas) element(s *openapi.Schema) *openapi.Schema {
	if inner := cmp.Or(s.Items, s.AdditionalProperties); inner != nil {
		return all.element(inner)
	}
	if len(s.AllOf) == 1 {
		return all.element(s.AllOf[0])
	}
	return cmp.Or(all[path.Base(s.Ref)], s)
}

func typeName(s *openapi.Schema) string {
	switch {
	case s.Items != nil:
		return "[]" + typeName(s.Items)
	case s.AdditionalProperties != nil:
		return "map[string]" + typeName(s.AdditionalProperties)
	case len(s.AllOf) == 1:
		return typeName(s.AllOf[0])
	}
	return cmp.Or(s.Ref[strings.LastIndexAny(s.Ref, "./")+1:], s.Type, "Object")
}

func (all schemas) printDescription(w io.Writer, s *openapi.Schema) {
	text := cmp.Or(s.Description, all.element(s).Description)
	if len(s.Enum) > 0 {
		text += "\nOne of: " + strings.Join(s.Enum, ", ")
	}
	for line := range strings.SplitSeq(text, "\n") {
		term.Fprintf(w, "%s\n", strings.TrimRight(term.Wrap("    ", line, term.StandardWidth), " "))
	}
	term.Fprintf(w, "\n")
}

func (all schemas) printFields(w io.Writer, s *openapi.Schema, depth int, recursive bool) {
	s = all.element(s)
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		field, note := s.Properties[name], ""
		if slices.Contains(s.Required, name) {
			note = " (required)"
		}
		term.Fprintf(w, "%s%s <%s>%s\n", strings.Repeat("  ", depth), name, typeName(field), note)
		if !recursive {
			all.printDescription(w, field)
		} else if depth < depthMax {
			all.printFields(w, field, depth+1, true)
		}
	}
}
