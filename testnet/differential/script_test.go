package differential

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// script is a file of requests, which run in a namespace of its name.
type script struct {
	name  string
	Names map[string]string `json:"names"` // for $NAME; there are also $NS, $HOOK, $CA, and $RV and $UID of the last object answered
	Steps []step            `json:"steps"`
}

type step struct {
	Name   string          `json:"name"`
	Do     string          `json:"do"` // a method and a path
	As     string          `json:"as"` // of mediaTypes
	Send   json.RawMessage `json:"send"`
	Until  string          `json:"until"`  // ask again until the answer has this text, since Kubernetes takes some writes in later
	Says   string          `json:"says"`   // text that the answer must have; messages are not compared otherwise
	Only   []string        `json:"only"`   // compare only fields that begin so
	Owners bool            `json:"owners"` // compare managedFields too
}

var mediaTypes = map[string][2]string{
	"merge":     {"Content-Type", "application/merge-patch+json"},
	"json":      {"Content-Type", "application/json-patch+json"},
	"strategic": {"Content-Type", "application/strategic-merge-patch+json"},
	"apply":     {"Content-Type", "application/apply-patch+yaml"},
	"table":     {"Accept", "application/json;as=Table;v=v1;g=meta.k8s.io"},
	"metadata":  {"Accept", "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"},
	"protobuf":  {"Accept", "application/vnd.kubernetes.protobuf, application/json"},
}

func (s *script) play(t *testing.T, to *server, hooks *webhooks) answers {
	t.Helper()
	names := map[string]string{"NS": s.name, "HOOK": hooks.URL, "CA": hooks.bundle}
	maps.Copy(names, s.Names)
	all, first := answers{}, step{Name: "namespace", Do: "POST /api/v1/namespaces", Send: []byte(`{"metadata":{"name":"$NS"}}`), Only: []string{".metadata"}}
	for _, st := range append([]step{first}, s.Steps...) {
		if all[st.Name] != nil {
			t.Fatalf("%s has two steps named %q", s.name, st.Name)
		}
		var r reply
		if err := testenv.Poll(context.Background(), patience, func() (err error) {
			if r, err = to.send(t.Context(), st.request(names)); err == nil && !r.has(st.Until) {
				err = fmt.Errorf("no %q in %d %.2000s", st.Until, r.code, r.body)
			}
			return err
		}); err != nil {
			t.Errorf("%s: %s/%s: %v", to.name, s.name, st.Name, err)
		}
		if !r.has(st.Says) {
			t.Errorf("%s: %s/%s does not say %q: %.2000s", to.name, s.name, st.Name, st.Says, r.body)
		}
		var object struct {
			Metadata struct{ UID, ResourceVersion string }
		}
		if json.Unmarshal(r.body, &object) == nil && object.Metadata.UID != "" {
			names["UID"], names["RV"] = object.Metadata.UID, object.Metadata.ResourceVersion
		}
		all[st.Name] = answerOf(&r, &st, strings.NewReplacer(hooks.URL, "$HOOK", hooks.bundle, "$CA"))
	}
	return all
}

func (st *step) request(names map[string]string) request {
	var expand func(string) string
	expand = func(text string) string {
		return os.Expand(text, func(name string) string {
			if value, known := names[name]; known {
				return expand(value)
			}
			return "$" + name
		})
	}
	method, path, _ := strings.Cut(expand(st.Do), " ")
	r := request{method, path, expand(string(st.Send)), http.Header{"Content-Type": {"application/json"}, "User-Agent": {"differential"}}}
	if header, special := mediaTypes[st.As]; special {
		r.header.Set(header[0], header[1])
	}
	return r
}

func (s *script) answersFile() string { return "testdata/" + s.name + ".answers" }

func (s *script) format(all answers) string {
	var text strings.Builder
	for _, st := range append([]step{{Name: "namespace"}}, s.Steps...) {
		fmt.Fprintf(&text, "%s\n", st.Name)
		codeFirst := func(a, b string) int {
			return cmp.Compare(strings.TrimPrefix(a, "code"), strings.TrimPrefix(b, "code"))
		}
		for _, field := range slices.SortedFunc(maps.Keys(all[st.Name]), codeFirst) {
			if field != remark {
				fmt.Fprintf(&text, "  %s = %s\n", field, all[st.Name][field])
			}
		}
	}
	return text.String()
}

func (s *script) recorded(t *testing.T) answers {
	t.Helper()
	text, err := os.ReadFile(s.answersFile())
	must(t, err)
	all, step := answers{}, ""
	for line := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
		if rest, indented := strings.CutPrefix(line, "  "); indented {
			field, value, _ := strings.Cut(rest, " = ")
			all[step][field] = value
		} else {
			step, all[line] = line, answer{}
		}
	}
	return all
}
