package volume

import (
	"context"
	"fmt"
	"slices"
	"time"

	"holon/node/core"
	"holon/runtime"
)

// roomEvery is the least time between two removals, since a file system may be slow to count blocks as free.
const roomEvery = 3 * time.Second

// Reserve frees space when the disk has filled up faster than the core could react. Its orders then wait for a
// write that cannot succeed, so the committer calls on this. Only the committer uses it.
type Reserve struct {
	Node   string
	Store  runtime.VolumeStore
	Record func(core.Fact)

	durable []core.KeptVolume // what the latest durable batch has called expendable
	nextAt  time.Time
}

// Stored takes the Ready.Expendable of a batch that is durable.
func (r *Reserve) Stored(expendable []core.KeptVolume) {
	if expendable != nil {
		r.durable = slices.Clone(expendable)
	}
}

// MakeRoom removes one volume if its disk is almost full. stuck is the Ready.Expendable of the batch that cannot be
// written: a volume must be in both lists, since that batch may delete its claim or undelete it.
func (r *Reserve) MakeRoom(ctx context.Context, stuck []core.KeptVolume) {
	i := slices.IndexFunc(r.durable, func(v core.KeptVolume) bool { return stuck == nil || slices.Contains(stuck, v) })
	if i < 0 || time.Now().Before(r.nextAt) {
		return
	}
	if space, err := r.Store.Space(ctx); err != nil || !core.Gauge(space).Tight() {
		return
	}
	v := r.durable[i]
	r.durable = slices.Delete(r.durable, i, i+1)
	fact := core.Fact{Warning: true, About: v.Claim, Reason: "VolumeRemovedEarly"}
	fact.Message = fmt.Sprintf("volume %s was removed from %s before its time, because the disk is full", v.Name, r.Node)
	if err := r.Store.Remove(ctx, v.Name); err != nil {
		fact.Reason, fact.Message = "VolumeFailedDelete", err.Error()
	}
	r.nextAt = time.Now().Add(roomEvery)
	r.Record(fact)
}
