package restic

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"holon/node/internal/backup/target"
	"holon/node/internal/volume/tree"
	"holon/testnet/testenv"
)

// peakOfBackup backs up in a process of its own, and returns the most memory that this had, in MiB.
func peakOfBackup(t *testing.T, repo, dir string) int {
	cmd := exec.Command(got(os.Executable())(t), dir, "0")
	cmd.Env = append(os.Environ(), victimVariable+"="+repo)
	out, err := cmd.CombinedOutput()
	found := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(out)
	if err != nil || found == nil {
		t.Fatalf("%v: %s", err, out)
	}
	peak := got(strconv.Atoi(string(found[1])))(t) >> 10
	t.Logf("a backup and prune took %v of processor time and %d MiB", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), peak)
	return peak
}

func TestAMillionFiles(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	// The index has an entry for each file, and the process peaks at about 350 MiB.
	const files, perDirectory, mostMiB = 1_000_000, 1000, 400
	dir, repo := t.TempDir(), t.TempDir()
	// Half of them are in one directory.
	name := func(i int) string { return fmt.Sprintf("%03d/%07d", min(i, files/2)/perDirectory, i) }
	for i := range files {
		if i%perDirectory == 0 {
			must(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name(i))), 0o755))
		}
		must(t, os.WriteFile(filepath.Join(dir, name(i)), []byte(name(i)), 0o644))
	}
	for range 2 {
		if peak := peakOfBackup(t, repo, dir); peak > mostMiB {
			t.Errorf("%d MiB, want at most %d", peak, mostMiB)
		}
	}
	r, seen := got(Open(t.Context(), target.Dir(repo), options))(t), 0
	must(t, r.Walk(t.Context(), got(r.Snapshots(t.Context()))(t)[1].ID, nil, func(e *tree.Entry, content io.Reader) error {
		if e.Mode.IsDir() {
			return nil
		}
		if text := string(got(io.ReadAll(content))(t)); e.Path != name(seen) || text != e.Path {
			t.Fatalf("file %d is %s with %q", seen, e.Path, text)
		}
		seen++
		return nil
	}))
	if seen != files {
		t.Errorf("%d files came back", seen)
	}
	resticAt(repo).run(t, "check", "--read-data")
}

func TestOneFileOf20GB(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	const size, step, mostMiB = 20 << 30, 256 << 10, 64
	dir, repo := t.TempDir(), t.TempDir()
	// No two pieces are alike, but holes between the pages spare the test's disk.
	f, page := got(os.Create(filepath.Join(dir, "disk.img")))(t), noise(1, 4096)
	defer f.Close()
	must(t, f.Truncate(size))
	for round, every := range []int64{step, 1 << 30} {
		for at := int64(0); at < size; at += every {
			binary.BigEndian.PutUint64(page, uint64(at)+uint64(round))
			got(f.WriteAt(page, at))(t)
		}
		if peak := peakOfBackup(t, repo, dir); peak > mostMiB {
			t.Errorf("%d MiB, want at most %d", peak, mostMiB)
		}
	}
	sum := func(r io.Reader) string {
		h := sha256.New()
		return fmt.Sprintf("%d %x", got(io.Copy(h, r))(t), h.Sum(nil))
	}
	r, into := got(Open(t.Context(), target.Dir(repo), options))(t), t.TempDir()
	got(r.Restore(t.Context(), got(r.Snapshots(t.Context()))(t)[1].ID, into, RestoreOptions{}))(t)
	restored := got(os.Open(filepath.Join(into, "disk.img")))(t)
	defer restored.Close()
	wantLines(t, []string{sum(restored)}, []string{sum(f)})
	resticAt(repo).run(t, "check", "--read-data")
}
