package dist

import (
	_ "embed"
	"io"

	"github.com/spf13/cobra"
)

// bashCompletion takes the place of Cobra's script, which fails without the bash-completion package.
//
//go:embed completion.bash
var bashCompletion string

// AddCompletion adds `completion` to a root command whose output is set.
func AddCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	bash, _, err := root.Find([]string{"completion", "bash"})
	if err != nil {
		panic(err) // it has just been added
	}
	bash.Long = "Print the completion script for bash. It needs no other package."
	bash.Example = "  source <(holon completion bash)   # in this shell, or in ~/.bashrc"
	bash.RunE = func(cmd *cobra.Command, _ []string) error {
		_, err := io.WriteString(cmd.OutOrStdout(), bashCompletion)
		return err
	}
}
