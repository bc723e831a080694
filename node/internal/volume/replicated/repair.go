package replicated

import (
	"context"
	"errors"
	"fmt"

	"holon/node/disk"
	"holon/node/disk/agent"
)

// RoomToRepair returns the size of a volume's image, and fails if this node cannot have a second one.
func (d *Disks) RoomToRepair(volume string) (int64, error) {
	if d.cfg.Engine == nil {
		return 0, errors.New("this node was started without the engine for replicated volumes")
	}
	last := d.last.Load()
	switch size, free := stateOf(last, volume).Size, d.cfg.Engine.Dirs.Free(); {
	case len(last.Volumes) >= disk.VolumesMax:
		return 0, fmt.Errorf("a repair makes a second image, and its node has %d, which is the limit", disk.VolumesMax)
	case free < size:
		return 0, fmt.Errorf("a repair keeps the old image and makes a second one of %dMi, and the disk of its node can spare %dMi; "+
			"free some room there, or take the volume to another node with 'holon volume move'", size>>20, free>>20)
	default:
		return size, nil
	}
}

// Repair repairs a copy of a volume that is not mounted. Unless nothing was wrong, it calls bind, which is to call adopt with the name of
// the new volume.
func (d *Disks) Repair(ctx context.Context, volume string, progress func(int64), bind func(adopt func(context.Context, string) error) error) (agent.Repair, error) {
	dirs := d.cfg.Engine.Dirs
	r, err := dirs.DraftRepaired(ctx, volume, progress)
	if err != nil || r.Draft == "" {
		return r, err
	}
	defer func() { _ = dirs.Discard(r.Draft) }() // or at the next start
	return r, bind(func(ctx context.Context, name string) error {
		if err := dirs.Dedicate(r.Draft, volume, name); err != nil {
			return err
		}
		return d.carryOut(ctx, agent.Change{Draft: r.Draft, To: name})
	})
}
