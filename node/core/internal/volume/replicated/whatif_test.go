package replicated

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

func TestWhatWouldBecomeOfAVolume(t *testing.T) {
	image := func(node string, s state.ReplicaState, takesOver bool) Image {
		return Image{ImageCopy: state.ImageCopy{Node: node, State: s}, TakesOver: takesOver}
	}
	pinned, unpinned := []Image{image("n2", state.ReplicaCurrent, true)}, []Image{image("n2", state.ReplicaCurrent, false)}
	async, building := []Image{image("n2", state.ReplicaFollowing, false)}, []Image{image("n2", state.ReplicaInconsistent, false)}
	both := append([]Image{image("n3", state.ReplicaCurrent, true)}, pinned...)
	three := func(lose ...string) loss {
		return loss{lose: lose, voters: 3, majority: len(lose) == 1, quorum: len(lose) == 1}
	}
	for name, c := range map[string]struct {
		loss
		copies []Image
		policy string
		apart  bool // the pod's other claims have no copies
		want   string
	}{
		"the primary":       {three("n1"), pinned, "stand-in-delay=3s", false, "fails over n2 [n2]: n2 would take over after 3s, with every"},
		"the first in line": {three("n1"), both, "copies=3", false, "fails over n2 [n3 n2]"},
		"a copy":            {three("n2"), pinned, "", false, "degraded  [n1]: n1 would go on with 1 of 2"},
		"a needed copy":     {three("n2"), pinned, "minCopies=2", false, "writes wait  [n1]: writes would wait, because holon.dev/minCopies"},
		"a needed primary":  {three("n1"), pinned, "minCopies=2", false, "writes wait n2 [n2]: n2 would take over after 10s"},
		"both":              {three("n1", "n2"), pinned, "", false, "lost  []"},
		"copy and voter":    {three("n2", "n3"), pinned, "", false, "writes wait  [n1]: writes would wait, because n1 needs a majority"},
		"primary and voter": {three("n1", "n3"), pinned, "", false, "needs promotion  [n2]: you would have to promote a copy: the voters would have no"},
		"being built":       {three("n1"), building, "failover=lossy", false, "lost  []"},
		"manual":            {three("n1"), pinned, "failover=manual", false, "needs promotion  [n2]: you would have to promote a copy: holon.dev/failover is manual"},
		"async":             {three("n1"), async, "mode=async", false, "needs promotion  [n2]: you would have to promote a copy: none is known"},
		"lossy":             {three("n1"), async, "failover=lossy", false, "fails over n2 [n2]: n2 would take over after 10s, and may lack"},
		"another claim too": {three("n1"), pinned, "failover=lossy", true, "needs promotion  [n2]: you would have to promote a copy: another claim of its pods"},
		"a pair's primary":  {loss{lose: []string{"n1"}, voters: 1}, unpinned, "", false, "needs promotion  [n2]: you would have to promote a copy: it takes a third"},
		"a pair's copy":     {loss{lose: []string{"n2"}, voters: 1}, unpinned, "", false, "degraded  [n1]"},
	} {
		key, value, _ := strings.Cut(c.policy, "=")
		v := Volume{
			Policy: valid.ReplicaPolicyOf(map[string]string{valid.ParameterPrefix + key: value}),
			Images: append([]Image{image("n1", state.ReplicaPrimary, false)}, c.copies...),
		}
		var s succession
		for _, i := range slices.Backward(c.copies) {
			if i.TakesOver && !c.apart {
				s.line = append(s.line, i.Node)
			}
		}
		f := c.fate(&v, s, func(string) bool { return !c.apart })
		if got := fmt.Sprintf("%s %s %v: %s", f.State, f.To, f.Left, f.Why); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
