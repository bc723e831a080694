package term

import "slices"

// Columns are ranked by their headers, because many tables come from the node.
// Priorities in the API would change kubectl's output. Only tables for a terminal are fitted, because scripts read
// columns by position.
var (
	// minorColumns are left out of a table that is too wide, in this order.
	minorColumns = []string{
		"LOG", "PID", "VOLUMEATTRIBUTESCLASS", "ALLOWVOLUMEEXPANSION", "PREEMPTIONPOLICY", "NODE SELECTOR", "TIMEZONE", "ADDRESSTYPE",
		"ACCESS MODES", "STORAGECLASS", "RECLAIM POLICY", "CLASS", "PEER", "RUNTIME", "CURRENT", "REASON", "AGE", "TAKEN",
	}
	// proseColumns are wrapped instead of shortened if they come last.
	proseColumns = []string{"MESSAGE", "WHY", "CHANGE-CAUSE", "LABELS", "NODES"}
	// nameColumns are copied into the next command, so they are shortened last.
	nameColumns = []string{"NAMESPACE", "NAME", "POD", "OBJECT", "WORKLOAD", "CLAIM", "VOLUME", "SNAPSHOT", "ID"}
)

const (
	peerWidth     = 9  // the end of a peer ID; they all begin alike
	proseWidthMin = 30 // with less room, prose goes below its row
	cellWidthMin  = 20 // cells are shortened this far before more columns go
	columnsMin    = 3  // names are shortened before fewer columns are left
)

// column is what the layout knows of one column of a table.
type column struct {
	index  int
	header string
	width  int
	filled bool // some cell says something
}

// layout is how a table is shown.
type layout struct {
	columns []column
	wrapped bool // the last column continues on further lines
	below   bool // the table's last column is not among columns, but below each row
}

func totalWidth(columns []column) int {
	sum := -columnPadding
	for _, c := range columns {
		sum += c.width + columnPadding
	}
	return sum
}

// fit lays out a table within width. A table that fits is left as it is.
func fit(all []column, width int) layout {
	if width == 0 || totalWidth(all) <= width {
		return layout{columns: all}
	}
	columns := slices.DeleteFunc(slices.Clone(all), func(c column) bool { return !c.filled && c.index > 0 })
	for i, c := range columns {
		if c.header == "PEER" {
			columns[i].width = min(c.width, peerWidth)
		}
	}
	rest, last := columns[:len(columns)-1], columns[len(columns)-1]
	if len(rest) == 0 || last.index != len(all)-1 || !slices.Contains(proseColumns, last.header) {
		return layout{columns: squeeze(dropMinor(columns, width), width)}
	}
	room := width - columnPadding - min(last.width, proseWidthMin)
	if beside := dropMinor(rest, room); totalWidth(beside) <= room {
		last.width = width - columnPadding - totalWidth(beside)
		return layout{columns: append(beside, last), wrapped: true}
	}
	return layout{columns: squeeze(dropMinor(rest, width), width), below: true}
}

func dropMinor(columns []column, width int) []column {
	columns = slices.Clone(columns)
	for _, header := range minorColumns {
		if totalWidth(columns) > width {
			columns = slices.DeleteFunc(columns, func(c column) bool { return c.header == header && c.index > 0 })
		}
	}
	return columns
}

// squeeze shortens long cells, then drops columns from the right, then shortens names.
func squeeze(columns []column, width int) []column {
	shorten(columns, width, func(c column) bool { return c.width > cellWidthMin && !slices.Contains(nameColumns, c.header) })
	for totalWidth(columns) > width && len(columns) > columnsMin {
		columns = columns[:len(columns)-1]
	}
	shorten(columns, width, func(c column) bool { return c.width > 1 })
	return columns
}

// shorten narrows the widest column that may shrink, until the table fits or none may.
func shorten(columns []column, width int, mayShrink func(column) bool) {
	for range totalWidth(columns) - width {
		widest := -1
		for i, c := range columns {
			if mayShrink(c) && (widest < 0 || c.width > columns[widest].width) {
				widest = i
			}
		}
		if widest < 0 {
			return
		}
		columns[widest].width--
	}
}

// clip shortens a cell in the middle: generated names differ at the end.
func (c column) clip(cell string) string {
	have := screen.StringWidth(cell)
	if have <= c.width {
		return cell
	}
	head := c.width / 2
	if c.header == "PEER" {
		head = 0
	}
	return screen.Truncate(cell, head, "") + screen.TruncateLeft(cell, have-(c.width-head-1), "…")
}
