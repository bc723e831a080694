package nodes

import (
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

// nodeChange is a wish that is written into a Node object.
type nodeChange struct {
	use, short, long, example string
	did                       string
	patch                     map[string]any
	done                      func(*unstructured.Unstructured) bool // is it so already?
}

func NewCordonCommand(a *client.App) *cobra.Command {
	return newNodeChangeCommand(a, nodeChange{
		use: "cordon", short: "Mark a node unschedulable", did: "cordoned",
		long:    `Mark a node unschedulable. Its pods keep running, and no new ones are placed there.`,
		example: "  holon cordon n2",
		patch:   map[string]any{"spec": map[string]any{"unschedulable": true}},
		done:    cordoned,
	})
}

func NewUncordonCommand(a *client.App) *cobra.Command {
	return newNodeChangeCommand(a, nodeChange{
		use: "uncordon", short: "Mark a node schedulable again", did: "uncordoned",
		long:    `Undo 'holon cordon' and 'holon drain'. Pods do not move back by themselves.`,
		example: "  holon uncordon n2",
		patch: map[string]any{
			"spec":     map[string]any{"unschedulable": nil},
			"metadata": map[string]any{"annotations": map[string]any{state.DrainAnnotation: nil}},
		},
		done: func(o *unstructured.Unstructured) bool {
			return !cordoned(o) && o.GetAnnotations()[state.DrainAnnotation] == ""
		},
	})
}

func cordoned(o *unstructured.Unstructured) bool {
	on, _, _ := unstructured.NestedBool(o.Object, "spec", "unschedulable")
	return on
}

func newNodeChangeCommand(a *client.App, k nodeChange) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: k.use + " NODE...", Short: k.short, Long: k.long, Example: k.example,
		Args: term.Args(1, -1, "the names of one or more nodes"), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var s cli.Selection
			found, missing, err := s.Pick(cmd.Context(), c, nodeTargets(args))
			if err != nil {
				return err
			}
			for _, p := range found {
				if k.done(p.Object) {
					err = cli.Report(a, output, p.Resource, p.Object, "already "+k.did)
				} else {
					err = cli.PatchOne(cmd.Context(), a, c, p, types.MergePatchType, k.patch, output, k.did)
				}
				if err != nil {
					return err
				}
			}
			return cli.ReportMissing(a, missing)
		},
	}
	term.AddOutputFlag(c, &output, "name", "json", "yaml")
	return c
}

// nodeTargets are names of nodes as targets; "node/n1" is fine as well.
func nodeTargets(args []string) []string {
	targets := []string{"nodes"}
	for _, arg := range args {
		targets = append(targets, strings.TrimPrefix(strings.TrimPrefix(arg, "node/"), "nodes/"))
	}
	return targets
}
