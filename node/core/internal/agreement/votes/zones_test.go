package votes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holon/p2p/quorum"
)

// inZones has a member for each letter, which is its zone. A capital is a witness, and a dash has no zone.
func inZones(prefix, zones string) (list []candidate) {
	for i, zone := range strings.Split(zones, "") {
		name, lower := fmt.Sprint(prefix, i), strings.ToLower(zone)
		list = append(list, candidate{Voter: Voter{Name: name}, seat: quorum.Seat{Node: quorum.ID(name)}, zone: strings.Trim(lower, "-"), witness: zone != lower})
	}
	return list
}

// moveAll makes one move after another, and lists the voters' zones after each.
func moveAll(t *testing.T, voting, others string) (steps []string) {
	voters, spare := inZones("v", voting), inZones("w", others)
	for m, ok := nextMove(voters, spare); ok; m, ok = nextMove(voters, spare) {
		from := slices.IndexFunc(voters, func(c candidate) bool { return c.seat == m.from })
		to := slices.IndexFunc(spare, func(c candidate) bool { return c.seat == m.to })
		voters[from], spare[to] = spare[to], voters[from]
		zones := ""
		for _, c := range voters {
			zones += map[bool]string{false: c.zone, true: strings.ToUpper(c.zone)}[c.witness]
		}
		if steps = append(steps, zones); len(steps) >= len(voters) {
			t.Fatalf("%s beside %s do not come to rest: %v", voting, others, steps)
		}
	}
	return steps
}

func TestVotesMoveToOtherZones(t *testing.T) {
	for _, c := range []struct{ why, voters, spare, want string }{
		{"a third zone", "aaabb", "c", "aacbb"},
		{"one at a time", "aaaaa", "bbc", "aaaab aaacb aabcb"},
		{"three voters", "aab", "c", "acb"},
		{"a fourth zone", "aabbc", "d", "aabdc"},
		{"as even as can be", "aabbc", "abc", ""},
		{"two zones", "aaaaa", "bbb", ""},
		{"one zone would keep its majority", "aaaaa", "bc", ""},
		{"one voter", "a", "b", ""},
		{"nobody to take it", "aaabb", "", ""},
		{"a member without a zone", "aaabb", "-", ""},
		{"a voter without a zone", "aaab-", "c", ""},
		{"a witness stays", "aaAbb", "c", "acAbb"},
		{"a witness comes first", "aaabb", "cC", "aaCbb"},
	} {
		if got := strings.Join(moveAll(t, c.voters, c.spare), " "); got != c.want {
			t.Errorf("%s: %s beside %s become %q, want %q", c.why, c.voters, c.spare, got, c.want)
		}
	}
}

// For all ways to put five voters and three other members into four zones.
func TestMovesEndWithVotersThatOutliveAnyZone(t *testing.T) {
	fullest := func(zones string) (most int) {
		for _, zone := range strings.Split(zones, "") {
			most = max(most, strings.Count(zones, zone))
		}
		return most
	}
	for way := range 1 << 16 {
		var zones []byte
		for i := range 8 {
			zones = append(zones, "abcd"[way>>(2*i)&3])
		}
		if !slices.IsSorted(zones[:5]) {
			continue
		}
		last, steps := string(zones[:5]), moveAll(t, string(zones[:5]), string(zones[5:]))
		for _, next := range steps {
			if fullest(next) > fullest(last) {
				t.Fatalf("%s: %s is worse than %s", zones, next, last)
			}
			last = next
		}
		if len(steps) > 0 && fullest(last) > 2 {
			t.Fatalf("%s: votes have moved for nothing, to %s", zones, last)
		}
	}
}
