package cluster

import (
	"strings"
	"testing"
	"time"

	"holon/node/api/holonv1"
	"holon/node/api/view"
)

var deadNode = []view.Problem{
	{ID: "n2", Severity: view.Critical, Summary: "Node n2 is unreachable", Cause: "It is off.", Next: "Look.", Command: "holon describe node n2"},
	{ID: "db", Severity: view.Critical, Summary: "db is down", Cause: "It waits for n2.", Next: "Bring it back.", CausedBy: "n2"},
	{ID: "job", Severity: view.Warning, Summary: "a | b\nc\x1b[2J"},
	{ID: "old", Severity: view.Notice, Summary: "old"},
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		from, code int
		line       string
	}{
		{0, 2, "HOLON CRITICAL - Node n2 is unreachable (db is down), and 2 more | critical=1 warning=1 notice=1"},
		{1, 2, "HOLON CRITICAL - db is down, and 2 more | critical=1"},
		{2, 1, "HOLON WARNING - a / b c"},
		{3, 0, "HOLON OK - n1 reaches 3 of 3 members | critical=0 warning=0 notice=1"},
	} {
		line, code := verdict(&holonv1.ClusterStatus{Node: "n1", Reached: 3, Counted: 3, Problems: deadNode[c.from:]})
		if code != c.code || !strings.HasPrefix(line, c.line) || strings.ContainsAny(line, "\n\x1b") {
			t.Errorf("it says %q and ends with %d, want %q and %d", line, code, c.line, c.code)
		}
	}
}

func TestADeadNodeIsPrintedAsOneStory(t *testing.T) {
	list := []view.Problem{deadNode[0], deadNode[1]}
	list[0].Since = time.Unix(0, 0)
	var out strings.Builder
	printProblems(&out, list, time.Unix(300, 0))
	const want = `
CRITICAL: Node n2 is unreachable (for 5m)
  It is off.
  - db is down. It waits for n2.
  Look.
    holon describe node n2
`
	if out.String() != want {
		t.Errorf("it prints%s\nwant%s", &out, want)
	}
}
