package cli

import "github.com/spf13/cobra"

// AddYesFlag is for a verb that asks at a terminal before it does something grave.
func AddYesFlag(c *cobra.Command, yes *bool) {
	c.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}
