package inspect

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

type eventOptions struct {
	allNamespaces, watch bool
	subject              string
	types                []string
	output               string
}

func NewEventsCommand(a *client.App) *cobra.Command {
	var o eventOptions
	c := &cobra.Command{
		Use:   "events",
		Short: "List recent events from all nodes",
		Example: `  holon events -A
  holon events --for deploy/web -w`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return events(cmd.Context(), a, o) },
	}
	f := c.Flags()
	f.BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "in every namespace")
	f.BoolVarP(&o.watch, "watch", "w", false, "keep printing new events")
	f.StringVar(&o.subject, "for", "", "only events about this object: KIND/NAME")
	f.StringSliceVar(&o.types, "types", nil, "only events of these types: Normal, Warning")
	term.AddTableFlag(c, &o.output, "json", "yaml")
	_ = c.RegisterFlagCompletionFunc("for", a.CompleteTargets)
	return c
}

// eventFilter keeps the events that a user asked for.
type eventFilter struct {
	subject     client.Resource
	subjectName string
	types       []string
}

func (f eventFilter) keeps(e *corev1.Event) bool {
	if f.subjectName != "" && (e.InvolvedObject.Name != f.subjectName || e.InvolvedObject.Kind != f.subject.Kind) {
		return false
	}
	return len(f.types) == 0 || slices.ContainsFunc(f.types, func(t string) bool { return strings.EqualFold(t, e.Type) })
}

func events(ctx context.Context, a *client.App, o eventOptions) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	filter := eventFilter{types: o.types}
	if o.subject != "" {
		if filter.subject, filter.subjectName, err = c.FindOne(ctx, []string{o.subject}); err != nil {
			return err
		}
	}
	if o.allNamespaces {
		c.Namespace = ""
	}
	path := client.MustResource("events").Path(c.Namespace, "")
	var list corev1.EventList
	if err := c.Get(ctx, path, nil, &list); err != nil {
		return err
	}
	kept := slices.DeleteFunc(list.Items, func(e corev1.Event) bool { return !filter.keeps(&e) })
	slices.SortStableFunc(kept, func(x, y corev1.Event) int { return eventTime(&x).Compare(eventTime(&y)) })
	switch {
	case o.output != "":
		list.Items, list.Kind, list.APIVersion = kept, "EventList", "v1"
		if err := term.Print(a.Out, o.output, list); err != nil {
			return err
		}
	case len(kept) == 0 && !o.watch:
		saidNoEvents(a, c)
		return nil
	}
	table := term.NewTableWriter(a.Out)
	if o.output == "" {
		printEvents(a, table, o, kept)
	}
	if !o.watch {
		return nil
	}
	return c.Watch(ctx, path, client.AcceptJSON, list.ResourceVersion, url.Values{}, func(ev client.Event) error {
		var e corev1.Event
		if err := c.Decode(ev.Object, &e); err != nil || ev.Type == "BOOKMARK" || ev.Type == "DELETED" || !filter.keeps(&e) {
			return err
		}
		if o.output != "" {
			return term.Print(a.Out, o.output, e)
		}
		table.WriteRows(eventRow(o, &e))
		return nil
	})
}

func saidNoEvents(a *client.App, c *client.Client) {
	if c.Namespace == "" {
		term.Fprintf(a.Err, "No events found.\n")
		return
	}
	term.Fprintf(a.Err, "No events found in %s namespace.\n", c.Namespace)
}

func printEvents(a *client.App, table *term.TableWriter, o eventOptions, events []corev1.Event) {
	header := []string{"LAST SEEN", "TYPE", "REASON", "OBJECT", "MESSAGE"}
	if o.allNamespaces {
		header = append([]string{"NAMESPACE"}, header...)
	}
	rows := [][]string{header}
	for i := range events {
		rows = append(rows, eventRow(o, &events[i]))
	}
	table.WriteRows(rows...)
}

func eventRow(o eventOptions, e *corev1.Event) []string {
	row := []string{
		eventAge(e), e.Type, e.Reason,
		e.InvolvedObject.Kind + "/" + e.InvolvedObject.Name, strings.TrimSpace(e.Message),
	}
	if o.allNamespaces {
		row = append([]string{e.Namespace}, row...)
	}
	return row
}

// eventTime is when the event was seen last.
func eventTime(e *corev1.Event) time.Time {
	switch {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	case !e.EventTime.IsZero():
		return e.EventTime.Time
	}
	return e.CreationTimestamp.Time
}

// eventAge is "12s", or "12s (x3 over 5m)" for a repeated one.
func eventAge(e *corev1.Event) string {
	age, count, first := ageOf(eventTime(e)), e.Count, e.FirstTimestamp.Time
	if e.Series != nil {
		count = e.Series.Count
	}
	if first.IsZero() {
		first = e.EventTime.Time
	}
	if count > 1 {
		return fmt.Sprintf("%s (x%d over %s)", age, count, ageOf(first))
	}
	return age
}

func ageOf(t time.Time) string {
	if t.IsZero() {
		return "<unknown>"
	}
	return duration.HumanDuration(time.Since(t))
}
