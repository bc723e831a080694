package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func checkCommand(a *client.App) *cobra.Command {
	var which string
	var forget bool
	c := &cobra.Command{
		Use:   "check [[NAMESPACE/]CLAIM]",
		Short: "Read the backups back, and verify them",
		Long: `Read back all that this cluster has at its targets, or the backups of one claim.
Every byte is decrypted and compared with its checksum, and every backup must
have all of its data. The node that you ask downloads all of it. The exit code
is 1 if anything is wrong.

Damage is listed by 'holon status' until it is mended. The next backup uploads
again what the volume still has, which often mends the older backups too. If
some still lack data after that, --forget-damaged gives them up.`,
		Example: "  holon backup check\n  holon backup check shop/store-db-0 --target nas",
		Args:    term.Args(0, 1, "a claim"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) (err error) {
			var of claim
			if len(args) == 1 {
				if of, err = parseClaim(c, args[0]); err != nil {
					return err
				}
			}
			found, err := findTargets(ctx, c, which)
			if err != nil {
				return err
			}
			var failed []error
			for i := range found {
				request := holonv1.BackupCheck{Target: found[i].Name, Namespace: of.namespace, Claim: of.name, ForgetDamaged: forget}
				failed = append(failed, check(ctx, a, c, request))
			}
			return errors.Join(failed...)
		}),
	}
	c.Flags().StringVar(&which, "target", "", "check only this `TARGET`")
	c.Flags().BoolVar(&forget, "forget-damaged", false, "remove the backups that lack any data, even kept ones")
	return c
}

func check(ctx context.Context, a *client.App, c *client.Client, request holonv1.BackupCheck) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	answer, err := c.Open(ctx, client.Request{Method: http.MethodPost, Path: holonv1.CheckBackupsPath, Body: body})
	if err != nil {
		return err
	}
	defer answer.Close()
	bar, decoder, unsound := cli.NewBar(a.Err), json.NewDecoder(answer), 0
	defer bar.Clear()
	for {
		var line holonv1.BackupCheckLine
		switch err := decoder.Decode(&line); {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return errors.New("the node stopped before the check was done; see its log")
		case err != nil:
			return c.Explain(err)
		case line.Error != "":
			return fmt.Errorf("%s was not checked: %s", request.Target, line.Error)
		case line.Done && unsound > 0:
			return fmt.Errorf("%s failed at %s; do not rely on those backups", term.Plural(unsound, "check"), request.Target)
		case line.Done:
			return nil
		case line.Repository != nil:
			if !showChecked(a, bar, request.Target, line.Repository) {
				unsound++
			}
		}
	}
}

func showChecked(a *client.App, bar *cli.Bar, target string, r *holonv1.BackupChecked) (sound bool) {
	of := claim{r.Namespace, r.Claim}
	if !r.Ended {
		bar.Show("reading "+of.String(), r.Read, r.Total)
		return true
	}
	bar.Clear()
	if r.Forgotten > 0 {
		term.Fprintf(a.Out, "%s: removed %s from %s\n", of, term.Plural(r.Forgotten, "damaged backup"), target)
	}
	if r.Problem != "" {
		term.Fprintf(a.Out, "%s: NOT sound at %s: %s\n", of, target, r.Problem)
		return false
	}
	term.Fprintf(a.Out, "%s: sound at %s: %s, %s read\n", of, target, term.Plural(r.Backups, "backup"), term.FormatBytes(r.Read))
	return true
}
