package term

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"gr\u00fcn \ufffd\t\u65e5\n": "gr\u00fcn \ufffd\t\u65e5\n",
		"\x1b[2J":                    "^[[2J",
		"\x1b]0;title\a":             "^[]0;title^G",
		"bad\rok\b\x00\x7f":          `bad\rok^H^@^?`,
		"\u009b2J":                   `\u009b2J`,
		"\x9b2J":                     `\x9b2J`,
	} {
		if got := Escape(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestEscapedTextIsHarmlessAndStaysAsItIs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		once := Escape(string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes")) + rapid.String().Draw(t, "text"))
		acts := func(r rune) bool { return r < ' ' && r != '\n' && r != '\t' || r >= 0x7f && r <= 0x9f }
		if !utf8.ValidString(once) || strings.ContainsFunc(once, acts) || Escape(once) != once {
			t.Fatalf("%q", once)
		}
	})
}

func TestOnlyWhatAsksForItIsExact(t *testing.T) {
	const text = "\x1b[2J\u009b"
	streams := map[string]func(*os.File) io.Writer{
		"stdout": func(f *os.File) io.Writer { return NewStdout(f) }, "stderr": func(f *os.File) io.Writer { return NewStderr(f) },
	}
	for want, write := range map[string]func(io.Writer){
		`^[[2J\u009b`:               func(w io.Writer) { Fprintf(w, "%s", text) },
		`holon: ^[[2J\u009b` + "\n": func(w io.Writer) { PrintError(w, text) },
		"A     B\n^[    x y z\n":    func(w io.Writer) { PrintTable(w, []string{"A", "B"}, [][]string{{"\x1b", "x\ny\tz"}}) },
		text:                        func(w io.Writer) { Fprintf(Exact(w), "%s", text) },
		"\"\\u001b[2J\u009b\"\n":    func(w io.Writer) { _ = Print(w, "json", text) },
	} {
		for name, wrap := range streams {
			f, err := os.Create(filepath.Join(t.TempDir(), name))
			if err != nil {
				t.Fatal(err)
			}
			write(wrap(f))
			f.Close()
			if got, err := os.ReadFile(f.Name()); err != nil || string(got) != want {
				t.Errorf("%s has %q, want %q (%v)", name, got, want, err)
			}
		}
	}
}
