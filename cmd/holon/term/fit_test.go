package term

import (
	"slices"
	"strings"
	"testing"

	"github.com/creack/pty"
	"pgregory.net/rapid"
)

func TestTablesLoseWhatMattersLeast(t *testing.T) {
	for name, c := range map[string]struct{ rows, want string }{
		"one that fits keeps all": {"NAME|ROLES\nn1|<none>", "NAME   ROLES\nn1     <none>\n"},
		"empty columns and peer IDs": {
			"NAME|SINCE|PEER\nn1|-|12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo",
			"NAME   PEER\nn1     …kSCVe2Xo\n",
		},
		"minor columns": {"NAME|LOG|PID\nn1|a/very/long/path/to/the/log/of/n1|7", "NAME   PID\nn1     7\n"},
		"prose beside": {
			"TYPE|REASON|MESSAGE\nWarning|NodeUnreachable|n2 is unreachable: it stopped answering",
			"TYPE      MESSAGE\nWarning   n2 is unreachable: it stopped\n          answering\n",
		},
		"prose below": {
			"OBJECT|MESSAGE\nPod/web-6d4cf56db6-x7k2p|started container web on n1",
			"OBJECT\nPod/web-6d4cf56db6-x7k2p\n  started container web on n1\n",
		},
		"names stay whole": {
			"NAME|READY|STATUS|RESTARTS\nweb-6d4cf56db6-x7k2p|1/1|Running|0",
			"NAME                   READY   STATUS\nweb-6d4cf56db6-x7k2p   1/1     Running\n",
		},
	} {
		var rows [][]string
		for row := range strings.SplitSeq(c.rows, "\n") {
			rows = append(rows, strings.Split(row, "|"))
		}
		var out strings.Builder
		(&TableWriter{w: &out, Width: 40}).WriteRows(rows...)
		if out.String() != c.want {
			t.Errorf("%s: got\n%swant\n%s", name, &out, c.want)
		}
	}
}

// Nodes of any version choose columns, and users the cells; a watch adds rows later.
func TestAnyTableFits(t *testing.T) {
	headers := rapid.SampledFrom(slices.Concat(minorColumns, proseColumns, nameColumns, []string{"STATUS", "READY"}))
	cells := rapid.StringOfN(rapid.RuneFrom([]rune("abc -é界")), 0, 300, -1)
	rapid.Check(t, func(t *rapid.T) {
		var out strings.Builder
		table := &TableWriter{w: &out, Width: rapid.IntRange(widthMin, 120).Draw(t, "width")}
		header := rapid.SliceOfN(headers, 1, 12).Draw(t, "header")
		table.WriteRows(header)
		for range 4 {
			table.WriteRows(rapid.SliceOfN(cells, len(header), len(header)).Draw(t, "row"))
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if screen.StringWidth(line) > table.Width {
				t.Fatalf("too wide: %q", line)
			}
		}
	})
}

func TestWidthIsThatOfTheTerminal(t *testing.T) {
	t.Setenv("COLUMNS", "")
	master, tty, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer master.Close()
	defer tty.Close()
	for columns, want := range map[uint16]int{0: StandardWidth, 10: widthMin, 132: 132} {
		err := pty.Setsize(tty, &pty.Winsize{Rows: 24, Cols: columns})
		if got := Width(NewStdout(tty)); err != nil || got != want {
			t.Errorf("%d columns: %d, %v; want %d", columns, got, err, want)
		}
	}
}
