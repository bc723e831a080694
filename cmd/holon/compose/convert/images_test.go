package convert

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/runtime"
)

// holdings reads NODE=ID,... An ID is built later than those before it in the alphabet; a * after it means that containers use it.
func holdings(text string) (all []Holding) {
	for entry := range strings.FieldsSeq(text) {
		node, id, _ := strings.Cut(entry, "=")
		config := &runtime.ImageConfig{Created: time.Unix(int64(id[0]), 0)}
		all = append(all, Holding{Node: node, Arch: "amd64", ID: strings.TrimSuffix(id, "*"), Used: strings.Count(id, "*"), Config: config})
	}
	return all
}

func TestWhichImageANameStandsFor(t *testing.T) {
	type others = map[string]string
	for name, tc := range map[string]struct {
		last   string // what the last up chose
		others others
		runs   string
		nodes  string // n1 is asked
		pulled string
		want   string // the choice, where it is spread to, the Others, and where old containers run
	}{
		"nothing is new":               {last: "b", runs: "n2", nodes: "n2=b* n3=b", want: "b map[] map[] []"},
		"loaded on the asked node":     {last: "b", runs: "n2", nodes: "n1=c n2=b* n3=b", want: "c map[n2:c n3:c] map[] [n2]"},
		"loaded on another node":       {last: "b", runs: "n1", nodes: "n1=b* n3=c", want: "c map[n1:c] map[] [n1]"},
		"a way back":                   {last: "b", runs: "n2", nodes: "n1=a n2=b* n3=b", want: "a map[n2:a n3:a] map[] [n2]"},
		"a node returns with an old":   {last: "b", others: others{"n1": ""}, runs: "n2", nodes: "n1=a n2=b*", want: "b map[n1:b] map[] []"},
		"a node returns with a new":    {last: "b", others: others{"n1": ""}, runs: "n2", nodes: "n1=c n2=b*", want: "c map[n2:c] map[] [n2]"},
		"the only holder is away":      {last: "b", others: others{"n1": "a"}, nodes: "n1=a", want: "b map[] map[n1:a] []"},
		"a new project":                {nodes: "n1=a n2=b n3=c*", want: "a map[n2:a] map[n3:c] []"},
		"and its second up":            {last: "a", others: others{"n3": "c"}, runs: "n1", nodes: "n1=a* n2=a n3=c*", want: "a map[] map[n3:c] []"},
		"the asked node has none":      {nodes: "n2=b n3=a", want: "b map[n3:b] map[] []"},
		"the registry has gone back":   {last: "c", runs: "n2", nodes: "n1=c* n2=a", pulled: "n2", want: "a map[n1:a] map[] [n2]"},
		"an old project":               {runs: "n2", nodes: "n1=a n2=b* n3=c", want: "b map[n1:b] map[n3:c] []"},
		"an old project, retagged":     {runs: "n2", nodes: "n2=a n3=b", want: "a map[] map[n3:b] [n2]"},
		"an old project, newly loaded": {runs: "n2", nodes: "n1=c n2=b*", want: "c map[n2:c] map[] [n2]"},
	} {
		use := ImageUse{Name: "app", Nodes: strings.Fields(tc.runs)}
		if tc.last != "" {
			use.last = Image{IDs: map[string]string{"amd64": tc.last}, Others: tc.others, Config: holdings("n=" + tc.last)[0].Config}
		}
		image := use.Choose(holdings(tc.nodes), nil, "n1", strings.Fields(tc.pulled))
		if got := fmt.Sprint(image.IDs["amd64"], " ", image.Spread, image.Others, image.obsolete); got != tc.want || image.Config == nil {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestEachArchitectureHasItsOwnImage(t *testing.T) {
	all := holdings("n1=a n2=b")
	all[1].Arch = "arm64"
	image := ImageUse{}.Choose(all, []string{"n3"}, "n1", nil)
	if fmt.Sprint(image.IDs, image.Spread, image.Others) != "map[amd64:a arm64:b] map[] map[n3:]" {
		t.Errorf("got %+v", image)
	}
}
