package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/object"
	"holon/p2p"
)

// Pace of leaving.
const (
	restartHold   = 30 * time.Second // how long others hold stand-ins back for us
	drainPatience = 30 * time.Second // for slots to move before their pods stop anyway
	stopPatience  = 45 * time.Second // for pods to stop, beyond their grace periods
	pollEvery     = 200 * time.Millisecond
	goodbye       = 300 * time.Millisecond // for the last frames to leave
)

// Introduce makes the first member of a new cluster and what every cluster has.
// On a node that is a member already it only makes sure of its Node object. See relabel for the labels.
func (n *Node) Introduce(ctx context.Context, founder bool, labels map[string]string) error {
	if founder {
		first := core.FirstMember{
			Admit:   core.Admit{Peer: n.cfg.Identity.Peer(), Name: n.cfg.Identity.Name, Chain: n.cfg.Identity.Chain},
			Objects: object.Foundation(n.cfg.Identity.Cluster),
		}
		if _, err := n.ask(ctx, first); err != nil {
			return fmt.Errorf("create the cluster: %w", err)
		}
	}
	// A node that is new here, or lost its database, first hears what the cluster
	// knows of it: a Node object made too early would undo labels and taints.
	for !n.admitted() {
		if host.Sleep(ctx, pollEvery/4); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	uid, err := object.NewUID()
	if err != nil {
		return err
	}
	registers, err := labelRegisters(labels, labels)
	if err != nil {
		return err
	}
	maps.Copy(registers, object.Created())
	_, err = n.ask(ctx, core.Mutate{Key: state.MakeKey(state.Nodes, "", n.cfg.Identity.Name), Create: true, NewUID: uid, New: registers})
	if errors.Is(err, core.ErrExists) {
		return n.relabel(ctx, labels)
	}
	return err
}

// admitted reports whether this node's own member record is here.
func (n *Node) admitted() bool {
	return slices.ContainsFunc(n.view.Load().Members, func(m core.MemberView) bool { return m.Peer == n.cfg.Identity.Peer() })
}

// SayRestarting tells the others that this node will be back soon, unless it was
// emptied before: then nothing waits for it.
func (n *Node) SayRestarting(ctx context.Context) {
	if n.lengthen(ctx, true); n.view.Load().Draining {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if _, err := n.ask(ctx, core.Restarting{For: restartHold}); err == nil {
		host.Sleep(ctx, goodbye)
	}
}

// ConfirmSync agrees that the next sync drops what peers have deleted.
func (n *Node) ConfirmSync(ctx context.Context, progress func(string)) error {
	if _, err := n.ask(ctx, core.ConfirmSync{}); err != nil {
		return err
	}
	progress("the next sync will drop the objects that other nodes have deleted")
	return nil
}

// Drain moves the slots of this node away and then stops every pod here. Its replicated volumes go to copies that are in step.
func (n *Node) Drain(ctx context.Context, progress func(string)) error {
	if _, err := n.ask(ctx, core.Drain{On: true}); err != nil {
		return err
	}
	if n.hasCompany() {
		// What does not move in time is stopped.
		_ = n.waitForRuns(ctx, drainPatience, "moving pods to other nodes", movableRuns, progress)
	}
	if _, err := n.ask(ctx, core.StopAll{}); err != nil {
		return err
	}
	if _, err := n.ask(ctx, core.StepDown{}); err != nil {
		return err
	}
	v := n.view.Load()
	if err := n.waitForRuns(ctx, stopTime(v.Runs, v.Grace), "stopping pods", allRuns, progress); err != nil {
		return err
	}
	n.awaitDuties(ctx, progress)
	progress("no pods are left on " + n.cfg.Identity.Name)
	return nil
}

// hasCompany reports whether another node is in reach.
func (n *Node) hasCompany() bool {
	return slices.ContainsFunc(n.view.Load().Members, func(m core.MemberView) bool { return m.State == "alive" && m.Name != n.cfg.Identity.Name })
}

func allRuns(v *core.View) int     { return v.Runs }
func movableRuns(v *core.View) int { return v.Runs - v.Staying }

// waitForRuns waits until none of the runs that left counts is on this node. A runtime
// that has not answered since the daemon began may have anything.
func (n *Node) waitForRuns(ctx context.Context, patience time.Duration, what string, left func(*core.View) int, progress func(string)) error {
	return n.await(ctx, patience, what, progress, func() (int, bool, error) {
		v := n.view.Load()
		return left(v), v.Blind, nil
	})
}

// await waits until count finds no pods, and can be believed.
func (n *Node) await(ctx context.Context, patience time.Duration, what string, progress func(string), count func() (pods int, blind bool, err error)) error {
	deadline := n.now() + patience
	said := ""
	for {
		left, blind, err := count()
		state := fmt.Sprintf("%s: %d left", what, left)
		if blind {
			state = what + ": waiting for the container runtime to answer"
		}
		switch {
		case err != nil:
			return err
		case left == 0 && !blind:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case n.now() < deadline:
		case blind:
			return fmt.Errorf("the container runtime has not responded for %s, so its pods may still be running", patience)
		default:
			return fmt.Errorf("%d pods did not stop within %s; see `holon get pods -A -o wide`", left, patience)
		}
		if state != said {
			said = state
			progress(state)
		}
		host.Sleep(ctx, pollEvery)
	}
}

// Emptied reports whether this node was emptied: nothing runs here, and nothing is to.
func (n *Node) Emptied() bool {
	v := n.view.Load()
	return v.Draining && v.Runs == 0 && !v.Blind
}

// Pods is how many pods this node has.
func (n *Node) Pods() int { return n.view.Load().Runs }

// Leave drains this node and ends its membership for good.
func (n *Node) Leave(ctx context.Context, progress func(string)) error {
	if err := n.Drain(ctx, progress); err != nil {
		return err
	}
	n.resign(ctx, progress)
	if _, err := n.ask(ctx, core.Leave{}); err != nil {
		return err
	}
	progress(n.cfg.Identity.Name + " has left the cluster")
	host.Sleep(ctx, goodbye)
	if n.cfg.Left != nil {
		n.cfg.Left()
	}
	return nil
}

// Block cuts this node off from the named nodes, in a test network; an empty
// list heals.
func (n *Node) Block(ctx context.Context, names []string) error {
	mesh, err := n.Mesh(ctx)
	if err != nil {
		return err
	}
	mesh.SetBlocked(n.hides(names))
	n.volume.Disks.Block(names)
	return nil
}

// hides says of a peer whether it bears one of the names, also one that it is
// given later; nil: of none.
func (n *Node) hides(names []string) func(p2p.PeerID) bool {
	if len(names) == 0 {
		return nil
	}
	names = slices.Clone(names)
	return func(peer p2p.PeerID) bool { return slices.Contains(names, n.peers.NameOf(peer)) }
}
