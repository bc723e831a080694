package restic

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/testenv"
)

// On tmpfs, a store to a mapped page changes no time at all.
func TestAFreezeReadsOnlyWhatMayHaveChangedOnAnyDisk(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Mounts)
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=8m"))
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	must(t, os.WriteFile(filepath.Join(dir, "film"), make([]byte, 4<<20), 0o600), os.WriteFile(filepath.Join(dir, "db"), []byte("old"), 0o600))
	f := got(os.OpenFile(filepath.Join(dir, "db"), os.O_RDWR, 0))(t)
	page := got(unix.Mmap(int(f.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))(t)
	defer unix.Munmap(page)
	must(t, f.Close())
	copy(page, "one")
	time.Sleep(2100 * time.Millisecond) // so that they are settled

	r, _ := inMemory(t)
	b := got(r.Begin(ctx, dir, BackupOptions{}))(t)
	defer b.Close()
	got(b.Pass(ctx))(t)
	copy(page, "two")
	b.Still = true
	if p := got(b.Capture(ctx))(t); p.Read != 3 {
		t.Errorf("the freeze has read %d bytes", p.Read)
	}
	s := got(b.Commit(ctx, Meta{}))(t)
	if text := got(r.ReadFile(ctx, s.ID, "db", 3))(t); string(text) != "two" {
		t.Errorf("the backup has %q", text)
	}
}
