package manual

import (
	"reflect"
	"strings"
	"testing"
)

const up = "holon testnet up --nodes 2 --runtime process --dir ./net"

func TestOutputIsCompared(t *testing.T) {
	for _, c := range []struct {
		name, command, page, output string
		code                        int
		matches                     bool
	}{
		{"padding", "holon status", "a   b\n\nc", "a b\nc\n", 0, true},
		{"another word", "holon status", "a b", "a c", 0, false},
		{"a dot is a dot", "holon status", "a.b", "axb", 0, false},
		{"extra line", "holon status", "a", "a\nb", 0, false},
		{"a slow run", "holon down", "a", "stopping pods\na", 0, true},
		{"a page that needs a slow run", "holon down", "stopping pods\na", "stopping pods\na", 0, false},
		{"missing line", "holon status", "a\n...\nb", "a\nc", 0, false},
		{"omitted lines", "holon status", "...\nb\n...", "a\na\nb", 0, true},
		{"omitted words", "holon status", "a ... d ...", "a b c d", 0, true},
		{"placeholder", "holon status", "web-<id> up", "web-1x up", 0, true},
		{"a placeholder is one word", "holon status", "<id> up", "web not up", 0, false},
		{"none is literal", "holon status", "<none>", "n1", 0, false},
		{"order of text", "holon status", "a\nb", "b\na", 0, false},
		{"order of rows", "holon get pods", "<node>\nn1", "n1\nn2", 0, true},
		{"a row counts once", "holon get pods", "n1\nn1", "n1\nn2", 0, false},
		{"unexpected failure", "holon status", "...", "holon: no", 1, false},
		{"expected failure", "holon status", "holon: no", "holon: no", 1, true},
		{"unexpected success", "holon status", "holon: no", "holon: no", 0, false},
	} {
		step := Step{Command: c.command, Output: strings.Split(c.page, "\n")}
		if err := step.Check(c.output, c.code); (err == nil) != c.matches {
			t.Errorf("%s: want a match: %v; got %v", c.name, c.matches, err)
		}
	}
}

func TestOnlyReadsAreRepeated(t *testing.T) {
	for command, want := range map[string]bool{
		"holon --context n2 get pods": true, "holon conflicts": true, "holon conflicts take cm/a b": false, "holon apply -f get": false,
	} {
		if got := (Step{Command: command}).ReadOnly(); got != want {
			t.Errorf("%s: read-only is %v", command, got)
		}
	}
}

func TestSessionIsPlayedOrExcused(t *testing.T) {
	const refused = -1
	for source, want := range map[string]int{
		"```console\n$ " + up + "\n...\n```\n\n```console\n$ holon status\n```": 2,
		"<!-- not played: needs systemd -->\n```console\n$ holon up\n```":       0,
		"<!-- not played: -->\n```console\n$ holon up\n```":                     refused,
		"```console\n$ holon up\n```":                                           refused,
		"```console\n$ " + up + "\n$ sudo holon up\n```":                        refused,
		"```text\n$ holon up\n```":                                              refused,
		"    holon up\n":                                                        refused,
	} {
		s, err := Parse("a.md", []byte(source)).Session()
		if (err != nil) != (want == refused) || len(s.Steps) != max(want, 0) {
			t.Errorf("%q: %d steps and error %v, want %d", source, len(s.Steps), err, want)
		}
	}
}

func TestCommandsAreFound(t *testing.T) {
	got, err := Parse("a.md", []byte("| a |\n|---|\n| `holon a 'b\\|c' [--d]` `holon: e` |\n\n"+
		"```sh\nsudo holon f > g # h\necho $(holon i) | journalctl -u holon\n```\n```console\n$ holon j\nholon k\n```\n")).Commands()
	want := []Command{{[]string{"a", "b|c", "--d"}, true}, {[]string{"f"}, false}, {[]string{"i"}, false}, {[]string{"j"}, false}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
