package ext4

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// ErrDamaged begins the error of a Mount that only Repair can help.
var ErrDamaged = errors.New("its file system is damaged")

// The exit status of e2fsck is a sum of these and higher bits.
const (
	corrected   = 1 | 2
	uncorrected = 4
)

// flagged reports whether a kernel has met damage in a file system since its last check. A journal that has to be replayed, as after
// a failover, is none.
func flagged(loop *os.File) bool {
	const stateAt, hasErrors = 1024 + 0x3a, 2
	var state [2]byte
	_, err := loop.ReadAt(state[:], stateAt)
	return err == nil && binary.LittleEndian.Uint16(state[:])&hasErrors != 0
}

// mountChecked mounts a file system that shows no sign of damage at once. Any other is checked first, as at the boot of a machine: e2fsck
// mends what needs no decision, and anything else is ErrDamaged.
func mountChecked(loop *os.File) (*os.File, error) {
	if !flagged(loop) {
		mount, err := mountWithData(loop)
		switch {
		case err == nil && !flagged(loop): // the flag may have been in the journal
			return mount, nil
		case err == nil:
			mount.Close()
		case !isDamage(err):
			return nil, err
		}
	}
	status, said, err := fsck(context.Background(), loop.Name(), "-p")
	if err != nil {
		return nil, err
	}
	if status >= uncorrected {
		first, _, _ := strings.Cut(strings.TrimSpace(strings.ReplaceAll(said, loop.Name()+": recovering journal", "")), "\n")
		return nil, fmt.Errorf("%w (%.200s)", ErrDamaged, strings.TrimSpace(strings.ReplaceAll(first, loop.Name()+": ", "")))
	}
	mount, err := mountWithData(loop)
	if isDamage(err) {
		err = fmt.Errorf("%w (%w)", ErrDamaged, err)
	}
	return mount, err
}

var errNoData = fmt.Errorf("it has lost the directory %q", Data)

func isDamage(err error) bool {
	return errors.Is(err, errNoData) || errors.Is(err, unix.EUCLEAN) || errors.Is(err, unix.EBADMSG) || errors.Is(err, unix.EINVAL)
}

func mountWithData(loop *os.File) (*os.File, error) {
	mount, err := mountOf(loop)
	if err != nil {
		return nil, err
	}
	if info, err := os.Lstat(filepath.Join(mount.Name(), Data)); err != nil || !info.IsDir() {
		if mount.Close(); errors.Is(err, unix.EIO) {
			return nil, err
		}
		return nil, errNoData
	}
	return mount, nil
}

// saidMax bounds what is kept of the output of e2fsck.
const saidMax = 16 << 10

type head struct{ text []byte }

func (h *head) Write(p []byte) (int, error) {
	h.text = append(h.text, p[:min(len(p), saidMax-len(h.text))]...)
	return len(p), nil
}

// fsck fails only if e2fsck has not run to its end.
func fsck(ctx context.Context, device, mode string) (status int, said string, err error) {
	path, err := Tool("e2fsck")
	if err != nil {
		return 0, "", err
	}
	c, out := exec.CommandContext(ctx, path, "-f", mode, device), new(head)
	c.Stdout, c.Stderr, c.Env = out, out, append(os.Environ(), "LC_ALL=C")
	if err := c.Run(); c.ProcessState == nil || !c.ProcessState.Exited() {
		return 0, "", fmt.Errorf("e2fsck: %w", err)
	}
	return c.ProcessState.ExitCode(), strings.ToValidUTF8(string(out.text), "?"), nil
}

// Findings is what Repair has done.
type Findings struct {
	Changed bool
	Log     string // the beginning of what e2fsck has printed
	// Orphans is the directory below Data that has the files whose names were lost; empty if there are none.
	Orphans string
}

// Repair lets e2fsck mend all that it finds in a file that is not mounted, at whatever loss.
func Repair(ctx context.Context, file *os.File) (f Findings, err error) {
	const passesMax = 4 // one repair may uncover the next
	for pass := 1; ; pass++ {
		status, said, err := fsck(ctx, file.Name(), "-y")
		if pass == 1 {
			f.Log = strings.ReplaceAll(said, file.Name(), "image")
		}
		if err != nil {
			return f, err
		} else if status == 0 {
			break
		} else if f.Changed = true; pass == passesMax || status&^(corrected|uncorrected) != 0 {
			return f, fmt.Errorf("e2fsck cannot repair it, so restore a backup: %.300s", strings.Join(strings.Fields(strings.ReplaceAll(said, file.Name(), "image")), " "))
		}
	}
	return f, withRoot(file, func(root string) error { return gather(root, &f) })
}

// gather moves what e2fsck has put into lost+found to where pods and backups see it.
func gather(root string, f *Findings) error {
	data, lost := filepath.Join(root, Data), filepath.Join(root, "lost+found")
	_ = unix.Rmdir(filepath.Join(lost, "#11")) // the first lost+found, if the root has lost that too
	orphans, _ := os.ReadDir(lost)             // there are none without it
	if info, err := os.Lstat(data); err != nil || !info.IsDir() {
		if f.Changed = true; len(orphans) == 0 {
			return errors.New("none of its files could be found, so restore a backup")
		}
		os.Remove(data)
		if len(orphans) == 1 && orphans[0].IsDir() { // the root has nothing else that it could have lost
			return os.Rename(filepath.Join(lost, orphans[0].Name()), data)
		}
		if err := makeData(data); err != nil {
			return err
		}
	}
	if len(orphans) == 0 {
		return nil
	}
	f.Changed, f.Orphans = true, filepath.Base(lost)
	for n := 2; ; n++ {
		if _, err := os.Lstat(filepath.Join(data, f.Orphans)); err != nil {
			break
		}
		f.Orphans = fmt.Sprint(filepath.Base(lost), ".", n)
	}
	// A database that does not run as root may refuse to start beside a directory that it cannot read.
	var owner unix.Stat_t
	if err := unix.Stat(data, &owner); err != nil {
		return err
	}
	if err := errors.Join(os.Chown(lost, int(owner.Uid), int(owner.Gid)), unix.Chmod(lost, owner.Mode&0o7777)); err != nil {
		return err
	}
	if err := os.Rename(lost, filepath.Join(data, f.Orphans)); err != nil {
		return err
	}
	_ = os.Mkdir(lost, 0o700) // the volume may be full, and e2fsck makes one when it needs it
	return nil
}
