package runtime

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// The bits that an FSGroup adds, as in kubelet.
const (
	sharedFile = 0o660
	sharedDir  = unix.S_ISGID | 0o770
)

// shareBatch bounds the entries of one directory that are in memory at a time.
const shareBatch = 1024

// ShareClaims gives a pod's FSGroup the files of its claims. A runtime calls it once, before it makes the pod: not when a
// container restarts, since by then the modes are those that the pod's programs want. It needs root.
func (s *Spec) ShareClaims(ctx context.Context, kept Kept) error {
	if s.FSGroup == nil || os.Geteuid() != 0 {
		return nil
	}
	for i := range s.Volumes {
		v := &s.Volumes[i]
		if v.Claim == "" || v.ReadOnly || v.HostPath != nil && !v.Local {
			continue
		}
		dir := filepath.Join(string(kept), v.Claim)
		var err error
		if v.HostPath != nil {
			dir = v.HostPath.Path
		} else if !v.Made {
			err = kept.Make(v.Claim)
		}
		if err == nil {
			err = sharing{gid: uint32(*s.FSGroup), users: s.usersOf(v.Name)}.volume(ctx, dir, s.FSGroupOnRootMismatch)
		}
		if err != nil {
			return fmt.Errorf("give volume %s to group %d: %w", v.Name, *s.FSGroup, err)
		}
	}
	return nil
}

// usersOf lists the users of the containers that mount a volume; nil if one of them leaves that to its image.
func (s *Spec) usersOf(volume string) (users []uint32) {
	for i := range s.Containers {
		switch c := &s.Containers[i]; {
		case !slices.ContainsFunc(c.Mounts, func(m Mount) bool { return m.Volume == volume }):
		case c.Security.User == nil:
			return nil
		case *c.Security.User != 0:
			users = append(users, uint32(*c.Security.User))
		}
	}
	return users
}

// sharing is the change of one volume.
type sharing struct {
	gid   uint32
	users []uint32
}

// of is what a file is to become. Unlike kubelet, this does not open up what the pod's own user owns, or may own: that user
// needs no group to get at it, and PostgreSQL refuses a directory that its group can write.
func (s sharing) of(now Ownership, dir bool) Ownership {
	own := now.UID != 0 && (len(s.users) == 0 || slices.Contains(s.users, now.UID))
	switch {
	case own && dir:
		now.Mode |= unix.S_ISGID
	case dir:
		now.Mode |= sharedDir
	case !own:
		now.Mode |= sharedFile
	}
	now.GID = s.gid
	return now
}

func ownershipOf(info fs.FileInfo) (o Ownership) {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		o = Ownership{stat.Mode & 0o7777, stat.Uid, stat.Gid}
	}
	return o
}

func (s sharing) volume(ctx context.Context, dir string, onRootMismatch bool) error {
	root, err := os.OpenRoot(dir) // another pod may be making links in there
	if err != nil {
		return unlessBeyondUs(err) // a missing volume is reported when it is mounted
	}
	defer root.Close()
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	if now := ownershipOf(info); onRootMismatch && s.of(now, true) == now {
		return nil
	}
	return s.tree(ctx, root)
}

// tree changes a directory last, so that a walk that was broken off does not pass for a finished one.
func (s sharing) tree(ctx context.Context, root *os.Root) error {
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	for {
		entries, err := dir.ReadDir(shareBatch)
		if errors.Is(err, io.EOF) {
			return s.file(root, ".")
		} else if err != nil {
			return err
		}
		for _, e := range entries {
			if err := unlessBeyondUs(s.entry(ctx, root, e)); err != nil {
				return err
			}
		}
	}
}

func (s sharing) entry(ctx context.Context, root *os.Root, e fs.DirEntry) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !e.IsDir() {
		return s.file(root, e.Name())
	}
	inner, err := root.OpenRoot(e.Name())
	if err != nil {
		return err
	}
	defer inner.Close()
	return s.tree(ctx, inner)
}

func (s sharing) file(root *os.Root, name string) error {
	info, err := root.Lstat(name)
	if err != nil || info.Mode().Type() == fs.ModeSymlink {
		return err
	}
	now := ownershipOf(info)
	want := s.of(now, info.IsDir())
	if want == now {
		return nil
	}
	mode := info.Mode() | fs.FileMode(want.Mode).Perm() // a change of group clears the setuid bit, and this restores it
	if info.IsDir() {
		mode |= fs.ModeSetgid
	}
	if err := root.Lchown(name, -1, int(want.GID)); err != nil {
		return unlessBeyondUs(err)
	}
	return unlessBeyondUs(root.Chmod(name, mode))
}

// unlessBeyondUs drops the errors of files that have vanished or that nobody can change, as on NFS with root_squash.
func unlessBeyondUs(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS) {
		return nil
	}
	return err
}
