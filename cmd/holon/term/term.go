// Package term is how holon speaks to people: lines, tables and structured output, progress,
// questions, and errors with their exit codes. It knows streams and flags, and no cluster.
package term

// The manners of this CLI:
//
//   - Answers go to stdout, everything else (progress, warnings, errors) to
//     stderr, so that output can always be piped.
//   - An error is one sentence: "holon: cause; next step". It names the thing
//     and what to do, not a stack of wrappers.
//   - Exit codes: 0 done, 1 failed, 2 wrong usage, 130 interrupted; `exec`
//     returns the code of the remote command, and errors.go has those of other ones.
//   - Whatever takes longer than a second says what it is doing; what is
//     quicker is silent.
//   - Colour only on a terminal, never when NO_COLOR is set or TERM is dumb,
//     and never as the only carrier of a meaning.
//   - Control characters are shown, not sent to the terminal; see Escape.
//   - Tables are aligned as kubectl's are: three spaces between columns.
//     They are fitted to a terminal; a pipe and -o wide get every column.
//   - -o json prints objects as the API has them, indented by 4.
//   - The spelling is kubectl's wherever kubectl has a word for it.
//   - Nothing asks a question in a script. On a terminal 'snapshot restore
//     --objects' does, as it overwrites what is newer, and so do 'volume abandon',
//     'node leave', 'evict' and 'forget', where they lose data; --yes answers them.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"golang.org/x/term"
)

const (
	red    = "31"
	yellow = "33"
)

// colorize colours s if w is a terminal that wants colours.
func colorize(w io.Writer, colour, s string) string {
	if !IsTerminal(w) || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" {
		return s
	}
	return "\x1b[" + colour + "m" + s + "\x1b[0m"
}

func IsTerminal(stream any) bool {
	f, ok := stream.(interface{ Fd() uintptr })
	return ok && term.IsTerminal(int(f.Fd()))
}

// Stdout is stdout, with control characters escaped. It remembers that something could
// not be written, so that a full disk behind a redirection is a failure and not half an answer.
type Stdout struct {
	file *os.File
	wide bool // see Widen
	mu   sync.Mutex
	err  error
}

func NewStdout(file *os.File) *Stdout { return &Stdout{file: file} }

// Err is the first error of a write.
func (a *Stdout) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// Fd lets IsTerminal look through.
func (a *Stdout) Fd() uintptr { return a.file.Fd() }

func (a *Stdout) Write(p []byte) (int, error) { return writeEscaped(exactStdout{a}, p) }

// exactStdout is a Stdout that escapes nothing.
type exactStdout struct{ *Stdout }

func (a exactStdout) Write(p []byte) (int, error) {
	n, err := a.file.Write(p)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = err
	}
	return n, err
}

// Fprintf writes for people. On stderr there is nobody to tell of a failure; stdout
// remembers it (see Stdout).
func Fprintf(w io.Writer, format string, args ...any) {
	_, _ = fmt.Fprintf(w, format, args...)
}

// PrintWarning prints a warning, once per text and process.
func PrintWarning(w io.Writer, text string) {
	if _, seen := printedWarnings.LoadOrStore(text, true); !seen {
		Fprintf(Exact(w), "%s %s\n", colorize(w, yellow, "Warning:"), Escape(text))
	}
}

var printedWarnings sync.Map

// PrintError prints the one sentence of an error.
func PrintError(w io.Writer, text string) {
	Fprintf(Exact(w), "%s %s\n", colorize(w, red, "holon:"), Escape(text))
}

var errDeclined = errors.New("nothing was changed")

// Confirm asks a question at a terminal, which only a yes answers.
func Confirm(ctx context.Context, in io.Reader, w io.Writer, question string) error {
	Fprintf(w, "%s", question)
	answers := make(chan string, 1)
	go func() { // waits for the terminal at the longest until the process ends
		line, _ := bufio.NewReader(in).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
		return errDeclined
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Plural counts things: "1 node", "3 nodes".
func Plural(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

// FormatBytes is a size for people.
func FormatBytes(n int64) string {
	switch {
	case n < 1<<10:
		return Plural(int(n), "byte")
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	case n < 1<<30:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}
