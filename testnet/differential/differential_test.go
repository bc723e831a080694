package differential

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"holon/testnet/testenv"
)

var (
	kubernetes = flag.String("kubernetes", "", "the directory of kube-apiserver and etcd; empty: trust the recorded answers")
	record     = flag.Bool("record", false, "write the answers of kube-apiserver to testdata")
)

func TestHolonAnswersAsKubernetesDoes(t *testing.T) {
	testenv.Need(t, testenv.Machine, testenv.Built("holon"))
	scripts, hooks := readScripts(t), startWebhooks(t)
	if *kubernetes != "" {
		control := startKubernetes(t, *kubernetes)
		for _, s := range scripts {
			got := s.play(t, control, hooks)
			if *record {
				must(t, os.WriteFile(s.answersFile(), []byte(s.format(got)), 0o600))
			}
			for _, d := range compare(s.name, s.recorded(t), got) {
				t.Errorf("kube-apiserver no longer answers as recorded; run with RECORD=1: %s", d)
			}
		}
	}
	reasons, holon := readReasons(t), startHolon(t)
	for _, s := range scripts {
		for _, d := range compare(s.name, s.recorded(t), s.play(t, holon, hooks)) {
			if !reasons.explain(d) {
				t.Error(d)
			}
		}
	}
	for _, r := range reasons {
		if !r.used {
			t.Errorf("nothing differs at %q any more; take it out of differences.yaml", r.Where)
		}
	}
}

func TestEveryKindOfDifferenceIsFound(t *testing.T) {
	want := answers{"step": {"code": "200", ".same": "1", ".changed": "1", ".missing": "1"}}
	got := answers{"step": {"code": "200", ".same": "1", ".changed": "2", ".added": "1"}, "refused": {"code": "422", ".reason": "x"}}
	want["refused"] = answer{"code": "201", ".spec": "1"}
	var found []string
	for _, d := range compare("s", want, got) {
		found = append(found, d.where)
	}
	if all := []string{"s/refused: code", "s/step: .added", "s/step: .changed", "s/step: .missing"}; !slices.Equal(found, all) {
		t.Errorf("found %q, want %q", found, all)
	}
}

// difference is one field of one answer.
type difference struct{ where, want, got, message string }

func (d difference) String() string {
	return fmt.Sprintf("%s: recorded %q, got %q %s", d.where, d.want, d.got, d.message)
}

// compare gives only the codes of answers whose codes differ.
func compare(script string, want, got answers) (all []difference) {
	for _, step := range keysOf(want, got) {
		a, b := want[step], got[step]
		fields := keysOf(a, b)
		if a["code"] != b["code"] {
			fields = []string{"code"}
		}
		for _, field := range fields {
			if a[field] != b[field] && field != remark {
				all = append(all, difference{script + "/" + step + ": " + field, a[field], b[field], b[remark]})
			}
		}
	}
	return all
}

func keysOf[M ~map[string]V, V any](a, b M) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// reason is an entry of differences.yaml.
type reason struct {
	Where string `json:"where"`
	Why   string `json:"why"`
	used  bool
}

type reasons []*reason

func readReasons(t *testing.T) (all reasons) {
	t.Helper()
	text, err := os.ReadFile("differences.yaml")
	must(t, err)
	must(t, yaml.UnmarshalStrict(text, &all))
	return all
}

func (all reasons) explain(d difference) bool {
	for _, r := range all {
		if r.Why != "" && regexp.MustCompile("^(?:"+r.Where+")$").MatchString(d.where) {
			r.used = true
			return true
		}
	}
	return false
}

func readScripts(t *testing.T) (all []*script) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.yaml")
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		s := &script{name: strings.TrimSuffix(filepath.Base(file), ".yaml")}
		text, err = yaml.YAMLToJSON(text) // its strict form refuses to override what an anchor brings
		if err := errors.Join(err, yaml.UnmarshalStrict(text, s)); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		all = append(all, s)
	}
	if len(all) == 0 {
		t.Fatal("testdata has no requests")
	}
	return all
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
