package hostdata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/host"
)

const showEvery = 2 * time.Second

// NotShown is the reason of the trouble about a volume that cannot be shown at its path.
const NotShown = "PathNotShown"

// shows are the paths at which this node has mounted volumes.
type shows struct {
	mu        sync.Mutex
	mounted   map[string]string // where what was at each has gone; empty: nothing was, or an earlier daemon knows
	cleared   map[string]bool   // no earlier daemon has left a mount there
	suspended map[string]bool   // a transfer is writing there
}

// A wish is a path that a project asks for.
type wish struct {
	state.ShownPath
	namespace string
	volume    string // the directory of the claim's volume; empty: that is not on this node
}

// Show keeps the volumes of this node mounted at their paths. The mounts outlive the daemon, as the pods do.
func (k *Keeper) Show(ctx context.Context) {
	for had := false; host.Sleep(ctx, showEvery); {
		troubles := k.shows.follow(k.cfg.Node, k.wishes(ctx))
		if had || len(troubles) > 0 {
			k.cfg.Troubles(troubles)
		}
		had = len(troubles) > 0
	}
}

func (k *Keeper) wishes(ctx context.Context) (all []wish) {
	for _, o := range k.cfg.Cache.Now().List(state.Namespaces, "") {
		for _, shown := range state.ShownPaths(cache.Annotations(o.Value())) {
			volume, _ := k.locate(ctx, o.Name, shown.Claim)
			all = append(all, wish{shown, o.Name, volume})
		}
	}
	return all
}

// follow mounts what is wished for and here, and unmounts the rest. It returns what could not be done.
func (s *shows) follow(node string, wishes []wish) (troubles []state.Trouble) {
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted := map[string]bool{}
	for _, w := range wishes {
		var err error
		switch {
		case s.suspended[w.Path] || w.volume == "":
			continue
		case wanted[w.Path]:
			err = errors.New("another claim is shown there")
		default:
			err = s.show(&w, w.Node == node)
		}
		if wanted[w.Path] = true; err != nil && len(troubles) == 0 { // a node's status has room for few
			text := fmt.Sprintf("Its data is not shown at %s: %v.", w.Path, err)
			troubles = append(troubles, state.Trouble{Reason: NotShown, About: state.MakeKey(state.Claims, w.namespace, w.Claim), Text: text})
		}
	}
	for _, w := range wishes { // an earlier daemon may have mounted it
		if _, seen := s.mounted[w.Path]; !wanted[w.Path] && !seen && !s.cleared[w.Path] && s.hide(w.Path) == nil {
			s.cleared = set(s.cleared, w.Path, true)
		}
	}
	for name := range s.mounted {
		if !wanted[name] {
			_ = s.hide(name) // it stays in the list then, and is tried again
		}
	}
	return troubles
}

func set[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}

func (s *shows) show(w *wish, origin bool) error {
	volume, err := os.OpenRoot(w.volume)
	if err != nil {
		return err
	}
	defer volume.Close()
	source, err := volume.OpenFile(cmp.Or(w.SubPath, "."), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) { // its first pod makes it
		return nil
	} else if err != nil {
		return err
	}
	defer source.Close()
	data, err := source.Stat()
	if err != nil {
		return err
	}
	if there, err := os.Lstat(w.Path); err == nil && os.SameFile(there, data) {
		s.mounted = set(s.mounted, w.Path, s.mounted[w.Path])
		return nil
	}
	if os.Geteuid() != 0 {
		return errors.New("that needs a node that runs as root; what is there now is not the project's data")
	}
	if err := cmp.Or(s.hide(w.Path), plain(w.Path)); err != nil {
		return err
	}
	aside, err := clearFor(w, origin, data.IsDir())
	if err != nil {
		return err
	}
	if err := unix.Mount("/proc/self/fd/"+strconv.Itoa(int(source.Fd())), w.Path, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	s.mounted = set(s.mounted, w.Path, aside)
	return nil
}

// clearFor leaves a placeholder at a path, and returns where the files have gone that were there.
func clearFor(w *wish, origin, isDir bool) (aside string, err error) {
	_, missing := os.Lstat(w.Path)
	switch {
	case errors.Is(missing, fs.ErrNotExist), isPlaceholder(w.Path), isDir && isEmpty(w.Path):
	case !origin:
		return "", errors.New("this machine has other files there; move them away")
	default:
		if aside, err = setAside(w.Path); err != nil {
			return "", err
		}
	}
	return aside, makePlaceholder(w.Path, w.namespace+"/"+w.Claim, isDir)
}

// hide unmounts a volume from a path, and leaves any other mount there alone.
func (s *shows) hide(name string) error {
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return err
	}
	for _, m := range slices.Backward(mounts) {
		if m.Mountpoint != name {
			continue
		}
		if !ofVolume(m, mounts) {
			break
		}
		if err := unix.Unmount(name, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW); err != nil {
			return fmt.Errorf("unmount: %w", err)
		}
	}
	delete(s.mounted, name)
	return nil
}

// ofVolume reports whether a mount shows a part of one of holon's volumes: a directory, or an image, with the name of one.
func ofVolume(m *mountinfo.Info, all []*mountinfo.Info) bool {
	isVolume := func(name string) bool {
		_, ok := state.ClaimOfVolume(name)
		return ok
	}
	return slices.ContainsFunc(strings.Split(m.Root, "/"), isVolume) || slices.ContainsFunc(all, func(image *mountinfo.Info) bool {
		return image.Major == m.Major && image.Minor == m.Minor && image.Root == "/" && isVolume(filepath.Base(image.Mountpoint))
	})
}

// at reports whether a volume is shown at a path, and where the files went that were there.
func (s *shows) at(name string) (shown bool, aside string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	aside, shown = s.mounted[name]
	return shown, aside
}

// suspend frees a path for a transfer, until resume is called.
func (s *shows) suspend(name string) (resume func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.hide(name); err != nil {
		return nil, err
	}
	s.suspended = set(s.suspended, name, true)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.suspended, name)
	}, nil
}
