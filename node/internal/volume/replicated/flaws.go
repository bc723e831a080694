package replicated

import (
	"path/filepath"
	"slices"

	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/node/internal/volume/gauge"
)

// withFlaws adds what the disk process cannot find out, since it never touches a mounted file system.
func (d *Disks) withFlaws(volumes []disk.State, before *disk.Report) []disk.State {
	volumes = slices.Clone(volumes)
	for i := range volumes {
		if s := &volumes[i]; s.Mount == disk.Mounted {
			// The root is always in memory, so this does not wait for a process that hangs.
			if r, err := gauge.Read(filepath.Dir(d.cfg.Engine.Dirs.Files(s.Volume))); err == nil {
				s.Flaw = r.Flaw(true, stateOf(before, s.Volume).Flaw)
			}
		}
	}
	return volumes
}

// Exposure says how far the images of this node depend on free space. It may take seconds.
func (d *Disks) Exposure() agent.Exposure {
	if d.cfg.Engine == nil {
		return agent.Exposure{}
	}
	return d.cfg.Engine.Dirs.Exposure()
}
