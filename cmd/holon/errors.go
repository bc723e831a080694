package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holon/cmd/holon/term"
)

// quietExit ends a command with an exit code after it has said everything.
type quietExit int

func (e quietExit) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// flagError gives an unknown flag its nearest neighbour.
func flagError(cmd *cobra.Command, err error) error {
	var missing *pflag.NotExistError
	if !errors.As(err, &missing) {
		return term.Usagef("%v", err)
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, "--"+f.Name)
		}
	})
	hint := ""
	if name := missing.GetSpecifiedName(); len(name) > 1 {
		hint = term.Suggest("--"+name, names)
	}
	return term.Usagef("%v%s", err, hint)
}
