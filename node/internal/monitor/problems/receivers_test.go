package problems

import (
	"strings"
	"testing"

	"holon/crdt/state"
)

func TestAReceiverThatNothingReaches(t *testing.T) {
	c := newCluster(t)
	expect := func(status fields, cause string) {
		t.Helper()
		c.put(state.Receivers, "", "pager", fields{
			"metadata": fields{"name": "pager"}, "spec": fields{"type": "ntfy", "secretRef": fields{"namespace": "alerts", "name": "s"}}, "status": status,
		})
		list := c.find()
		if cause == "" && len(list) > 0 || cause != "" && (len(list) != 1 || list[0].ID != "receiver/pager/failing" || !strings.Contains(list[0].Cause, cause)) {
			t.Errorf("the problems are %+v, want the cause %q", list, cause)
		}
	}
	expect(fields{}, "alerts/s does not exist")
	c.put(state.Secrets, "alerts", "s", fields{})
	expect(fields{}, "")
	failing := fields{"seen": fields{"n1": int64(1)}, "failing": []any{fields{"by": fields{"node": "n1", "seq": int64(1)}, "error": "no route"}}}
	expect(fields{"ledgers": fields{"n1": failing}}, "From n1: no route")
	expect(fields{"ledgers": fields{"n1": failing, "n2": fields{"seen": fields{"n1": int64(1), "n2": int64(2)}}}}, "")

	failing["failing"].([]any)[0].(fields)["partial"] = true
	c.put(state.Receivers, "", "pager", fields{
		"metadata": fields{"name": "pager"}, "spec": fields{"type": "email", "secretRef": fields{"namespace": "alerts", "name": "s"}},
		"status": fields{"ledgers": fields{"n1": failing}},
	})
	if list := c.find(); len(list) != 1 || list[0].Reason != AddressRefused {
		t.Errorf("with one bad address the problems are %+v", list)
	}
}
