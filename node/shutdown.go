package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"holon/node/core"
	"holon/node/internal/pods"
	"holon/node/internal/shell/host"
)

const (
	// standInsNamed is how long the others get to hear that this node shuts down, to name stand-ins, and to say that they shut down too.
	standInsNamed = 2 * time.Second
	// handoverPatience is for this node's replicated volumes to be unmounted, synced and handed over.
	handoverPatience = 30 * time.Second
	// unpinPatience is for a primary that stays to let go of this node's copy. One of an earlier version never does.
	unpinPatience = 10 * time.Second
)

// ShutDown prepares this node for the shutdown of its machine. Its pods serve until their stand-ins on other nodes do,
// and then end with their hooks and grace periods. They stay this node's, and start again with the next daemon, unless
// their replicated volumes could be handed over.
func (n *Node) ShutDown(ctx context.Context, progress func(string)) error {
	ack, err := n.ask(ctx, core.ShutDown{})
	if err != nil {
		return err
	}
	if (ack.Remaining.Running > 0 || len(n.view.Load().Replicated) > 0) && n.hasCompany() {
		host.Sleep(ctx, standInsNamed)
		// What is not taken over in time is stopped anyway.
		_ = n.await(ctx, drainPatience, "waiting for stand-ins on other nodes", progress, func() (int, bool, error) {
			ack, err := n.ask(ctx, core.ShutDown{})
			return ack.Remaining.Awaited, false, err
		})
	}
	if _, err := n.ask(ctx, core.StepDown{}); err != nil {
		return err
	}
	err = n.await(ctx, stopTime(ack.Remaining.Running, ack.Remaining.Grace), "stopping pods", progress, func() (int, bool, error) {
		ack, err := n.ask(ctx, core.ShutDown{Halt: true})
		return ack.Remaining.Running, ack.Remaining.Blind, err
	})
	n.awaitDuties(ctx, progress)
	if n.lengthen(ctx, false); err != nil {
		return fmt.Errorf("shut down: %w", err)
	}
	host.Sleep(ctx, goodbye)
	return nil
}

// awaitDuties returns when this node, whose pods have ended, is needed for no replicated volume, or each wait has had its time.
// Another node that goes down gets as long as it allows itself.
func (n *Node) awaitDuties(ctx context.Context, progress func(string)) {
	n.volume.Disks.AwaitUnmounted(ctx)
	for began, said := n.now(), ""; ctx.Err() == nil; host.Sleep(ctx, pollEvery) {
		ack, err := n.ask(ctx, core.StepDown{})
		d, waited, state := ack.Duties, n.now()-began, ""
		switch {
		case err != nil:
			return
		case d.Own > 0 && waited < handoverPatience:
			state = "handing over replicated volumes"
		case len(d.Ending) > 0 && waited < drainPatience+stopTime(d.Runs, d.Grace)+handoverPatience:
			state = "staying as a copy or voter until the pods on " + strings.Join(d.Ending, ", ") + " have ended"
		case len(d.Pinning) > 0 && waited < unpinPatience:
			state = "waiting for " + strings.Join(d.Pinning, ", ") + " to go on without the copies here"
		default:
			return
		}
		if state != said {
			said = state
			progress(state)
		}
	}
}

// stopTime is how long so many pods may take to end. Only pods.OrdersMax of them are stopped at once.
func stopTime(running int, grace time.Duration) time.Duration {
	return stopPatience + time.Duration((running+pods.OrdersMax-1)/pods.OrdersMax)*grace
}
