package image

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/disk"
	"holon/testnet/golden"
)

const size = 2 << 20

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T, write func(*os.File) error) Store {
	s := Store(filepath.Join(t.TempDir(), "disks"))
	draft, err := s.Draft(".new-", "v", size, write)
	must(t, err)
	if names, _ := s.List(); len(names) > 0 {
		t.Errorf("a draft is listed: %v", names)
	}
	must(t, s.Adopt(draft, "v"))
	return s
}

func formatted(*os.File) error { return nil }

func open(t *testing.T, s Store, volume string) *Image {
	t.Helper()
	m, err := s.Open(volume, filepath.Join(string(s), "..", "failed"))
	must(t, err)
	t.Cleanup(m.Close)
	return m
}

func TestALabelSurvivesATornWrite(t *testing.T) {
	s := newStore(t, formatted)
	path := filepath.Join(s.dir("v"), labelName)
	before, _ := s.Peek("v")
	after := before
	after.Term = 5
	old, next := encodeSlot("v", before), encodeSlot("v", after)
	torn := slices.Concat(next[:40], old[40:])
	for i, c := range []struct {
		first, second []byte
		want          disk.Label
	}{
		{torn, old, before}, {next, old, after}, {next, torn, after},
		{encodeSlot("w", after), old, before}, // a rename that was broken off
	} {
		must(t, os.WriteFile(path, slices.Concat(c.first, c.second), 0o600))
		m := open(t, s, "v")
		if file, _ := os.ReadFile(path); m.Label() != c.want || !bytes.Equal(file, bytes.Repeat(encodeSlot("v", c.want), 2)) {
			t.Errorf("case %d opens as %+v, or is not mended", i, m.Label())
		}
		m.Close()
	}
	must(t, os.WriteFile(path, slices.Concat(torn, torn), 0o600))
	if _, err := s.Open("v", ""); err == nil {
		t.Error("an image opens without a label")
	}
}

func TestRenameBeginsAnotherVolume(t *testing.T) {
	s := newStore(t, formatted)
	m := open(t, s, "v")
	before := m.Label()
	before.Term = 5
	must(t, errors.Join(m.Relabel(before), m.Write([]byte("x"), 0)))
	m.Close()
	must(t, s.Rename("v", "w"))
	first := make([]byte, 1)
	m = open(t, s, "w")
	if must(t, m.Read(first, 0)); m.Label().ID == before.ID || m.Label().Term != 0 || !m.Label().Usable() || first[0] != 'x' || s.Has("v") {
		t.Errorf("the renamed image is %+v, and begins with %q", m.Label(), first)
	}
	draft, err := s.Draft(".new-", "w", size, nil)
	must(t, err)
	if err := s.Adopt(draft, "w"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a draft in place of an image: %v", err)
	}
	if err := newStore(t, nil).Rename("v", "w"); !errors.Is(err, ErrUnusable) {
		t.Errorf("renaming an empty copy: %v", err)
	}
}

func TestAFailureLastsAlsoIfTheLabelCannotSaySo(t *testing.T) {
	s := newStore(t, formatted)
	m := open(t, s, "v")
	sound := m.Label()
	m.labels.Close()
	if m.flush("sync", func(int) error { return unix.EIO }) == nil || m.Sync() == nil || m.Write([]byte("x"), 0) == nil || m.Relabel(sound) == nil {
		t.Error("an image works after a failed sync")
	}
	m.Close()
	if label := open(t, s, "v").Label(); label.Usable() {
		t.Errorf("the next process finds %+v", label)
	}
	if label, err := s.Peek("v"); label.Failed == "" {
		t.Errorf("the next process has stored %+v (%v)", label, err)
	}

	s = newStore(t, formatted)
	must(t, os.Truncate(s.File("v"), size/2))
	if open(t, s, "v").Label().Usable() {
		t.Error("half of an image is usable")
	}
}

func TestResizeReservesZeros(t *testing.T) {
	s := newStore(t, formatted)
	m := open(t, s, "v")
	must(t, m.Write([]byte("left by a crash"), size))
	if err := m.Resize(1 << 50); !errors.Is(err, unix.ENOSPC) || !m.Label().Usable() || m.Label().Size != size {
		t.Fatalf("without room: %v, %+v", err, m.Label())
	}
	must(t, m.Write([]byte("left by a crash"), size))
	must(t, m.Resize(2*size))
	added := bytes.Repeat([]byte{1}, size)
	var st unix.Stat_t
	must(t, errors.Join(m.Read(added, size), unix.Stat(s.File("v"), &st)))
	if !bytes.Equal(added, make([]byte, size)) || st.Blocks*512 < 2*size || m.Label().Size != 2*size {
		t.Errorf("it has %d bytes of disk and the label %+v, or what was added is not zeros", st.Blocks*512, m.Label())
	}
	must(t, errors.Join(m.Write([]byte("x"), 2*size-1), m.Read(added, size)))
	if added[size-1] != 'x' {
		t.Error("a write that is not synced yet is taken for a hole")
	}
}

var sample = disk.Label{ID: "ABCDEFGHIJKLMNOP", Size: 1 << 30, Term: 3, Inconsistent: true, Failed: "input/output error"}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "disklabel.v1", Text: true, Make: func(*testing.T) []byte { return bytes.Repeat(encodeSlot("v", sample), 2) },
		Read: func(data []byte) (string, error) {
			label, err := decodeLabel(data, "v")
			return fmt.Sprintf("{ID:%s Size:%d Term:%d Inconsistent:%v Failed:%s}\nactivity: %s\n",
				label.ID, label.Size, label.Term, label.Inconsistent, label.Failed, label.Activity), err
		}})
}

func FuzzLabel(f *testing.F) {
	f.Add(encodeSlot("v", sample))
	f.Fuzz(func(t *testing.T, file []byte) {
		if label, err := decodeLabel(file, "v"); err == nil && (label.ID == "" || label.Size <= 0) {
			t.Errorf("%+v is taken for a label", label)
		}
	})
}
