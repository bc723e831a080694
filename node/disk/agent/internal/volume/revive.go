package volume

import (
	"time"

	"holon/node/disk"
	"holon/node/disk/agent/internal/image"
	"holon/node/disk/agent/internal/stream"
	"holon/node/disk/mirror"
)

// An image rests before it is revived. If it fails again within relapseWithin, it rests twice as long, since each failure of a
// primary restarts its pods, and each of a copy has it compared.
const (
	restFirst     = 3 * time.Second
	restMax       = 5 * time.Minute
	relapseWithin = 15 * time.Minute
)

// failure is what is known of an image that has failed, and is closed so that its disk can be unmounted.
type failure struct {
	label   disk.Label
	written time.Time
	probed  int64 // so much of it could be read
	tries   attempts
}

// relapses outlasts a failure.
type relapses struct {
	rest    time.Duration
	revived mirror.Instant
}

// putAway closes a failed image. As after a power cut, it has no place in any stream afterwards.
func (v *Volume) putAway() {
	v.receiver.Swap(nil).Obey("", nil)
	v.cells.Cell(termCell).Store(0)
	now, r := stream.Now(), &v.relapses
	if now > r.revived+relapseWithin {
		r.rest = 0
	}
	r.rest = min(max(2*r.rest, restFirst), restMax)
	v.failed = &failure{label: v.image.Label(), written: v.image.Written(), tries: attempts{next: now + r.rest}}
	v.image.Close()
	v.image, v.obeyed = nil, nil
}

// revive takes the next step towards using a failed image again. Each is short, so that the image can be removed meanwhile.
func (v *Volume) revive(how *disk.Revival) {
	f, store := v.failed, v.cfg.Images
	f.tries.try(func() (err error) {
		if !how.Last && !image.LackedRoom(f.label) && f.probed < f.label.Size {
			end, err := store.Probe(v.cfg.Name, f.probed)
			if err == nil {
				f.probed = end
				poke(v.changed)
			}
			return err
		}
		if err = store.Revive(v.cfg.Name, v.cfg.path(failedName), f.label, how.Anew); err == nil {
			v.failed, v.relapses.revived = nil, stream.Now()
		}
		return err
	})
}
