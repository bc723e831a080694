package term

import (
	"io"
	"slices"
	"strings"
)

// Widths of kubectl's tables.
const (
	columnPadding  = 3
	columnWidthMin = 3
)

// blankCells say that there is nothing to say.
var blankCells = []string{"", "-", "<none>", "<unset>"}

// TableWriter writes rows in aligned columns; the first row is the header. It remembers its
// widths, so that rows of a watch stay under the header that was printed before.
type TableWriter struct {
	Width    int  // to fit the table to; 0: no limit
	NoHeader bool // the header only names the columns and is not printed

	w       io.Writer
	header  []string
	columns []column
	shown   layout
}

// NewTableWriter fits its table to the Width of w.
func NewTableWriter(w io.Writer) *TableWriter { return &TableWriter{w: w, Width: Width(w)} }

// WriteRows prints rows, the widest cell of each column deciding. If later rows change which
// columns fit, the header is printed again.
func (t *TableWriter) WriteRows(rows ...[]string) {
	if t.header == nil && len(rows) > 0 {
		t.setHeader(rows[0])
		rows = rows[1:]
	}
	for _, row := range rows {
		for i := range t.columns {
			c, cell := &t.columns[i], cellAt(row, i)
			c.width = max(c.width, screen.StringWidth(cell))
			c.filled = c.filled || !slices.Contains(blankCells, cell)
		}
	}
	before := t.shown
	t.shown = fit(t.columns, t.Width)
	if !t.NoHeader && !slices.EqualFunc(before.columns, t.shown.columns, func(a, b column) bool { return a.index == b.index }) {
		t.writeRow(t.header)
	}
	for _, row := range rows {
		t.writeRow(row)
		if prose := cellAt(row, len(t.columns)-1); t.shown.below && !slices.Contains(blankCells, prose) {
			Fprintf(t.w, "  %s\n", fold(prose, 2, t.Width-2))
		}
	}
}

func (t *TableWriter) setHeader(header []string) {
	t.header = header
	for i, name := range header {
		c := column{index: i, header: strings.ToUpper(name), width: columnWidthMin}
		if !t.NoHeader {
			c.width = max(c.width, screen.StringWidth(name))
		}
		t.columns = append(t.columns, c)
	}
}

func (t *TableWriter) writeRow(row []string) {
	var line strings.Builder
	for i, c := range t.shown.columns {
		if cell := cellAt(row, c.index); t.shown.wrapped && i == len(t.shown.columns)-1 {
			line.WriteString(fold(cell, t.Width-c.width, c.width))
		} else {
			line.WriteString(screen.FillRight(c.clip(cell), c.width+columnPadding))
		}
	}
	Fprintf(t.w, "%s\n", strings.TrimRight(line.String(), " "))
}

// oneLine keeps a cell from posing as further columns or rows.
var oneLine = strings.NewReplacer("\n", " ", "\t", " ")

// cellAt is a cell as it will be shown, which is what has to be measured.
func cellAt(row []string, i int) string {
	if i < len(row) {
		return oneLine.Replace(Escape(row[i]))
	}
	return ""
}

// fold wraps a cell that starts at column indent, and breaks words that are longer than width.
func fold(cell string, indent, width int) string {
	lines := screen.Wrap(strings.Join(wrapLines(cell, width), "\n"), width)
	return strings.ReplaceAll(lines, "\n", "\n"+strings.Repeat(" ", indent))
}

// PrintTable prints a header and rows. Give its command -o wide with AddTableFlag.
func PrintTable(w io.Writer, header []string, rows [][]string) {
	NewTableWriter(w).WriteRows(append([][]string{header}, rows...)...)
}
