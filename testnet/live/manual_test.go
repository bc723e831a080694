package live

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/manual"
	"holon/testnet/testenv"
)

// TestManual types the sessions of each page into a shell and compares the output with the page.
func TestManual(t *testing.T) {
	testenv.Need(t, realNodes)
	pages, err := manual.Read(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	played := 0
	for _, page := range pages {
		session, err := page.Session()
		if err != nil {
			t.Error(err)
		}
		if len(session.Steps) > 0 {
			played++
			t.Run(filepath.Base(page.Path), func(t *testing.T) {
				t.Parallel()
				playSession(t, page.Path, session)
			})
		}
	}
	if played == 0 {
		t.Error("no page has a session")
	}
}

func playSession(t *testing.T, page string, session manual.Session) {
	dir := sessionDir(t, session.Files)
	// Each session has its own "testnet started last", and finds no node of this machine.
	setup := `exec 2>&1; cd "$1" || exit; export XDG_STATE_HOME=$PWD/state HOLON_DATA_DIR=$PWD/data COLUMNS=80` + "\n"
	for _, step := range session.Steps {
		at := fmt.Sprintf("%s:%d: %s", page, step.Line, step.Command)
		run := func() error {
			r := execute(t, "", "bash", "-c", setup+step.Command, "bash", dir)
			return step.Check(r.out, r.code)
		}
		if step.ReadOnly() {
			testenv.Eventually(t, at, run)
		} else if err := run(); err != nil {
			t.Fatalf("%s: %v", at, err)
		}
		if strings.HasPrefix(step.Command, "export ") {
			setup += step.Command + "\n"
		}
	}
}

// sessionDir makes the reader's working directory. A testnet that is still in it at the end is taken down.
func sessionDir(t *testing.T, files map[string]string) string {
	dir, err := os.MkdirTemp("", "manual") // t.TempDir is too long for the path of a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		(&network{t: t, dir: dir, kind: "process"}).down()
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.CopyFS(filepath.Join(dir, "examples"), os.DirFS("../../examples")); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
