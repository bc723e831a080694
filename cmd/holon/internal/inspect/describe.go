package inspect

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

func NewDescribeCommand(a *client.App) *cobra.Command {
	s := cli.Selection{All: false}
	var showEvents bool
	c := &cobra.Command{
		Use:   "describe KIND [NAME...] | KIND/NAME...",
		Short: "Show details of objects",
		Example: `  holon describe deploy/web
  holon describe pods -l app=web
  holon describe node n1`,
		Args:              client.TargetArgs,
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			return describe(cmd.Context(), a, s, args, showEvents)
		},
	}
	f := c.Flags()
	f.StringVarP(&s.Selector, "selector", "l", "", "select objects by label instead of name: app=web")
	f.BoolVarP(&s.AllNamespaces, "all-namespaces", "A", false, "in every namespace")
	f.BoolVar(&showEvents, "show-events", true, "show recent events")
	term.AddTableFlag(c, new(string))
	return c
}

func describe(ctx context.Context, a *client.App, s cli.Selection, args []string, showEvents bool) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	targets, err := c.FindTargets(ctx, args)
	if err != nil {
		return err
	}
	// Without a name, everything of the kind is meant.
	s.All = s.Selector == "" && len(targets[0].Names) == 0
	found, missing, err := s.Pick(ctx, c, args)
	if err != nil {
		return err
	}
	if len(found) == 0 && len(missing) == 0 {
		cli.PrintNothingFound(a, c, targets)
	}
	for i, p := range found {
		if i > 0 {
			term.Fprintf(a.Out, "\n\n")
		}
		text, err := describeOne(ctx, c, p, showEvents, term.Width(a.Out))
		if err != nil {
			return err
		}
		if _, err := io.WriteString(a.Out, text); err != nil {
			return err
		}
	}
	return cli.ReportMissing(a, missing)
}

func describeOne(ctx context.Context, c *client.Client, p client.Item, showEvents bool, width int) (string, error) {
	d := newDescription()
	d.width = width
	o := cli.Object{Unstructured: p.Object}
	render := map[string]func(context.Context, *client.Client, *description, cli.Object) error{
		"pods":              describePod,
		"deployments.apps":  describeDeployment,
		"statefulsets.apps": describeStatefulSet,
		"daemonsets.apps":   describeDaemonSet,
		"replicasets.apps":  describeReplicaSet,
		"nodes":             describeNode,
		"configmaps":        describeConfigMap,
		"secrets":           describeSecret,
		"namespaces":        describeNamespace,
		"services":          describeService,
	}[p.GroupResource()]
	if render == nil {
		render = describeAny
	}
	if err := render(ctx, c, d, o); err != nil {
		return "", err
	}
	if showEvents {
		if err := describeEvents(ctx, c, d, o); err != nil {
			return "", err
		}
	}
	return d.String(), nil
}

// description is text in two aligned columns.
type description struct {
	buf   bytes.Buffer
	w     *tabwriter.Writer
	base  int // levels that everything is deeper by, inside a template
	width int // that tables are fitted to; 0: no limit
}

func newDescription() *description {
	d := &description{}
	d.w = tabwriter.NewWriter(&d.buf, 0, 8, 2, ' ', 0)
	return d
}

func (d *description) String() string {
	d.w.Flush() //nolint:errcheck // into memory
	var out strings.Builder
	for line := range strings.Lines(d.buf.String()) {
		out.WriteString(strings.TrimRight(line, " \n"))
		out.WriteByte('\n')
	}
	return out.String()
}

// line writes one line, two spaces deep per level. A tab separates columns.
func (d *description) line(level int, format string, args ...any) {
	term.Fprintf(d.w, strings.Repeat("  ", d.base+level)+format+"\n", args...)
}

// pairs writes a map as kubectl does: the first pair beside the title, the
// others below it.
func (d *description) pairs(level int, title string, set map[string]string, separator string) {
	if len(set) == 0 {
		d.line(level, "%s:\t<none>", title)
		return
	}
	for i, key := range slices.Sorted(maps.Keys(set)) {
		if i > 0 {
			title = ""
		} else {
			title += ":"
		}
		d.line(level, "%s\t%s%s%s", title, key, separator, set[key])
	}
}

