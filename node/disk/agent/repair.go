package agent

import (
	"context"
	"errors"
	"fmt"
	"os"

	"holon/node/disk/agent/internal/ext4"
)

// Repair is the outcome of DraftRepaired.
type Repair struct {
	// Draft is empty if nothing was wrong. Otherwise Discard has to follow, as for any draft.
	Draft string
	Log   string // the beginning of what e2fsck has printed
	// Orphans is the directory of the volume that has the files whose names were lost; empty if there are none.
	Orphans string
	Lost    int64 // bytes of the image that could not be read, and are zeros now
}

// DraftRepaired copies the image of a volume that is not mounted, and repairs the file system in the copy. The image stays as it is.
func (d Dirs) DraftRepaired(ctx context.Context, volume string, progress func(done int64)) (r Repair, err error) {
	before, err := d.Label(volume)
	if err != nil {
		return r, err
	}
	var found ext4.Findings
	r.Draft, err = d.images().Draft(draftPrefix, volume, before.Size, func(f *os.File) (err error) {
		if r.Lost, err = d.images().Salvage(ctx, volume, f, before.Size, progress); err != nil {
			return err
		}
		if after, err := d.Label(volume); err != nil || before.Inconsistent || after.Inconsistent || after.ID != before.ID {
			return errors.Join(errors.New("its image is catching up with another node, or has been replaced"), err)
		}
		progress(before.Size)
		found, err = ext4.Repair(ctx, f)
		return err
	})
	if err != nil {
		return r, fmt.Errorf("repair a copy of its image: %w", err)
	}
	if r.Log, r.Orphans = found.Log, found.Orphans; !found.Changed && r.Lost == 0 && before.Failed == "" {
		return Repair{Log: r.Log}, d.Discard(r.Draft)
	}
	return r, nil
}

// Dedicate makes the draft of a volume's repair that of the volume which is to replace it.
func (d Dirs) Dedicate(draft, repaired, volume string) error {
	return d.images().Dedicate(draft, repaired, volume)
}
