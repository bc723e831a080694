package compose

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/source"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/api/holonv1/onhost"
	"holon/node/api/view"
)

// This file tells the user what becomes of the project's data, and whether the project would survive its machine.

const (
	// copiesPatience is how long a volume may go without anything that could become a copy.
	copiesPatience = 20 * time.Second
	// answerPatience is how long a project may take to answer before the verdict says that it does not.
	answerPatience = 30 * time.Second
)

// printData lists the data of which this plan changes something, or all of it.
func (c *commands) printData(plan *convert.Plan, all bool) {
	var rows [][]string
	var notes []string
	for i := range plan.Data.Paths {
		if p := &plan.Data.Paths[i]; all || p.New || p.Mode != "" {
			rows = append(rows, []string{p.Name, cmp.Or(p.Node, "-"), sizeText(p.Size, p.Missing), fateOf(p)})
			if p.Kind == convert.AsLibrary {
				notes = append(notes, fmt.Sprintf("%s is taken for a library, because %s. To back it up, run 'holon compose up --path %[1]s=data'.", p.Name, p.Why))
			}
		}
	}
	for i := range plan.Data.Moves {
		m := &plan.Data.Moves[i]
		if !slices.ContainsFunc(plan.Data.Paths, func(p convert.Path) bool { return p.Name == m.Name }) {
			fate := map[bool]string{true: "copied from Docker", false: "moved"}[m.Docker] + " to pvc/" + m.To.Claim
			rows = append(rows, []string{m.Name, m.Node, sizeText(m.Size, false), fate})
		}
	}
	if len(rows) == 0 {
		return
	}
	term.PrintTable(c.Err, []string{"DATA", "NODE", "SIZE", "PLAN"}, rows)
	if volume := plan.Data.Volume; volume != nil {
		notes = append(notes, fmt.Sprintf("The volume %s starts at %s, and grows by itself. The old directories of data are set aside, "+
			"and 'holon compose up --replicated=false' is the way back.", volume.GetName(), convert.RequestOf(volume)))
	}
	for _, note := range notes {
		term.PrintWrapped(c.Err, "", note)
	}
}

func sizeText(size onhost.Size, missing bool) string {
	switch {
	case missing:
		return "new"
	case size.Files == 0:
		return "-"
	case size.Partial:
		return "over " + term.FormatBytes(size.Bytes)
	}
	return term.FormatBytes(size.Bytes)
}

func fateOf(p *convert.Path) string {
	asSource := "source"
	if p.Why != "" {
		asSource += ", as " + p.Why
	}
	switch {
	case p.Kind == convert.AsSource && p.InVolume:
		return asSource + ": 'up' ships it to pvc/" + p.Claim
	case p.Kind == convert.AsSource:
		return asSource + ": backed up where it lies, as pvc/" + p.Claim
	case p.Gathered:
		return "data: replicated and backed up in pvc/" + p.Claim
	case p.Kind == convert.AsData && p.InVolume:
		return "data: backed up in pvc/" + p.Claim
	case p.Kind == convert.AsData:
		return "data: backed up where it lies, as pvc/" + p.Claim
	case p.Kind == convert.AsLibrary:
		return "a library: not backed up"
	case p.Kind == convert.AsShared:
		return "on every node: not backed up"
	case p.Why == "":
		return "copied into the cluster"
	}
	return "no claim: " + p.Why
}

// holdsOf lists what the file itself has against a failover, with its lines.
func holdsOf(p *project, plan *convert.Plan) (holds []string) {
	lines := source.NewLocator(p.files)
	for _, note := range plan.Data.Holds {
		holds = append(holds, lines.Locate(note.Path, note.Item)+": "+note.String())
	}
	return holds
}

// printOutlook says what the file alone tells about a replicated project that has not been started.
func (c *commands) printOutlook(p *project, plan *convert.Plan, s *convert.Options) {
	if c.printHolds(p, plan, s); len(plan.Data.Holds) == 0 {
		term.Fprintf(c.Err, "Nothing in the file keeps project %s on one machine.\n", p.Name)
	}
}

// printHolds names the lines of the file that keep a project from surviving the loss of a machine.
func (c *commands) printHolds(p *project, plan *convert.Plan, s *convert.Options) {
	holds := holdsOf(p, plan)
	if len(holds) > 0 {
		term.PrintWrapped(c.Err, "", fmt.Sprintf("Of project %s, %s would not survive the loss of %s:", p.Name, strings.Join(plan.Data.Held, ", "), cmp.Or(s.Node.Name, "its node")))
	}
	for _, hold := range holds {
		term.PrintWrapped(c.Err, "- ", c.shelf.unscratched(hold))
	}
}

