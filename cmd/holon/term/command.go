package term

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// GroupCommand is a command that only holds others.
func GroupCommand(use, short, long, example string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: long, Example: example}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return Usagef("specify a command: %s", strings.Join(subcommandNames(cmd), ", "))
		}
		return UnknownCommand(cmd, args[0])
	}
	c.AddCommand(subs...)
	return c
}

func subcommandNames(cmd *cobra.Command) []string {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() && c.Name() != "help" {
			names = append(names, c.Name())
		}
	}
	return names
}

func UnknownCommand(cmd *cobra.Command, name string) error {
	return Usagef("unknown command %q%s", name, Suggest(name, subcommandNames(cmd)))
}

func NoArgs(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Usagef("unexpected argument %q", args[0])
	}
	return nil
}

// Args demands arguments and names them in the error when they are missing.
func Args(least, most int, what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return Usagef("expected %s", what)
		case most >= 0 && len(args) > most:
			return Usagef("unexpected argument %q (expected %s)", args[most], what)
		}
		return nil
	}
}

// AddOutputFlag adds -o with a check of its values; "jsonpath" allows
// jsonpath=TEMPLATE and jsonpath-file=FILE.
func AddOutputFlag(c *cobra.Command, output *string, formats ...string) {
	c.Flags().StringVarP(output, "output", "o", "", "output format: "+strings.Join(formats, ", "))
	_ = c.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
	previous := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		kind, _, _ := strings.Cut(*output, "=")
		if kind == "jsonpath-file" {
			kind = "jsonpath"
		}
		if *output != "" && !slices.Contains(formats, kind) {
			return Usagef("unknown output format %q (known: %s)", *output, strings.Join(formats, ", "))
		}
		if kind == "jsonpath" && !strings.Contains(*output, "=") {
			return Usagef("-o jsonpath needs a template, such as -o jsonpath='{.metadata.name}'")
		}
		if kind == "wide" {
			Widen(cmd.OutOrStdout())
		}
		if previous != nil {
			return previous(cmd, args)
		}
		return nil
	}
}

// AddTableFlag is AddOutputFlag for a command that prints a table. It also accepts -o wide,
// which turns off fitting and leaves output empty.
func AddTableFlag(c *cobra.Command, output *string, formats ...string) {
	AddOutputFlag(c, output, append([]string{"wide"}, formats...)...)
	check := c.PreRunE
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if *output == "wide" {
			*output = ""
		}
		return err
	}
}
