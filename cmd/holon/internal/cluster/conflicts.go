package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

func NewConflictsCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "conflicts",
		Short: "Show and resolve conflicting writes after a partition",
		Long: `List the fields and objects that were written with different values on two sides
of a partition. One value won, the same one on every node. The others are kept
until somebody writes the field. Each node answers from its own copy of the
state.

An object whose CustomResourceDefinition was deleted on the other side is listed
as unserved. It returns with its definition; 'drop' deletes it and all it owns.`,
		Example: `  holon conflicts
  holon conflicts show deploy/web
  holon conflicts take deploy/web spec.replicas     # use the value that lost
  holon conflicts drop deploy/web                   # keep the value that won`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			found, c, err := findConflicts(cmd.Context(), a, nil)
			if err != nil {
				return err
			}
			switch {
			case output != "":
				return term.Print(a.Out, output, conflictList{found})
			case len(found) == 0:
				term.Fprintf(a.Err, "No conflicts.\n")
			default:
				printConflicts(a, c, found, false)
			}
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	c.AddCommand(newConflictsShowCommand(a), newConflictsTakeCommand(a), newConflictsDropCommand(a))
	return c
}

// conflictList is what -o json and -o yaml print.
type conflictList struct {
	Items []kinds.ConflictSpec `json:"items"`
}

// findConflicts asks for all conflicts, or for those of one object, which may have none.
func findConflicts(ctx context.Context, a *client.App, args []string) ([]kinds.ConflictSpec, *client.Client, error) {
	c, err := a.Connect()
	if err != nil {
		return nil, nil, err
	}
	var list kinds.ConflictList
	if err := c.Get(ctx, holonv1.ConflictsPath, nil, &list); err != nil {
		return nil, nil, err
	}
	all := make([]kinds.ConflictSpec, len(list.Items))
	for i := range list.Items {
		all[i] = list.Items[i].Spec
	}
	if args == nil {
		return all, c, nil
	}
	// No discovery finds the kind of an object that is not served, so that is named by its resource.
	if of := slices.DeleteFunc(slices.Clone(all), func(x kinds.ConflictSpec) bool {
		return x.Kind != x.Resource || x.Resource+"/"+x.Name != args[0] || x.Namespace != "" && x.Namespace != c.Namespace
	}); len(of) > 0 {
		return of, c, nil
	}
	r, name, err := c.FindOne(ctx, args[:1])
	if err != nil {
		return nil, nil, err
	}
	namespace := c.NamespaceOf(r)
	return slices.DeleteFunc(all, func(x kinds.ConflictSpec) bool {
		return x.Resource != r.GroupResource() || x.Namespace != namespace || x.Name != name
	}), c, nil
}

func newConflictsShowCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "show KIND/NAME",
		Short:   "Show the conflicts of one object with their full values",
		Example: `  holon conflicts show deploy/web`,
		Args:    wantObject(1), ValidArgsFunction: completeConflicts(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			found, c, err := findConflicts(cmd.Context(), a, args)
			if err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, conflictList{found})
			}
			if len(found) == 0 {
				term.Fprintf(a.Err, "%s has no conflicts.\n", args[0])
			}
			printConflicts(a, c, found, true)
			return nil
		},
	}
	term.AddOutputFlag(c, &output, "json", "yaml")
	return c
}

func newConflictsTakeCommand(a *client.App) *cobra.Command {
	number := 1
	c := &cobra.Command{
		Use:   "take KIND/NAME FIELD",
		Short: "Use the value that lost",
		Example: `  holon conflicts take deploy/web spec.replicas
  holon conflicts take deploy/web spec.replicas --value 2   # the second value that lost`,
		Args: wantObject(2), ValidArgsFunction: completeConflicts(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			if number < 1 {
				return term.Usagef("--value starts at 1, as in 'holon conflicts show'")
			}
			loser := number - 1
			return settle(cmd.Context(), a, args, &loser, "taken")
		},
	}
	c.Flags().IntVar(&number, "value", 1, "which of the lost values to use, as numbered by 'holon conflicts show'")
	return c
}

func newConflictsDropCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:   "drop KIND/NAME [FIELD]",
		Short: "Keep the value that won, for one field or all of them",
		Example: `  holon conflicts drop deploy/web spec.replicas
  holon conflicts drop deploy/web               # all of them`,
		Args: wantObject(1, 2), ValidArgsFunction: completeConflicts(a),
		RunE: func(cmd *cobra.Command, args []string) error { return settle(cmd.Context(), a, args, nil, "dropped") },
	}
}

