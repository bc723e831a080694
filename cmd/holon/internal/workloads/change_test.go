package workloads

import (
	"fmt"
	"strings"
	"testing"
)

func TestSplitChanges(t *testing.T) {
	names, set, remove, err := splitChanges(strings.Fields("node n1 disk=ssd zone= old-"))
	if err != nil || fmt.Sprint(names, set, remove) != "[node n1] map[disk:ssd zone:] [old]" {
		t.Errorf("%v %v %v %v", names, set, remove, err)
	}
	for _, bad := range []string{"node n1", "node n1 =x", "node a=1 n1", "node n1 a=1 a-"} {
		if _, _, _, err := splitChanges(strings.Fields(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}
