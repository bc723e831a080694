package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

const noSchedule = "none"

func check(ctx context.Context, a *client.App, args []string, o options) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var list holonv1.AppList
	if len(args) == 0 {
		list, err = apps.List(ctx, c, "", false)
	} else {
		list.Items = make([]holonv1.App, 1)
		list.Items[0], err = apps.Find(ctx, c, args[0], false)
	}
	if err == nil && o.schedule != "" {
		err = setSchedule(ctx, a, c, list.Items[:len(args)], o)
	}
	if err != nil || o.schedule == noSchedule {
		return err
	}
	var failed error
	reports := []holonv1.ImageReport{}
	for _, app := range list.Items {
		r, err := (&session{App: a, client: c, app: app}).report(ctx, holonv1.ImageCheck{Tags: true})
		if errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		} else if err != nil {
			a.PrintError(app.Name + ": " + client.ErrorText(err))
			failed = term.ErrPrinted
			continue
		}
		reports = append(reports, r)
	}
	if o.output != "" {
		err = term.Print(a.Out, o.output, map[string]any{"items": reports})
	} else if len(list.Items) == 0 {
		term.Fprintf(a.Err, "No applications found.\n")
	} else if len(reports) > 0 {
		printReports(a, reports, o.schedule == "")
	}
	for _, r := range reports {
		for _, c := range r.Containers {
			if c.Error != "" {
				a.PrintError(r.Name + ": " + c.Name + ": " + c.Error)
				failed = term.ErrPrinted
			}
		}
	}
	return cmp.Or(err, failed)
}

func printReports(a *client.App, reports []holonv1.ImageReport, withSchedules bool) {
	var rows [][]string
	var notes []string
	times := map[string]int{}
	for _, r := range reports {
		times[r.Name]++
	}
	for _, r := range reports {
		name, next := r.Name, ""
		if times[name] > 1 {
			name = r.Namespace + "/" + name
		}
		for _, c := range r.Containers {
			tag, _, _ := strings.Cut(c.Image, "@")
			news := "-"
			switch _, digest, _ := strings.Cut(c.New, "@sha256:"); {
			case c.Error != "":
				news = "unknown"
			case c.New == "":
			case c.Source != "":
				news, notes = fmt.Sprintf("%.12s", digest), append(notes, fmt.Sprintf("To update %s, give %s this image in its repository:\n    %s", name, c.Name, c.New))
			case c.Fixed != "":
				news, notes = fmt.Sprintf("%.12s", digest), append(notes, c.Fixed+".")
			default:
				news, next = fmt.Sprintf("%.12s", digest), "To update "+name+": holon apps update "+name
			}
			rows = append(rows, []string{name, c.Name, tag, news})
		}
		if next != "" {
			notes = append(notes, next)
		}
		if s := r.Schedule; s != nil && withSchedules {
			notes = append(notes, fmt.Sprintf("%s is checked at '%s', %s.", name, s.Schedule, cmp.Or(s.TimeZone, "UTC")))
		}
	}
	term.PrintTable(a.Out, []string{"APP", "NAME", "IMAGE", "NEW DIGEST"}, rows)
	if len(notes) > 0 {
		term.Fprintf(a.Out, "\n%s\n", strings.Join(notes, "\n"))
	}
}

// setSchedule is for one application, or without one for all, also future ones.
func setSchedule(ctx context.Context, a *client.App, c *client.Client, one []holonv1.App, o options) error {
	namespace, name, whose, data := defaults.ClusterRecord, holonv1.UpdateRecords, "all applications", map[string]any{holonv1.UpdateKeySchedule: nil}
	if len(one) > 0 {
		namespace, name, whose, data[holonv1.UpdateKeyApp] = one[0].Namespace, holonv1.UpdateRecordOf(one[0].Name), one[0].Name, one[0].Name
	} else if c.NamespaceSet {
		return term.Usagef("a schedule is for one application or for the whole cluster; name one, or leave out -n")
	}
	done := "the schedule for " + whose + " has ended"
	if o.schedule != noSchedule {
		zone, err := valid.Zone(o.timeZone)
		if err != nil {
			return term.Usagef("--time-zone: %v", err)
		}
		schedule, err := valid.ParseSchedule(o.schedule, zone)
		if err != nil {
			return term.Usagef("--schedule: %v", err)
		}
		next, comes := schedule.Next(time.Now())
		if !comes {
			return term.Usagef("--schedule: %q never comes", o.schedule)
		}
		data[holonv1.UpdateKeySchedule] = encode(holonv1.UpdateSchedule{Schedule: o.schedule, TimeZone: o.timeZone})
		done = fmt.Sprintf("the next check of %s is at %s; a new image is a problem, which receivers are told of", whose, shown(next))
	}
	if err := typed.Upsert(ctx, c, configMaps, namespace, name, typed.Fields{"data": data}); apierrors.IsForbidden(err) && len(one) == 0 {
		return fmt.Errorf("%w; name an application to schedule only that", err)
	} else if err != nil {
		return err
	}
	term.Fprintf(a.Out, "%s\n", done)
	return nil
}
