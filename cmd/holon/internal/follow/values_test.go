package follow

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"holon/crdt/state"
)

// Each row runs the command again on the source as the rows before have left it.
func TestFlagsThatAreLeftOutStay(t *testing.T) {
	var spec state.GitSourceSpec
	for _, c := range [][2]string{
		{"--set A=1,2=3 --set B= --branch live --commit AB", "live/ab// map[A:1,2=3 B:]"},
		{"--unset A --values-from site", "live/ab//site map[B:]"},
		{"--set A", "--set takes NAME=VALUE"},
		{"--set a-b=1", `--set: the name "a-b"`},
		{"--release till --set A=1", "--set does not go with the release till"},
		{"--release till", "//till/site map[]"},
		{"order", ""},
		{"--release till", "/cd/till/site map[A:hub]"},
		{"--commit ab", "--commit does not go"},
		{"--branch live", "--branch does not go"},
		{"--release= --values-from=", "/cd// map[A:hub]"},
		{"--commit= --unset A", "/// map[]"},
	} {
		if c[0] == "order" {
			spec.Commit, spec.Values = "cd", &state.GitValues{"A": "hub"}
			continue
		}
		var flags choice
		f, next := pflag.NewFlagSet("", pflag.PanicOnError), spec
		flags.addFlags(f)
		_ = f.Parse(strings.Fields(c[0]))
		got := fmt.Sprint(flags.override(f.Changed, &next))
		if got == "<nil>" {
			spec, got = next, fmt.Sprintf("%s/%s/%s/%s %v", next.Branch, next.Commit, next.Release, next.ValuesFrom, next.Values.Map())
		}
		if !strings.HasPrefix(got, c[1]) {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}
