package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

// runError marks an error that a command's own work returned: whatever is not
// marked comes from cobra's parsing and is therefore wrong usage.
type runError struct{ err error }

func (e runError) Error() string { return e.err.Error() }

func (e runError) Unwrap() error { return e.err }

func markRunErrors(cmd *cobra.Command) {
	if run := cmd.RunE; run != nil {
		cmd.RunE = func(c *cobra.Command, args []string) error {
			if err := run(c, args); err != nil {
				return runError{err}
			}
			return nil
		}
	}
	for _, c := range cmd.Commands() {
		markRunErrors(c)
	}
}

// exitCode says what went wrong on stderr and returns the exit code for it.
func (a *app) exitCode(ctx context.Context, cmd *cobra.Command, err error) int {
	var (
		remote term.CommandExit
		usage  term.UsageError
		lost   term.PermanentError
		quiet  cli.QuietExit
		ran    runError
	)
	switch {
	case err == nil, errors.Is(err, pflag.ErrHelp):
		return 0
	case errors.As(err, &remote):
		a.PrintError(remote.Error())
		return int(remote)
	case errors.Is(err, term.ErrPrinted):
		return term.ExitFailed
	case errors.As(err, &quiet):
		return int(quiet)
	case errors.As(err, &usage):
		a.PrintError(withHelpHint(usage.Error(), cmd))
		return term.ExitUsage
	case errors.As(err, &lost):
		a.PrintError(lost.Error())
		return term.ExitPermanent
	case !errors.As(err, &ran):
		a.PrintError(withHelpHint(unknownRootCommand(cmd, err), cmd))
		return term.ExitUsage
	case ctx.Err() != nil:
		return term.ExitInterrupted
	}
	a.PrintError(client.ErrorText(err))
	return term.ExitFailed
}

func withHelpHint(msg string, cmd *cobra.Command) string {
	if strings.Contains(msg, "--help'") {
		return msg
	}
	if strings.HasSuffix(msg, "?") {
		return fmt.Sprintf("%s See '%s --help'", msg, cmd.CommandPath())
	}
	return fmt.Sprintf("%s; see '%s --help'", msg, cmd.CommandPath())
}

// unknownRootCommand rewrites cobra's words for a command that does not exist.
func unknownRootCommand(root *cobra.Command, err error) string {
	var name string
	if _, scan := fmt.Sscanf(err.Error(), "unknown command %q", &name); scan != nil {
		return err.Error()
	}
	return term.UnknownCommand(root, name).Error()
}
