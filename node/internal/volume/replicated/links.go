package replicated

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"holon/crdt/state"
	"holon/node/disk"
)

// link puts a symbolic link for each image where the runtime looks for volumes. It leads nowhere while the volume is not mounted,
// so no pod can start on an empty directory. With prune, the links of images that are gone are removed.
func (d *Disks) link(volumes []disk.State, prune bool) (err error) {
	kept := string(d.cfg.Engine.Kept)
	for _, s := range volumes {
		link, target := filepath.Join(kept, s.Volume), d.cfg.Engine.Dirs.Files(s.Volume)
		to, unread := os.Readlink(link)
		if s.ID == "" || to == target {
			continue
		}
		if unread == nil { // the data directory has moved
			os.Remove(link)
		}
		err = errors.Join(err, os.MkdirAll(filepath.Dir(kept), 0o711), os.MkdirAll(kept, 0o700), os.Symlink(target, link))
	}
	if !prune {
		return err
	}
	entries, _ := os.ReadDir(kept) // a link that stays does no harm
	for _, e := range entries {
		known := slices.ContainsFunc(volumes, func(s disk.State) bool { return s.Volume == e.Name() })
		if !known && e.Type() == os.ModeSymlink && state.Replicated(e.Name()) {
			os.Remove(filepath.Join(kept, e.Name()))
		}
	}
	return err
}
