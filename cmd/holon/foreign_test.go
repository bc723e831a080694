package main

import (
	"strings"
	"testing"

	"holon/cmd/holon/foreign"
)

func TestCounterpartsAreCommandsOfHolon(t *testing.T) {
	for _, c := range foreign.Counterparts {
		a := &app{}
		root := newRootCommand(a)
		found, rest, err := root.Find(strings.Fields(c.Command)[1:])
		if found.InitDefaultHelpFlag(); err != nil || found.ParseFlags(rest) != nil {
			t.Errorf("%q is not a command", c.Command)
		}
		for _, typed := range c.Typed {
			if hint := foreign.Hint(&a.App, root, strings.Fields(typed)); !strings.HasSuffix(hint, c.Command) {
				t.Errorf("holon %s: %q, want %q", typed, hint, c.Command)
			}
		}
	}
}
