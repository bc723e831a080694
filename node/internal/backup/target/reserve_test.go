package target_test

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"

	"holon/node/internal/backup/target"
	"holon/node/internal/lib/reserve"
	"holon/testnet/testenv"
)

func TestBackupsLeaveTheReserveOfTheirDisk(t *testing.T) {
	testenv.Need(t, testenv.Mounts)
	const total = 16 << 20
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", total)))
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	at := target.Dir(dir)
	var err error
	for i := 0; err == nil; i++ {
		err = at.Put(t.Context(), fmt.Sprint("claim/data/00/", i), make([]byte, 64<<10))
	}
	want(t, err, target.ErrFull, "the node keeps")
	var st unix.Statfs_t
	if must(t, unix.Statfs(dir, &st)); int64(st.Bavail*uint64(st.Bsize)) < reserve.Tight(total) {
		t.Errorf("%d blocks are left", st.Bavail)
	}
	must(t, at.Put(t.Context(), "claim/locks/for-a-prune", make([]byte, 200)))
}
