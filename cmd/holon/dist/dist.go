// Package dist writes the files that are installed with the program. They are made from its commands, so they cannot fall behind.
package dist

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"holon/cmd/holon/daemon"
	"holon/cmd/holon/term"
)

// NewCommand is `package-files`, for those who package holon.
func NewCommand(version string) *cobra.Command {
	return &cobra.Command{
		Use:     "package-files DIR",
		Short:   "Write man pages, completion, the unit and a sample configuration",
		Example: "  holon package-files ./stage",
		Hidden:  true,
		Args:    term.Args(1, 1, "a directory"),
		RunE:    func(cmd *cobra.Command, args []string) error { return write(args[0], cmd.Root(), version) },
	}
}

func write(dir string, root *cobra.Command, version string) error {
	var zsh, fish bytes.Buffer
	if err := errors.Join(root.GenZshCompletion(&zsh), root.GenFishCompletion(&fish, true)); err != nil {
		return err
	}
	files := map[string]string{
		"etc/holon/config.yaml":                      daemon.SampleConfig(),
		"lib/systemd/system/holon.service":           daemon.Unit("/usr/bin/holon"),
		"share/bash-completion/completions/holon":    bashCompletion,
		"share/zsh/site-functions/_holon":            zsh.String(),
		"share/fish/vendor_completions.d/holon.fish": fish.String(),
	}
	for _, c := range documented(root) {
		files["share/man/man1/"+pageName(c)+".1"] = manPage(c, version)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
