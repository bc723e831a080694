package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/disk/agent"
	"holon/node/internal/kube/route"
	"holon/node/internal/volume/rebind"
)

// A repair is a conversion from one replicated volume to another, whose image is a copy that e2fsck has mended. So the old images stay
// as they were on all nodes, a failure at any point changes nothing, and the copies of the new volume are built from its primary.

// Images is what a repair needs of the node's replicated volumes.
type Images interface {
	RoomToRepair(volume string) (size int64, err error)
	Repair(ctx context.Context, volume string, progress func(int64), bind func(adopt func(context.Context, string) error) error) (agent.Repair, error)
}

// RepairRoutes serves `holon volume repair`. The routes of conversions follow and cancel it.
func (c *Converter) RepairRoutes() []route.Row {
	begin := route.JSON(func(call *route.Call, r holonv1.VolumeRepairRequest) (holonv1.VolumeConversion, error) {
		status, err := c.askFor(call.Context(), call.Namespace(), call.Name(), question{Class: valid.ReplicatedClass, Repair: true, DryRun: r.DryRun})
		if err != nil && strings.HasSuffix(err.Error(), "is replicated already") || err == nil && status.Repair == nil { // it has taken this for a conversion
			return status, fmt.Errorf("%w: the version of holon on the volume's node cannot repair volumes; update it there first", holonv1.ErrStays)
		}
		return status, err
	})
	return []route.Row{{Method: "POST", Path: holonv1.RepairsPath + "/{namespace}/{name}", Serve: begin, Errors: route.OfClaim, MayBeEmpty: true}}
}

// repair returns no volume if nothing was wrong.
func (c *Converter) repair(ctx context.Context, j *job) (volume string, err error) {
	working, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(j.cancelled, func() { cancel(errCancelled) })()
	if err := c.stopPods(working, j.op); err != nil {
		return "", cmp.Or(context.Cause(working), err)
	}
	c.enter(j, holonv1.ConversionFinishing)
	progress := func(done int64) { c.update(j, func(s *holonv1.VolumeConversion) { s.DoneBytes = done }) }
	found, err := c.cfg.Images.Repair(working, j.op.Converts.Volume, progress, func(adopt func(context.Context, string) error) error {
		if ack, err := c.cfg.Ask(working, j.op); err != nil || !ack.Converting.Stopped {
			return errors.Join(errors.New("the volume has been in use meanwhile"), err)
		}
		c.enter(j, holonv1.ConversionBinding)
		r := rebind.Request{Claim: j.op.Claim, UID: j.op.UID, Converts: j.op.Converts, Repairs: true, Reason: "VolumeRepaired", Why: "repaired"}
		bound, err := c.cfg.Binder.Bind(ctx, r, func(name string) error { return adopt(ctx, name) })
		volume = bound.Volume
		return err
	})
	c.update(j, func(s *holonv1.VolumeConversion) {
		s.Repair = &holonv1.VolumeRepair{Log: found.Log, Orphans: found.Orphans, LostBytes: found.Lost}
	})
	if err != nil {
		return "", cmp.Or(context.Cause(working), err)
	}
	return volume, nil
}
