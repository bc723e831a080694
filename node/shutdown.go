package node

import (
	"context"
	"fmt"
	"time"

	"holon/node/core"
	"holon/node/internal/pods"
	"holon/node/internal/shell/host"
)

// standInsNamed is how long the others get to hear that this node shuts down, and to name stand-ins.
const standInsNamed = 2 * time.Second

// ShutDown prepares this node for the shutdown of its machine. Its pods serve until their stand-ins on other nodes do,
// and then end with their hooks and grace periods. They stay this node's, and start again with the next daemon.
func (n *Node) ShutDown(ctx context.Context, progress func(string)) error {
	ack, err := n.ask(ctx, core.ShutDown{})
	if err != nil {
		return err
	}
	if ack.Remaining.Running > 0 && n.hasCompany() {
		host.Sleep(ctx, standInsNamed)
		// What is not taken over in time is stopped anyway.
		_ = n.await(ctx, drainPatience, "waiting for stand-ins on other nodes", progress, func() (int, bool, error) {
			ack, err := n.ask(ctx, core.ShutDown{})
			return ack.Remaining.Awaited, false, err
		})
	}
	err = n.await(ctx, stopTime(ack.Remaining.Running, ack.Remaining.Grace), "stopping pods", progress, func() (int, bool, error) {
		ack, err := n.ask(ctx, core.ShutDown{Halt: true})
		return ack.Remaining.Running, ack.Remaining.Blind, err
	})
	n.volume.Disks.AwaitUnmounted(ctx)
	if n.lengthen(ctx, false); err != nil {
		return fmt.Errorf("shut down: %w", err)
	}
	host.Sleep(ctx, goodbye)
	return nil
}

// stopTime is how long so many pods may take to end. Only pods.OrdersMax of them are stopped at once.
func stopTime(running int, grace time.Duration) time.Duration {
	return stopPatience + time.Duration((running+pods.OrdersMax-1)/pods.OrdersMax)*grace
}
