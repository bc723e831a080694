package term

import (
	"bytes"
	"testing"
)

func TestTablesAreAlignedAsKubectls(t *testing.T) {
	var out bytes.Buffer
	table := NewTableWriter(&out)
	table.WriteRows([]string{"NAME", "READY", "AGE"}, []string{"web-6d4cf56db6-x7k2p", "1/1", "3s"})
	table.WriteRows([]string{"db", "0/1", ""}) // a row of a watch, later
	want := "" +
		"NAME                   READY   AGE\n" +
		"web-6d4cf56db6-x7k2p   1/1     3s\n" +
		"db                     0/1\n"
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestSuggestions(t *testing.T) {
	known := []string{"up", "get", "delete", "describe", "--namespace", "--selector"}
	for word, want := range map[string]string{
		"gte": `, did you mean "get"?`, "descr": `, did you mean "describe"?`, "--namespce": `, did you mean "--namespace"?`,
		"frobnicate": "", "x": "", "cp": "",
	} {
		if got := Suggest(word, known); got != want {
			t.Errorf("%q: %q, want %q", word, got, want)
		}
	}
}
