package cli

import (
	"fmt"
	"io"
	"strings"

	"holon/cmd/holon/term"
)

// barWidth leaves room for a label and two sizes in 80 columns.
const barWidth = 24

// Bar shows how far the steps of a copy are. A terminal gets one line that is drawn again and again;
// anything else gets one line for each step.
type Bar struct {
	w        io.Writer
	terminal bool
	step     string // the one that is shown
}

// NewBar returns a Bar that has shown nothing yet. The caller must clear it.
func NewBar(w io.Writer) *Bar { return &Bar{w: w, terminal: term.IsTerminal(w)} }

// Show names the step under way. A total of 0 means that it has no size.
func (b *Bar) Show(step string, done, total int64) {
	switch {
	case b.terminal:
		b.draw(step, gauge(done, total))
	case step != b.step:
		term.Fprintf(b.w, "%s\n", step)
	}
	b.step = step
}

// Clear takes the bar off a terminal.
func (b *Bar) Clear() {
	if b.terminal && b.step != "" {
		b.draw("", "")
	}
	b.step = ""
}

// draw replaces the line. It shortens the label to fit, since a line that has wrapped cannot be taken back.
func (b *Bar) draw(label, gauge string) {
	runes := []rune(strings.Join(strings.Fields(term.Escape(label)), " "))
	if width := term.Columns(b.w); width > 0 {
		if room := max(width-1-len(gauge), 1); len(runes) > room {
			runes = append(runes[:room-1], '…')
		}
	}
	term.Fprintf(term.Exact(b.w), "\r\x1b[K%s%s", string(runes), gauge)
}

func gauge(done, total int64) string {
	if total <= 0 {
		return ""
	}
	done = min(done, total) // files grow while they are copied
	full := int(float64(done) / float64(total) * barWidth)
	return fmt.Sprintf(" [%s%s] %s of %s", strings.Repeat("=", full), strings.Repeat(" ", barWidth-full), term.FormatBytes(done), term.FormatBytes(total))
}
