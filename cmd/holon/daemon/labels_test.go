package daemon

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseLabels(t *testing.T) {
	for flags, want := range map[string]string{
		"":                           "map[]",
		"example.org/zone=a disk=":   "map[disk: example.org/zone:a]",
		"a=1,b=2 a=1":                "map[a:1 b:2]",
		"zone":                       "is not KEY=VALUE",
		"a=1,":                       "is not KEY=VALUE",
		"=a":                         "name part must be non-empty",
		"zone=shop/1":                "a valid label must be",
		"a=1 a=2":                    `both "1" and "2"`,
		"kubernetes.io/arch=riscv64": "set by the node itself",
	} {
		labels, err := parseLabels(strings.Fields(flags))
		got := fmt.Sprint(labels)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", flags, got, want)
		}
	}
}
