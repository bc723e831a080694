package term

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Events, messages and even names are written by containers and by other users. A control
// character in them could clear the screen, hide a line or set the clipboard. So Stdout and
// Stderr escape whatever is written to them, and what must pass unchanged asks for Exact.

// Escape makes control characters visible, except for newline and tab. As in kubectl, ESC
// becomes ^[ and a carriage return \r.
func Escape(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isControl) {
		return text
	}
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1: // to an 8-bit terminal, 0x9b is ESC [
			fmt.Fprintf(&out, `\x%02x`, text[0])
		case !isControl(r):
			out.WriteRune(r)
		case r == '\r':
			out.WriteString(`\r`)
		case r < utf8.RuneSelf:
			out.WriteString("^" + string(r^0x40))
		default:
			fmt.Fprintf(&out, `\u%04x`, r)
		}
		text = text[size:]
	}
	return out.String()
}

func isControl(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }

// writeEscaped counts the bytes of p, as a Write must, and not those that it wrote.
func writeEscaped(w io.Writer, p []byte) (int, error) {
	if _, err := io.WriteString(w, Escape(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Exact is w without escaping: for logs, the streams of other programs, files and -o json or yaml.
func Exact(w io.Writer) io.Writer {
	switch w := w.(type) {
	case *Stdout:
		return exactStdout{w}
	case *Stderr:
		return w.file
	}
	return w
}

// Stderr is stderr, with control characters escaped.
type Stderr struct{ file *os.File }

// NewStderr wraps a file.
func NewStderr(file *os.File) *Stderr { return &Stderr{file} }

// Fd lets IsTerminal look through.
func (e *Stderr) Fd() uintptr { return e.file.Fd() }

func (e *Stderr) Write(p []byte) (int, error) { return writeEscaped(e.file, p) }
