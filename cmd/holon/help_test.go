package main

import (
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
)

// TestEveryCommandShowsAnExample: whoever asks for help wants a line to copy.
func TestEveryCommandShowsAnExample(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Example == "" && !c.Hidden && c.Name() != "version" {
			t.Errorf("%s has no example", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRootCommand(&app{}))
}

func TestEveryHelpFitsAndOnlyTheFirstListsGlobalFlags(t *testing.T) {
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		var help strings.Builder
		c.SetOut(&help)
		must(t, c.Help())
		for line := range strings.SplitSeq(help.String(), "\n") {
			if len([]rune(line)) > 80 {
				t.Errorf("%s --help is wider than 80 columns:\n%s", c.CommandPath(), line)
			}
		}
		if listed := strings.Contains(help.String(), "--request-timeout string"); listed == c.HasParent() {
			t.Errorf("%s --help lists the global flags: %t", c.CommandPath(), listed)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	root := newRootCommand(&app{})
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	walk(root)
}

// wantFit runs holon with -o wide and then without, and checks that the second answer fits
// 80 columns: fits get pods.
func wantFit(ts *testscript.TestScript, _ bool, args []string) {
	defer ts.Setenv("COLUMNS", ts.Getenv("COLUMNS"))
	ts.Setenv("COLUMNS", "80")
	ts.Check(ts.Exec("holon", append([]string{"-o=wide"}, args...)...))
	if strings.Contains(ts.ReadFile("stdout"), "…") {
		ts.Fatalf("-o wide shortens a cell")
	}
	ts.Check(ts.Exec("holon", args...))
	out := ts.ReadFile("stdout")
	if out == "" {
		ts.Fatalf("nothing was printed")
	}
	for line := range strings.SplitSeq(out, "\n") {
		if len([]rune(line)) > 80 {
			ts.Fatalf("wider than 80 columns:\n%s", line)
		}
	}
}
