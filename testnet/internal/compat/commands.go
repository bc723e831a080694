package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// printCommands is compiled into cmd/holon, which then prints its tree of commands instead of running one.
//
//go:embed print_commands.go.txt
var printCommands string

// loadCommands describes the commands of the tree in dir, as sorted lines of the form "KEY: VALUE".
func loadCommands(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	tmp, err := os.MkdirTemp("", "holon-compat")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(tmp)
	source, overlay, program := filepath.Join(tmp, "print.go"), filepath.Join(tmp, "overlay.json"), filepath.Join(tmp, "holon")
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(dir, "cmd", "holon", "zz_print_commands.go"): source}})
	if err != nil {
		return "", err
	}
	for file, text := range map[string][]byte{source: []byte(printCommands), overlay: replace} {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return "", err
		}
	}
	if _, err := goCommand(dir, "build", "-overlay", overlay, "-ldflags", "-s -w", "-o", program, "./cmd/holon"); err != nil {
		return "", err
	}
	cmd := exec.Command(program)
	cmd.Env, cmd.Stderr = []string{}, os.Stderr // defaults must not depend on who runs the check
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("printing the commands of %s: %w", dir, err)
	}
	return strings.Join(slices.Sorted(strings.Lines(string(out))), ""), nil // some commands are added in the order of a map
}

// compareCommands returns the commands, aliases, flags and shorthands that are gone or mean something else.
func compareCommands(old, now string) []change {
	present := keyValues(now)
	var changes []change
	for key, was := range keyValues(old) {
		switch is, ok := present[key]; {
		case !ok:
			changes = append(changes, change{name: key, what: "removed"})
		case is != was:
			changes = append(changes, change{name: key, what: fmt.Sprintf("changed from %s to %s", was, is)})
		}
	}
	return changes
}

func keyValues(text string) map[string]string {
	values := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		if key, value, ok := strings.Cut(line, ": "); ok {
			values[key] = value
		}
	}
	return values
}
