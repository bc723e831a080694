package workloads

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// revision is a template that a workload has or had, and the patch that goes back to it.
type revision struct {
	Number int64  `json:"revision"`
	Name   string `json:"name"` // of the ReplicaSet or ControllerRevision
	Cause  string `json:"changeCause,omitempty"`

	kind  types.PatchType
	patch any
}

// revisionsOf lists the templates of a workload, the newest last.
func revisionsOf(ctx context.Context, c *client.Client, p client.Item) ([]revision, error) {
	var found []revision
	if p.Kind == "Deployment" {
		var list appsv1.ReplicaSetList
		if err := c.Get(ctx, client.MustResource("replicasets").Path(p.Object.GetNamespace(), ""), nil, &list); err != nil {
			return nil, err
		}
		for i := range list.Items {
			set := &list.Items[i]
			if !metav1.IsControlledBy(set, p.Object) {
				continue
			}
			number, _ := strconv.ParseInt(set.Annotations[state.RevisionAnnotation], 10, 64)
			template := set.Spec.Template.DeepCopy()
			delete(template.Labels, state.TemplateHashLabel)
			found = append(found, revision{
				Number: number, Name: set.Name, Cause: set.Annotations[state.CauseAnnotation], kind: types.JSONPatchType,
				patch: []any{map[string]any{"op": "replace", "path": "/spec/template", "value": template}},
			})
		}
	} else {
		var list appsv1.ControllerRevisionList
		if err := c.Get(ctx, client.MustResource("controllerrevisions").Path(p.Object.GetNamespace(), ""), nil, &list); err != nil {
			return nil, err
		}
		for i := range list.Items {
			r := &list.Items[i]
			if metav1.IsControlledBy(r, p.Object) {
				found = append(found, revision{
					Number: r.Revision, Name: r.Name, Cause: r.Annotations[state.CauseAnnotation],
					kind: types.StrategicMergePatchType, patch: json.RawMessage(r.Data.Raw),
				})
			}
		}
	}
	slices.SortFunc(found, func(a, b revision) int { return cmp.Compare(a.Number, b.Number) })
	return found, nil
}

func rolloutHistoryCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:               "history KIND/NAME",
		Example:           `  holon rollout history deploy/web`,
		Short:             "List the revisions of a workload",
		Args:              client.OneTargetArg,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, found, err := rolledOut(cmd.Context(), a, args)
			if err != nil {
				return err
			}
			list, err := revisionsOf(cmd.Context(), c, found[0])
			if err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, list)
			}
			var rows [][]string
			for _, r := range list {
				rows = append(rows, []string{fmt.Sprint(r.Number), r.Name, cmp.Or(r.Cause, "<none>")})
			}
			term.PrintTable(a.Out, []string{"REVISION", "NAME", "CHANGE-CAUSE"}, rows)
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func rolloutUndoCommand(a *client.App) *cobra.Command {
	var (
		output string
		to     int64
	)
	c := &cobra.Command{
		Use:               "undo KIND/NAME",
		Example:           "  holon rollout undo deploy/web\n  holon rollout undo deploy/web --to-revision 3",
		Short:             "Roll back to an earlier revision",
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			return eachRolledOut(cmd.Context(), a, args, func(c *client.Client, p client.Item) error {
				return undo(cmd.Context(), a, c, p, to, output)
			})
		},
	}
	c.Flags().Int64Var(&to, "to-revision", 0, "revision to roll back to, see 'holon rollout history'; 0: the previous one")
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}

func undo(ctx context.Context, a *client.App, c *client.Client, p client.Item, to int64, output string) error {
	name := p.Name(p.Object.GetName())
	if paused, _, _ := unstructured.NestedBool(p.Object.Object, "spec", "paused"); paused {
		return fmt.Errorf("the rollout of %s is paused; run 'holon rollout resume %s' first", name, name)
	}
	list, err := revisionsOf(ctx, c, p)
	if err != nil {
		return err
	}
	at := len(list) - 2
	if to != 0 {
		at = slices.IndexFunc(list, func(r revision) bool { return r.Number == to })
	}
	switch {
	case at < 0 && to != 0:
		return fmt.Errorf("%s has no revision %d; 'holon rollout history %s' lists them", name, to, name)
	case at < 0:
		return fmt.Errorf("%s has no earlier revision to roll back to", name)
	}
	return cli.PatchOne(ctx, a, c, p, list[at].kind, list[at].patch, output, fmt.Sprintf("rolled back to revision %d", list[at].Number))
}

// rolloutPausing is the command that pauses rollouts, or lets them go on.
func rolloutPausing(a *client.App, pause bool) *cobra.Command {
	use, short, did := "resume", "Resume a paused rollout", "resumed"
	if pause {
		use, short, did = "pause", "Pause a rollout: further changes are not rolled out until it is resumed", "paused"
	}
	var output string
	c := &cobra.Command{
		Use: use + " KIND/NAME", Short: short, Example: "  holon rollout " + use + " deploy/web",
		Args: client.TargetArgs, ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			patch := map[string]any{"spec": map[string]any{"paused": pause}}
			return eachRolledOut(cmd.Context(), a, args, func(c *client.Client, p client.Item) error {
				if p.Kind != "Deployment" {
					return term.Usagef("only rollouts of Deployments can be %s", did)
				}
				return cli.PatchOne(cmd.Context(), a, c, p, types.MergePatchType, patch, output, did)
			})
		},
	}
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}
