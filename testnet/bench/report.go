package main

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	goruntime "runtime"
	"strings"
)

// The hand-written part of the report lies between these lines; the generator
// keeps it.
const (
	notesBegin = "<!-- notes: written by hand, kept by the generator -->"
	notesEnd   = "<!-- end of notes -->"
)

const emptyNotes = notesBegin + `

## Notes

None yet.

` + notesEnd + "\n"

// head says how figures are made and read.
const head = `# Benchmarks

` + "`make bench` generates the first table, and `make bench-long`" + ` the sections after it. holon and each baseline (the "peer") share one
quiet machine. Each cell is the median of the rounds, and the range gives the lowest and highest ratio, or value if there is no peer.
[Performance](performance.md) has the method of each row, and says why goals are missed.
`

const fairness = `
Kubernetes promises more for a write than holon does: it is on a majority of the disks, and all writes have one order. holon's nodes also run
pods and carry Services, while the Kubernetes here is only three control planes.
`

const (
	columns     = "| figure | holon | peer | ratio | goal | verdict | range | rounds |\n"
	columnsRule = "|---|---|---|---|---|---|---|---|\n"
)

// report is the text of the rows of this run.
func (b *bench) report(wanted []row) string {
	var s strings.Builder
	for _, r := range wanted {
		s.WriteString(b.section(r))
	}
	for _, f := range b.failures {
		fmt.Fprintf(&s, "Not measured: %s\n", f)
	}
	return s.String()
}

// lines has one of a table for each figure of a row.
func (b *bench) lines(r row) (lines []string) {
	for _, f := range b.figures {
		if f.row != r.id || len(f.holon) == 0 {
			continue
		}
		peer, ratio := "", ""
		judged, unit := f.judged(), f.unit
		if f.peerName != "" {
			if peer, unit = f.peerName+" "+show(f.peer.median(), f.unit), "x"; f.goal.added {
				unit = f.unit + " more"
			}
			ratio = show(judged.median(), unit)
		}
		lines = append(lines, fmt.Sprintf("| %s | %s | %s | %s | %s | %s | %s | %d |\n",
			f.what, show(f.holon.median(), f.unit), peer, ratio, f.goal.text, f.verdict(), spanOf(judged, unit), len(judged)))
	}
	return lines
}

// section is the text of one row; empty if nothing was measured.
func (b *bench) section(r row) string {
	lines := b.lines(r)
	if lines == nil {
		return ""
	}
	return sectionBegin(r) + r.about + "\n\n" + columns + columnsRule + strings.Join(lines, "") + "\n"
}

func sectionBegin(r row) string { return "## " + r.id + ": " }

// headlines returns a row's lines for the first table. If this run did not measure the row, they are copied from the old report.
func (b *bench) headlines(r row, old string) (text string) {
	begin := "| " + r.id + " "
	for _, line := range b.lines(r) {
		text += begin + line
	}
	if text != "" {
		return text
	}
	table, _, _ := strings.Cut(old, "\n## ")
	for line := range strings.Lines(table) {
		if strings.HasPrefix(line, begin+"|") {
			text += line
		}
	}
	return text
}

func spanOf(s series, unit string) string {
	return show(s.min(), "") + " to " + show(s.max(), unit)
}

// writeReport replaces the sections that this run has measured, and keeps what was written by hand. It keeps other sections only
// if they are of the same commit and machine.
func (b *bench) writeReport() error {
	text, err := os.ReadFile(b.out)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	old, alike := string(text), ""
	if strings.Contains(old, "\n"+b.source+"\n") {
		alike = old
	}
	var table, sections string
	var missing []string
	add := func(to *string, r row, text string) {
		if *to += text; text == "" {
			missing = append(missing, r.id)
		}
	}
	for _, r := range headline {
		add(&table, r, b.headlines(r, alike))
	}
	for _, r := range long {
		add(&sections, r, cmp.Or(b.section(r), sectionOf(alike, r)))
	}
	out := head + "\n| row " + columns + "|---" + columnsRule + table + "\n" + b.source + "\n"
	if missing != nil {
		out += "Not measured there: " + strings.Join(missing, ", ") + ".\n"
	}
	return os.WriteFile(b.out, []byte(out+fairness+"\n"+sections+notesOf(old)), 0o644)
}

// sectionOf finds a row's section in an old report.
func sectionOf(old string, r row) string {
	_, rest, found := strings.Cut(old, "\n"+sectionBegin(r))
	if !found {
		return ""
	}
	rest = sectionBegin(r) + rest
	for _, next := range []string{"\n## ", "\n" + notesBegin} {
		if at := strings.Index(rest, next); at >= 0 {
			rest = rest[:at+1]
		}
	}
	return rest
}

func notesOf(old string) string {
	_, rest, found := strings.Cut(old, notesBegin)
	notes, _, ended := strings.Cut(rest, notesEnd)
	if !found || !ended {
		return emptyNotes
	}
	return notesBegin + notes + notesEnd + "\n"
}

func machine() string {
	cpu, memory := "unknown processor", ""
	scan("/proc/cpuinfo", func(name, value string) {
		if name == "model name" {
			cpu = value
		}
	})
	scan("/proc/meminfo", func(name, value string) {
		var kib int
		if _, err := fmt.Sscan(value, &kib); name == "MemTotal" && err == nil {
			memory = fmt.Sprintf("%.0f GiB", float64(kib)/(1<<20))
		}
	})
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		kernel = []byte("unknown")
	}
	return fmt.Sprintf("%d x %s, %s, Linux %s, %s", goruntime.NumCPU(), cpu, memory, strings.TrimSpace(string(kernel)), goruntime.Version())
}

// scan reads "name : value" lines.
func scan(path string, line func(name, value string)) {
	text, err := os.ReadFile(path)
	if err != nil {
		return
	}
	for s := bufio.NewScanner(strings.NewReader(string(text))); s.Scan(); {
		name, value, _ := strings.Cut(s.Text(), ":")
		line(strings.TrimSpace(name), strings.TrimSpace(value))
	}
}

func version(holon string) string {
	out, err := exec.Command(holon, "version").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}
