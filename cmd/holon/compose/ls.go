package compose

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

// listed is a project, as -o json prints it.
type listed struct {
	Name       string `json:"name"`
	Namespace  string `json:"namespace"`
	Node       string `json:"node,omitempty"`
	Services   int    `json:"services"`
	Running    int    `json:"running"`
	Replicated bool   `json:"replicated"`
}

func (c *commands) lsCommand() *cobra.Command {
	var output string
	var quiet bool
	cmd := &cobra.Command{
		Use: "ls", Short: "List the projects", Example: "  holon compose ls", Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			projects, err := c.projects(cmd.Context())
			if err != nil {
				return err
			} else if output != "" {
				return term.Print(c.Out, output, map[string]any{"items": projects})
			}
			var rows [][]string
			for _, p := range projects {
				if quiet {
					term.Fprintf(c.Out, "%s\n", p.Name)
				}
				data := map[bool]string{true: "replicated", false: "on " + p.Node}[p.Replicated]
				rows = append(rows, []string{p.Name, p.Namespace, fmt.Sprintf("%d/%d", p.Running, p.Services), data})
			}
			if !quiet {
				term.PrintTable(c.Out, []string{"NAME", "NAMESPACE", "RUNNING", "DATA"}, rows)
			}
			return nil
		},
	}
	term.AddTableFlag(cmd, &output, "json", "yaml")
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "print only their names")
	cmd.Flags().BoolP("all", "a", false, "no effect: stopped projects are always listed")
	return cmd
}

// projects lists those of all namespaces, or of one if -n names it or the user may see no others.
func (c *commands) projects(ctx context.Context) ([]listed, error) {
	connection, err := c.Connect()
	if err != nil {
		return nil, err
	}
	k, kinds, ofProjects := &cluster{Client: connection}, slices.Concat(workloadKinds, claimKinds), url.Values{"labelSelector": {convert.ProjectLabel}}
	live, err := k.listIn(ctx, c.Namespace, kinds, ofProjects)
	if apierrors.IsForbidden(err) {
		live, err = k.listIn(ctx, k.Namespace, kinds, ofProjects)
	}
	byName := map[string]convert.Live{}
	for _, o := range live {
		key := o.GetLabels()[convert.ProjectLabel] + " " + o.GetNamespace()
		byName[key] = append(byName[key], o)
	}
	projects := []listed{}
	for _, key := range slices.Sorted(maps.Keys(byName)) {
		own := byName[key]
		p := listed{Name: own[0].GetLabels()[convert.ProjectLabel], Namespace: own[0].GetNamespace(), Node: own.Node(), Replicated: own.ProjectVolume() != nil}
		p.Services, p.Running = len(own.Services()), len(slices.DeleteFunc(own.Workloads(), isIdle).Services())
		projects = append(projects, p)
	}
	return projects, err
}

func isIdle(workload *unstructured.Unstructured) bool {
	return !slices.ContainsFunc([]string{"readyReplicas", "numberReady", "active"}, func(field string) bool {
		n, _, _ := unstructured.NestedInt64(workload.Object, "status", field)
		return n > 0
	})
}
