package compose

import (
	"context"

	"holon/cmd/holon/client"
)

// Pasted is a project that comes from the console. It can read no file or variable of this machine.
type Pasted struct {
	File      File
	Name      string // empty: as the file says
	Variables string // the text of its .env
}

// ApplyPasted is Apply for a pasted project.
func ApplyPasted(ctx context.Context, app *client.App, verbs Verbs, p Pasted, dryRun bool) error {
	c := &commands{App: app, verbs: verbs, files: []File{p.File}, name: p.Name, pasted: &p}
	_, err := c.up(ctx, &upOptions{dryRun: dryRun, timeout: defaultWait}, nil)
	return err
}
