package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holon/cmd/holon/term"
)

// QuietExit ends a command with an exit code after it has said everything.
type QuietExit int

func (e QuietExit) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// FlagError gives an unknown flag its nearest neighbour.
func FlagError(cmd *cobra.Command, err error) error {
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