// conclude ends an up with the verdict on the project.
func (c *commands) conclude(ctx context.Context, k *cluster, p *project, s *sight, plan *convert.Plan) error {
	for _, r := range plan.Routes {
		if !r.Refused {
			term.Fprintf(c.Err, "%s leads to %s:%d\n", r.URL, r.Service, r.Port)
		}
	}
	if slices.ContainsFunc(plan.Routes, func(r convert.Route) bool { return r.WantsACME }) {
		term.PrintWrapped(c.Err, "", "The certificates are self-signed. 'holon compose up --acme' gets them from Let's Encrypt, and accepts its terms.")
	}
	if slices.ContainsFunc(plan.Routes, func(r convert.Route) bool { return r.Private }) {
		term.PrintWrapped(c.Err, "", "Devices trust the certificate once they have the cluster's CA, which 'holon ca' prints.")
	}
	if s.Replicated && len(plan.Data.Contents) > 0 {
		if err := c.awaitCopies(ctx, k, p, s, len(s.members()) > 1 && (len(plan.Data.Moves) > 0 || plan.Data.Volume != nil)); err != nil {
			return err
		}
	}
	app, err := c.awaitVerdict(ctx, k, p, s.Replicated || term.IsTerminal(c.Err))
	if len(plan.Data.Holds) > 0 && app.Survives.Answer == holonv1.No { // the file's lines say it better
		app.Survives.Reasons = slices.DeleteFunc(app.Survives.Reasons, func(r holonv1.Reason) bool {
			return r.Cause == holonv1.CauseData || r.Cause == holonv1.CausePlacement
		})
		if len(app.Survives.Reasons) == 0 {
			app.Survives.Answer = holonv1.Moot
		}
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil: // the project is up all the same
		c.Warn("there is no verdict on the project: " + client.ErrorText(err))
	default:
		apps.PrintVerdict(c.Err, app)
	}
	c.printHolds(p, plan, &s.Options)
	return nil
}

// awaitVerdict gives programs a moment to open their ports, if it is patient. A project without services has the zero App.
func (c *commands) awaitVerdict(ctx context.Context, k *cluster, p *project, patient bool) (app holonv1.App, err error) {
	progress := c.StartProgress("waiting for the project to answer")
	defer progress.Stop()
	began := time.Now()
	err = typed.Await(ctx, func() (bool, error) {
		list, err := apps.List(ctx, k.Client, k.Namespace+"/"+convert.LabelValue(p.Name), true)
		if len(list.Items) > 0 {
			app = list.Items[0]
		}
		return app.Answers.Answer != holonv1.No || !patient || time.Since(began) > answerPatience, err
	})
	return app, err
}

// awaitCopies waits, if it is to, until the project's volume has a copy that could take over. It gives the nodes of the copies the images.
func (c *commands) awaitCopies(ctx context.Context, k *cluster, p *project, s *sight, wait bool) error {
	progress := c.StartProgress("waiting for the copy of the volume")
	defer progress.Stop()
	var volume view.Replicated
	began := time.Now()
	err := typed.Await(ctx, func() (bool, error) {
		list, err := k.Volumes(ctx)
		if at := slices.IndexFunc(list.Replicated, func(v view.Replicated) bool {
			return v.Namespace == k.Namespace && v.Claim == convert.ProjectClaim(p.Name)
		}); at >= 0 {
			volume = list.Replicated[at]
		}
		building := slices.ContainsFunc(volume.Images, func(r view.Replica) bool { return r.State == "Inconsistent" })
		return volume.InStep > 1 || !wait || !building && time.Since(began) > copiesPatience, err
	})
	switch {
	case apierrors.IsForbidden(err): // an administrator has seen to it
		return nil
	case err != nil:
		return err
	}
	var nodes []string
	for _, r := range volume.Images {
		if r.State != "Away" {
			nodes = append(nodes, r.Node)
		}
	}
	progress.Stop()
	for name := range s.Images { // a failover should not wait for a download, or depend on the machine that has failed
		lacking := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
			return slices.ContainsFunc(s.images.held[name], func(h convert.Holding) bool { return h.Node == node })
		})
		if len(lacking) == 0 {
			continue
		}
		if err := s.images.post(ctx, holonv1.CopyImagePath, holonv1.ImageCopy{Name: name, Nodes: lacking}); err != nil {
			c.Warn(fmt.Sprintf("%s must fetch %s in a failover: %s", strings.Join(lacking, ", "), name, client.ErrorText(err)))
		}
	}
	return nil
}
