package cli

import (
	"context"
	"fmt"
	"io"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// unsavedMax bounds the paths that are listed.
const unsavedMax = 20

// PrintUnsaved names the paths of hosts that backups leave out. A user who may not know, or an older node, names none.
func PrintUnsaved(ctx context.Context, w io.Writer, c *client.Client) {
	var list holonv1.UnsavedList
	if c.Get(ctx, holonv1.UnsavedPath, nil, &list) == nil {
		ListUnsaved(w, "Not in any backup:", list.Items)
	}
}

// ListUnsaved prints such paths under a heading, if there are any.
func ListUnsaved(w io.Writer, heading string, paths []holonv1.Unsaved) {
	if len(paths) > 0 {
		term.Fprintf(w, "\n%s\n", heading)
	}
	for _, u := range paths[:min(len(paths), unsavedMax)] {
		why := fmt.Sprintf("pod %s/%s mounts it as a hostPath, without a claim", u.Namespace, u.Pod)
		if u.Claim != "" {
			why = fmt.Sprintf("a library; its claim %s/%s is excluded", u.Namespace, u.Claim)
		}
		term.PrintWrapped(w, "- ", fmt.Sprintf("%s on %s: %s", u.Path, u.Node, why))
	}
	if more := len(paths) - unsavedMax; more > 0 {
		term.Fprintf(w, "- and %d more\n", more)
	}
}
