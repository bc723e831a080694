package follow

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/spf13/pflag"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// choice are the flags that say which commit is applied, and with which values.
type choice struct {
	branch, commit, release, valuesFrom string
	set, unset                          []string
}

func (c *choice) addFlags(f *pflag.FlagSet) {
	f.StringVar(&c.branch, "branch", "", "branch to follow (default: the repository's own)")
	f.StringVar(&c.commit, "commit", "", "apply the commit with this full `HASH`, and stay there")
	f.StringVar(&c.release, "release", "", "take commit and values from the hub's release of this `NAME`")
	f.StringArrayVar(&c.set, "set", nil, "`NAME=VALUE` for ${NAME} in the files; may be repeated")
	f.StringSliceVar(&c.unset, "unset", nil, "remove the value of this `NAME`")
	f.StringVar(&c.valuesFrom, "values-from", "", "`CONFIGMAP` in the source's namespace with more values")
}

// override sets what the flags name. An empty text clears a field.
func (c *choice) override(given func(flag string) bool, spec *state.GitSourceSpec) error {
	if given("release") && c.release != spec.Release {
		if spec.Release = c.release; c.release != "" { // these are now for the hub to say
			spec.Branch, spec.Commit, spec.Prune, spec.Values = "", "", "", nil
		}
	}
	for _, flag := range []string{"set", "unset", "commit", "branch"} {
		if spec.Release != "" && given(flag) {
			return term.Usagef("--%s does not go with the release %s, whose commit and values come from the hub; change them there", flag, spec.Release)
		}
	}
	if given("branch") {
		spec.Branch = c.branch
	}
	if given("commit") {
		spec.Commit = strings.ToLower(c.commit)
	}
	if given("values-from") {
		spec.ValuesFrom = c.valuesFrom
	}
	values := map[string]string{}
	maps.Copy(values, spec.Values.Map())
	for _, name := range c.unset {
		delete(values, name)
	}
	for _, pair := range c.set {
		name, value, whole := strings.Cut(pair, "=")
		if !whole {
			return term.Usagef("--set takes NAME=VALUE; to remove a value, use --unset NAME")
		}
		values[name] = value
	}
	if err := state.CheckGitValues(values); err != nil {
		return term.Usagef("--set: %v", err)
	}
	spec.Values = state.NewGitValues(values)
	return nil
}

// checkKnowsValues fails if a member is too old for the spec. The node refuses it too, but only once its account has been made.
func checkKnowsValues(ctx context.Context, c *client.Client, spec *state.GitSourceSpec) error {
	var status holonv1.ClusterStatus
	if spec.NeedsValuesLevel() {
		_ = c.Get(ctx, holonv1.StatusPath, nil, &status) // not every user may
	}
	for _, m := range status.Members {
		if m.State != "left" && m.Level > 0 && m.Level < state.ValuesLevel {
			return fmt.Errorf("%s would apply the branch without values, --commit or --release; update holon there first", m.Name)
		}
	}
	return nil
}