// head writes what every object has.
func (d *description) head(o cli.Object) {
	d.line(0, "Name:\t%s", o.GetName())
	if ns := o.GetNamespace(); ns != "" {
		d.line(0, "Namespace:\t%s", ns)
	}
	d.labels(o)
}

func (d *description) labels(o cli.Object) {
	d.pairs(0, "Labels", o.GetLabels(), "=")
	annotations := o.GetAnnotations()
	delete(annotations, corev1.LastAppliedConfigAnnotation) // GetAnnotations copies
	d.pairs(0, "Annotations", annotations, ": ")
}

func (d *description) conditions(rows [][]string) {
	if len(rows) == 0 {
		return
	}
	d.line(0, "Conditions:")
	d.table([]string{"Type", "Status", "Reason", "Message"}, rows)
}

// table writes a table one level deep: fitted to a terminal, or else as kubectl does.
func (d *description) table(header []string, rows [][]string) {
	if d.width == 0 {
		rules := make([]string, len(header))
		for i, name := range header {
			rules[i] = strings.Repeat("-", len(name))
		}
		for _, row := range append([][]string{header, rules}, rows...) {
			d.line(1, "%s", strings.Join(row, "\t"))
		}
		return
	}
	var text strings.Builder
	table := term.NewTableWriter(&text)
	table.Width = d.width - 2*(d.base+1)
	table.WriteRows(append([][]string{header}, rows...)...)
	for line := range strings.Lines(text.String()) {
		d.line(1, "%s", strings.TrimSuffix(line, "\n"))
	}
}

// describeEvents asks for the events about an object.
func describeEvents(ctx context.Context, c *client.Client, d *description, o cli.Object) error {
	q := url.Values{"fieldSelector": {"involvedObject.name=" + o.GetName()}}
	var list corev1.EventList
	namespace := o.GetNamespace() // none: an event about a node may be in any
	if err := c.Get(ctx, client.MustResource("events").Path(namespace, ""), q, &list); err != nil {
		return err
	}
	about := slices.DeleteFunc(list.Items, func(e corev1.Event) bool {
		// An event may carry the UID of an object's former life, or, for nodes, none.
		s := e.InvolvedObject
		return s.Name != o.GetName() || s.Kind != o.GetKind() || s.UID != "" && s.UID != o.GetUID() && o.GetKind() != "Node"
	})
	if len(about) == 0 {
		d.line(0, "Events:\t<none>")
		return nil
	}
	slices.SortStableFunc(about, func(x, y corev1.Event) int { return eventTime(&x).Compare(eventTime(&y)) })
	d.line(0, "Events:")
	var rows [][]string
	for i := range about {
		e := &about[i]
		from := cmp.Or(e.Source.Component, e.ReportingController)
		if e.Source.Host != "" {
			from += ", " + e.Source.Host
		}
		rows = append(rows, []string{e.Type, e.Reason, eventAge(e), cmp.Or(from, "-"), strings.TrimSpace(e.Message)})
	}
	d.table([]string{"Type", "Reason", "Age", "From", "Message"}, rows)
	return nil
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return fmt.Sprintf("%s (%s ago)", t.Format(time.RFC1123Z), duration.HumanDuration(time.Since(t)))
}

// describeAny is for kinds without a page of their own: everything, as YAML.
func describeAny(_ context.Context, _ *client.Client, d *description, o cli.Object) error {
	d.head(o)
	d.line(0, "API Version:\t%s", o.GetAPIVersion())
	d.line(0, "Kind:\t%s", o.GetKind())
	rest := map[string]any{}
	for k, v := range o.Object {
		if k != "apiVersion" && k != "kind" && k != "metadata" {
			rest[k] = v
		}
	}
	text, err := yaml.Marshal(rest)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		d.line(0, "%s", strings.TrimSpace(string(text)))
	}
	return nil
}
