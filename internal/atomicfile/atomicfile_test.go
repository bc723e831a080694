package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// only fails unless a file is alone in its directory, with this content and mode.
func only(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	entries, _ := os.ReadDir(filepath.Dir(path))
	data, _ := os.ReadFile(path)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(entries) != 1 || string(data) != content || info.Mode() != mode {
		t.Fatalf("the directory has %v, and the file %q with mode %v; want it alone, with %q and %v", entries, data, info.Mode(), content, mode)
	}
}

func TestAFileIsReplacedWholeOrNotAtAll(t *testing.T) {
	for _, test := range []struct {
		options Options
		draft   string
		mode    fs.FileMode
	}{
		{Options{}, ".file-[0-9]*", 0o600},
		{Options{Keep: Whole, Draft: "file.new"}, "file.new", 0o600},
		{Options{Keep: Volatile, Draft: ".new-*", Mode: 0o777}, ".new-[0-9]*", 0o777},
	} {
		path, full := filepath.Join(t.TempDir(), "file"), errors.New("no room")
		if err := errors.Join(Write(path, []byte("first"), test.options), Write(path, []byte("old"), test.options)); err != nil {
			t.Fatal(err)
		}
		err := Replace(path, test.options, func(f *os.File) error {
			if ok, _ := filepath.Match(filepath.Join(filepath.Dir(path), test.draft), f.Name()); !ok {
				t.Errorf("the draft is %s, want %s", f.Name(), test.draft)
			}
			_, err := f.WriteString("half")
			return errors.Join(err, full)
		})
		if !errors.Is(err, full) {
			t.Errorf("got %v, want %v", err, full)
		}
		only(t, path, "old", test.mode)
	}
}

func TestADraftThatACrashLeftIsOverwritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := errors.Join(os.WriteFile(path+".new", []byte("longer than the next"), 0o600), Write(path, []byte("new"), Options{Draft: "file.new"})); err != nil {
		t.Fatal(err)
	}
	only(t, path, "new", 0o600)
}

func TestOnlyTrySyncDirForgivesTheFileSystem(t *testing.T) {
	r, w, err := os.Pipe() // cannot be synced, like a directory on some shares
	if err != nil {
		t.Fatal(err)
	}
	if err := syncOpened(r, nil); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("SyncDir: got %v, want EINVAL", err)
	}
	if err := TrySyncDir(w, nil); err != nil {
		t.Errorf("TrySyncDir: %v", err)
	}
	if err := TrySyncDir(os.Open(filepath.Join(t.TempDir(), "missing"))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("TrySyncDir of a missing directory: %v", err)
	}
}
