package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/cmd/holon/term"
)

func TestBarRedrawsOneLineAndKeepsItsLabelText(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "terminal"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	bar := &Bar{w: term.NewStderr(file), terminal: true}
	t.Setenv("COLUMNS", "60")
	bar.Show("a\x1b[2J\nb", 0, 0)
	bar.Show(strings.Repeat("x", 99), 0, 0)
	bar.Clear()
	if got, err := os.ReadFile(file.Name()); string(got) != "\r\x1b[Ka^[[2J b\r\x1b[K"+strings.Repeat("x", 58)+"…\r\x1b[K" {
		t.Errorf("the terminal gets %q, %v", got, err)
	}
}
