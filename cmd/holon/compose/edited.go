package compose

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/saved"
	"holon/cmd/holon/compose/internal/source"
)

// Edit is a change that the console makes to one of the Compose files that the cluster keeps of a project.
type Edit struct {
	Project, Path string
	Before, Text  string // what the user has opened, and what they have made of it
}

// ApplyEdit is ApplyPasted for the kept files of a project, of which one is edited.
func ApplyEdit(ctx context.Context, app *client.App, verbs Verbs, e Edit, dryRun bool) error {
	c := newConsoleCommands(app, verbs, e.Project)
	k, err := c.connect(e.Project)
	if err != nil {
		return err
	}
	before, err := k.fetchSaved(ctx)
	switch {
	case err != nil:
		return err
	case before == nil:
		return fmt.Errorf("the cluster keeps no files of project %s, or you may not read its Secrets; 'holon compose up' keeps them", e.Project)
	case !slices.Contains(before.Compose, e.Path) || string(before.Files[e.Path].Data) != e.Before:
		return fmt.Errorf("somebody has changed %s since you opened it, so nothing was changed; open it again", e.Path)
	}
	after, file := *before, before.Files[e.Path]
	after.Files, file.Data = maps.Clone(before.Files), []byte(e.Text)
	after.Files[e.Path] = file
	c.files = source.KeptFiles(&after)
	c.origin.load = func(ctx context.Context, o source.Options) (*types.Project, error) {
		return source.LoadKept(ctx, &after, o)
	}
	c.origin.keep = func(ctx context.Context, _ *proposal) error { return c.shelveEdit(ctx, k, before, &after) }
	if after.Directory != source.PastedDirectory { // it is converted as by its last up, whichever machine serves the console
		c.origin.place = func(o *convert.Options, _ func(string)) {
			o.Files, o.Here, o.There, o.Node.Remote = &after, after.Directory, after.Directory, after.Remote
		}
	}
	_, err = c.up(ctx, &upOptions{dryRun: dryRun, timeout: defaultWait}, nil)
	return err
}

func (c *commands) shelveEdit(ctx context.Context, k *cluster, before, after *saved.Project) error {
	now, err := k.fetchSaved(ctx)
	if err != nil {
		return err
	}
	if now == nil || !bytes.Equal(now.Pack(), before.Pack()) && !bytes.Equal(now.Pack(), after.Pack()) {
		return fmt.Errorf("somebody has changed project %s while your file was applied, and the cluster keeps theirs; open it again", k.project)
	}
	return c.shelve(ctx, k, after)
}
