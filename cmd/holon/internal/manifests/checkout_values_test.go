package manifests

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holon/node/api/holonv1"
)

func TestValuesFillOnlyStrings(t *testing.T) {
	values := map[string]string{"A": "1", "EMPTY": "", "ODD": "x\"}\nkind: Secret\n---\n${A}", "BIG": strings.Repeat("x", 8000)}
	for _, c := range []struct{ needs, data, want string }{
		{"A, EMPTY", `{a: "${A}", l: ["<${A}${EMPTY}${A}>", 1], "${A}": b}`, `{"${A}":"b","a":"1","l":["\u003c11\u003e",1]}`},
		{"", `{a: "${ODD}"}`, `{"a":"x\"}\nkind: Secret\n---\n${A}"}`},
		{"", `{sh: "rm ${DIR:?}/$A ${A:-x} ${HOME} $${HOME} $${A} $$"}`, `{"sh":"rm ${DIR:?}/$A ${A:-x} ${HOME} $${HOME} ${A} $$"}`},
		{"", `{a: "${B}"}`, `{"a":"${B}"}${B} stays as it is`},
		{"A,B C", `{}`, "this cluster has no value for B, C;"},
		{"[A]", `{}`, "the annotation holon.dev/values must be a string"},
		{"", `{a: "` + strings.Repeat("${BIG}", 3000) + `"}`, "the values add more than 16 MiB"},
	} {
		const manifest = "apiVersion: v1\nkind: X\nmetadata:\n  name: x\n  annotations:\n    holon.dev/values: %s\ndata: %s"
		docs, err := parseManifest("f", fmt.Appendf(nil, manifest, cmp.Or(c.needs, "A"), c.data))
		if err != nil {
			t.Fatal(err)
		}
		f, o := filler{values: values, unset: map[string]bool{}}, docs[0].object
		got := fmt.Sprint(f.fill(o))
		if got == "<nil>" {
			text, _ := json.Marshal(o.Object["data"])
			got = string(text) + f.doubt()
		}
		if !strings.HasPrefix(got, c.want) || strings.Contains(got, "stays") != strings.Contains(c.want, "stays") {
			t.Errorf("got  %.200s\nwant %s", got, c.want)
		}
	}
}

func TestASourceCannotChangeWhatSteersIt(t *testing.T) {
	for object, want := range map[string][2]bool{ // refused to a plain source, and to a release
		"holon.dev/v1 Uplink - hub": {false, true}, "holon.dev/v1 GitSource any a": {false, true}, "v1 Secret kube-system holon-uplink": {false, true},
		"v1 ConfigMap holon-git site": {true, true}, "v1 Secret shop holon-uplink": {}, "v1 ConfigMap kube-system holon-uplink": {}, "example.com/v1 Uplink - a": {},
	} {
		for i, release := range []bool{false, true} {
			run, w := checkoutRun{order: &holonv1.GitOrder{Release: release, ValuesFrom: "holon-git/site"}}, strings.Fields(object)
			if err := run.offLimits(w[0], w[1], strings.Trim(w[2], "-"), w[3]); (err != nil) != want[i] {
				t.Errorf("%s, release %v: %v", object, release, err)
			}
		}
	}
}
