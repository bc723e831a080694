package inspect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

// tablePrinter prints the Tables of one kind, with the columns that the flags add.
type tablePrinter struct {
	client.Resource
	o       getOptions
	prefix  bool // names are KIND/NAME
	columns []metav1.TableColumnDefinition
	out     *term.TableWriter
	started bool
}

func newTablePrinter(a *client.App, r client.Resource, o getOptions) *tablePrinter {
	out := term.NewTableWriter(a.Out)
	out.NoHeader = o.noHeaders
	return &tablePrinter{Resource: r, o: o, out: out}
}

// print prints the rows of a Table; the header comes with the first.
func (p *tablePrinter) print(t *metav1.Table) error {
	if len(t.ColumnDefinitions) > 0 {
		p.columns = t.ColumnDefinitions
	}
	var rows [][]string
	if !p.started {
		p.started = true
		rows = append(rows, p.header())
	}
	for _, r := range t.Rows {
		row, err := p.row(r)
		if err != nil {
			return err
		}
		rows = append(rows, row)
	}
	p.out.WriteRows(rows...)
	return nil
}

func (p *tablePrinter) shown(i int) bool {
	return i < len(p.columns) && (p.columns[i].Priority == 0 || p.o.output == "wide")
}

func (p *tablePrinter) header() []string {
	var cells []string
	if p.o.allNamespaces && p.Namespaced {
		cells = append(cells, "NAMESPACE")
	}
	for i, col := range p.columns {
		if p.shown(i) {
			cells = append(cells, strings.ToUpper(col.Name))
		}
	}
	if p.o.showLabels {
		cells = append(cells, "LABELS")
	}
	return cells
}

func (p *tablePrinter) row(r metav1.TableRow) ([]string, error) {
	var object metav1.PartialObjectMetadata
	if len(r.Object.Raw) > 0 {
		if err := json.Unmarshal(r.Object.Raw, &object); err != nil {
			return nil, fmt.Errorf("a table row contains an invalid object: %w", err)
		}
	}
	var cells []string
	if p.o.allNamespaces && p.Namespaced {
		cells = append(cells, object.Namespace)
	}
	for i, cell := range r.Cells {
		if !p.shown(i) {
			continue
		}
		text := cellText(cell)
		if p.prefix && p.columns[i].Format == "name" {
			text = p.Name(text)
		}
		cells = append(cells, text)
	}
	if p.o.showLabels {
		cells = append(cells, labelText(object.Labels))
	}
	return cells, nil
}

// cellText prints a cell; JSON numbers come as float64.
func cellText(cell any) string {
	switch v := cell.(type) {
	case nil:
		return "<none>"
	case float64:
		if v == float64(int64(v)) {
			return fmt.Sprint(int64(v))
		}
	}
	return fmt.Sprint(cell)
}

func labelText(set map[string]string) string {
	if len(set) == 0 {
		return "<none>"
	}
	return labels.FormatLabels(set)
}

func getTables(ctx context.Context, a *client.App, c *client.Client, o getOptions, targets []client.Target) error {
	var absent []error
	printed := 0
	for _, t := range targets {
		answers, missing, err := cli.Fetch(ctx, c, t, o.query(), client.AcceptTable)
		if err != nil {
			return err
		}
		absent = append(absent, missing...)
		table, err := mergeTables(c, answers)
		if err != nil {
			return err
		}
		if table == nil || len(table.Rows) == 0 {
			continue
		}
		if printed > 0 {
			term.Fprintf(a.Out, "\n")
		}
		printed++
		p := newTablePrinter(a, t.Resource, o)
		p.prefix = len(targets) > 1
		if err := p.print(table); err != nil {
			return err
		}
	}
	if printed == 0 && len(absent) == 0 {
		cli.PrintNothingFound(a, c, targets)
	}
	return o.checkAbsent(a, absent)
}

// mergeTables joins the Tables of several objects of one kind.
func mergeTables(c *client.Client, answers [][]byte) (*metav1.Table, error) {
	var all *metav1.Table
	for _, data := range answers {
		var t metav1.Table
		if err := c.Decode(data, &t); err != nil {
			return nil, err
		}
		if t.Kind != "Table" {
			return nil, fmt.Errorf("%s returned a %s instead of a Table; use -o json", c.Server, t.Kind)
		}
		if all == nil {
			all = &t
			continue
		}
		all.Rows = append(all.Rows, t.Rows...)
	}
	return all, nil
}

// getWatch prints what there is and then what changes, until ctx ends. When
// the server has forgotten where we were (410) it lists again.
func getWatch(ctx context.Context, a *client.App, c *client.Client, o getOptions, t client.Target) error {
	q := o.query()
	if len(t.Names) == 1 {
		q.Set("fieldSelector", "metadata.name="+t.Names[0])
		t.Names = nil
	}
	table := o.output == "" || o.output == "wide"
	accept := client.AcceptJSON
	if table {
		accept = client.AcceptTable
	}
	printer := newTablePrinter(a, t.Resource, o)
	show := func(object json.RawMessage) error {
		if table {
			return printWatchedTable(c, printer, object)
		}
		return printWatchedObject(a, c, o, t.Resource, object)
	}
	path := t.Path(c.NamespaceOf(t.Resource), "")
	for quiet := o.watchOnly; ; quiet = true {
		data, err := c.Do(ctx, client.Request{Path: path, Query: q, Accept: accept})
		if err != nil {
			return err
		}
		version, err := c.ListVersion(data)
		if err != nil {
			return err
		}
		if !quiet {
			if err := showList(a, c, table, data, show); err != nil {
				return err
			}
		}
		err = c.Watch(ctx, path, accept, version, q, func(ev client.Event) error {
			if ev.Type == "BOOKMARK" {
				return nil
			}
			return show(ev.Object)
		})
		if err != nil && !apierrors.IsResourceExpired(err) && !apierrors.IsGone(err) {
			return err
		}
	}
}

func showList(a *client.App, c *client.Client, table bool, data []byte, show func(json.RawMessage) error) error {
	if table {
		var t metav1.Table
		if err := c.Decode(data, &t); err != nil || len(t.Rows) == 0 {
			return err
		}
		return show(data)
	}
	objects, err := c.DecodeObjects(data)
	if err != nil {
		return err
	}
	for _, o := range objects {
		raw, err := o.MarshalJSON()
		if err != nil {
			return err
		}
		if err := show(raw); err != nil {
			return err
		}
	}
	return nil
}

func printWatchedTable(c *client.Client, p *tablePrinter, object json.RawMessage) error {
	var t metav1.Table
	if err := c.Decode(object, &t); err != nil {
		return err
	}
	if t.Kind != "Table" {
		return errors.New("the watch did not return a Table; use -o json")
	}
	return p.print(&t)
}

func printWatchedObject(a *client.App, c *client.Client, o getOptions, r client.Resource, object json.RawMessage) error {
	var u unstructured.Unstructured
	if err := u.UnmarshalJSON(object); err != nil {
		return c.Decode(object, &json.RawMessage{})
	}
	if o.output == "name" {
		_, err := fmt.Fprintln(a.Out, r.Name(u.GetName()))
		return err
	}
	return term.Print(a.Out, o.output, u.Object)
}
