package term

import (
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

const (
	// StandardWidth is the width of help, and of a terminal that does not report its own.
	StandardWidth = 80
	// widthMin is the narrowest screen that output is fitted to.
	widthMin = 40
)

// Width is the number of columns that output to w should fit: $COLUMNS, or the width of the
// terminal. It is 0, no limit, after Widen and for pipes and files, where scripts count on
// every column and on one line per row.
func Width(w io.Writer) int {
	out, ok := w.(*Stdout)
	if !ok || out.wide {
		return 0
	}
	return Columns(out)
}

// Columns is $COLUMNS, or the width of the terminal that w is; 0 if it is none.
func Columns(w io.Writer) int {
	out, ok := w.(interface{ Fd() uintptr })
	if !ok {
		return 0
	}
	if columns, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && columns > 0 {
		return max(columns, widthMin)
	}
	columns, _, err := term.GetSize(int(out.Fd()))
	switch {
	case err != nil:
		return 0
	case columns == 0: // a serial console
		return StandardWidth
	}
	return max(columns, widthMin)
}

// Widen turns off fitting for w. Call it before anything is printed.
func Widen(w io.Writer) {
	if out, ok := w.(*Stdout); ok {
		out.wide = true
	}
}

// screen measures text the same way in every locale.
var screen = &runewidth.Condition{StrictEmojiNeutral: true}

// unbroken matches what stays on one line: a word, or a quoted command that somebody may copy.
var unbroken = regexp.MustCompile(`'(?:holon|kubectl) [^'\n]{1,50}'\S*|\S+`)

// Wrap breaks text between words into lines of at most width columns; 0 is no limit. The first
// line starts with lead and the others are indented as far. A longer word is left whole.
func Wrap(lead, text string, width int) string {
	text = Escape(text) // before it is measured
	if width == 0 || screen.StringWidth(lead+text) <= width && !strings.Contains(text, "\n") {
		return lead + text
	}
	indent := screen.StringWidth(lead)
	return lead + strings.Join(wrapLines(text, width-indent), "\n"+strings.Repeat(" ", indent))
}

func wrapLines(text string, width int) []string {
	var lines []string
	for _, word := range unbroken.FindAllString(text, -1) {
		if last := len(lines) - 1; last >= 0 && screen.StringWidth(lines[last])+1+screen.StringWidth(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// PrintWrapped prints a sentence after lead, wrapped to the Width of w.
func PrintWrapped(w io.Writer, lead, text string) { Fprintf(w, "%s\n", Wrap(lead, text, Width(w))) }

var shellWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// CommandLine joins words into a line that a shell splits into the same words.
func CommandLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if quoted[i] = word; !shellWord.MatchString(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}
