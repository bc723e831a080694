package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestTheListIsWellFormed(t *testing.T) {
	if _, err := parseList(failing); err != nil {
		t.Error(err)
	}
	for _, text := range []string{"  no reason\n", "A reason.\n  one\n\n  after a gap\n", "A reason.\n  twice\n  twice\n"} {
		if _, err := parseList(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestARunHasToAgreeWithTheList(t *testing.T) {
	listed := map[string]bool{"known": true}
	for want, results := range map[string][]result{
		"":                      {{name: "good"}, {"known", "failed"}},
		"FAILS: good":           {{"good", "failed"}, {"known", "failed"}},
		"PASSES, and is listed": {{name: "known"}},
		"did not run: known":    {{name: "good"}},
	} {
		if v := judge(listed, true, results); (v.err() == nil) != (want == "") || !strings.Contains(v.String(), want) {
			t.Errorf("%v: got %q, want %q", results, v, want)
		}
	}
	if judge(listed, false, []result{{name: "good"}}).err() != nil || judge(listed, false).err() == nil {
		t.Error("a part of the suite need not include the listed tests, but has to include some")
	}
}

func TestATestThatReturnsEarlyHasNotPassed(t *testing.T) {
	const step, begin, end = `{"SpecEventType":"By"}`, `{"SpecEventType":"Node","NodeType":"It"}`, `{"SpecEventType":"Node (End)","NodeType":"It"}`
	for events, passes := range map[string]bool{step + "," + begin + "," + end + "," + step: false, begin + "," + step + "," + end: true} {
		var s spec
		text := `{"ContainerHierarchyTexts":["[sig-x] Webhook [Privileged]"],"LeafNodeText":"denies [Conformance]","State":"passed","SpecEvents":[` + events + `]}`
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
		if r := s.result(); r.name != "[sig-x] Webhook denies" || (r.failure == "") != passes {
			t.Errorf("%s: %+v", events, r)
		}
	}
}