// settle answers one conflict of an object, or all if no field is named.
func settle(ctx context.Context, a *client.App, args []string, loser *int, verb string) error {
	found, c, err := findConflicts(ctx, a, args)
	if err != nil {
		return err
	}
	if len(args) == 2 {
		found = slices.DeleteFunc(found, func(x kinds.ConflictSpec) bool { return !namesField(x.Field, args[1]) })
		if len(found) > 1 {
			return term.Usagef("%q matches both %s and %s", args[1], found[0].Field, found[1].Field)
		}
	}
	if len(found) == 0 {
		return fmt.Errorf("%s has no conflict%s on this node; 'holon conflicts' lists all of them",
			args[0], strings.Join(append([]string{""}, args[1:]...), " at "))
	}
	for _, x := range found {
		body, err := json.Marshal(holonv1.Settlement{Field: x.Field, Loser: loser})
		if err != nil {
			return err
		}
		path := strings.Join([]string{holonv1.ConflictsPath, x.Resource, cmp.Or(x.Namespace, "-"), x.Name}, "/")
		if _, err := c.Do(ctx, client.Request{Method: http.MethodPost, Path: path, Body: body}); err != nil {
			return err
		}
		term.Fprintf(a.Out, "%s of %s %s\n", x.Field, args[0], verb)
	}
	return nil
}

// namesField lets "object" stand for "object 0a1b2c3d".
func namesField(field, word string) bool {
	return field == word || strings.HasPrefix(field, "object ") && strings.HasPrefix(field, word)
}

// wantObject checks that an object is named, among so many arguments.
func wantObject(counts ...int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(counts, len(args)) {
			return term.Usagef("usage: %s", cmd.UseLine())
		}
		if !strings.Contains(args[0], "/") {
			return term.Usagef("%q is not KIND/NAME, such as deploy/web", args[0])
		}
		return client.OneTargetArg(cmd, args[:1])
	}
}

// completeConflicts completes objects that have conflicts, then their fields.
func completeConflicts(a *client.App) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), client.CompletionTimeout)
		defer cancel()
		var words []string
		if len(args) > 0 {
			found, _, err := findConflicts(ctx, a, args)
			if err != nil || cmd.Name() == "show" || len(args) > 1 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			for _, c := range found {
				words = append(words, c.Field)
			}
			return words, cobra.ShellCompDirectiveNoFileComp
		}
		found, _, err := findConflicts(ctx, a, nil)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		for _, c := range found {
			words = append(words, strings.ToLower(c.Kind)+"/"+c.Name)
		}
		return slices.Compact(words), cobra.ShellCompDirectiveNoFileComp
	}
}

func NewCompactCommand(a *client.App) *cobra.Command {
	recreate := false
	c := &cobra.Command{
		Use:   "compact KIND/NAME",
		Short: "Shrink an object that has reached its size limit",
		Long: `Shrink an object that has reached its limit of 4,096 fields. Removed fields
count towards the limit for as long as the object exists, because other nodes
may not have heard of the removal yet. So an object whose keys change all the
time reaches the limit some day. Further fields then merge as one value, or are
rejected while a member still runs an older holon.

With --recreate the object is replaced by a new one with the same name and
fields but another UID. Its pods keep running. Do this while all nodes can reach
each other: an edit made on the other side of a partition at the same time is
lost, and an Event says so.`,
		Example: "  holon compact configmap/sessions --recreate",
		Args:    wantObject(1), ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			r, name, err := c.FindOne(cmd.Context(), args)
			if err != nil {
				return err
			}
			body, err := json.Marshal(holonv1.Compaction{Recreate: recreate})
			if err != nil {
				return err
			}
			path := strings.Join([]string{holonv1.CompactPath, r.GroupResource(), cmp.Or(c.NamespaceOf(r), "-"), name}, "/")
			data, err := c.Do(cmd.Context(), client.Request{Method: http.MethodPost, Path: path, Body: body})
			if err != nil {
				return err
			}
			var done holonv1.Compacted
			if err := c.Decode(data, &done); err != nil {
				return err
			}
			term.Fprintf(a.Out, "%s compacted; its new UID is %s\n", r.Name(name), done.UID)
			return nil
		},
	}
	c.Flags().BoolVar(&recreate, "recreate", false, "replace the object by a new one with another UID")
	return c
}
