package host

import (
	"context"
	"slices"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

const usageProtocol = "/holon/usage/1"

// usageTimeout is how long the nodes may take to measure: a window, and two looks at a
// runtime that has much else to do.
const usageTimeout = 5 * time.Second

func (m *Meter) call() peers.Call[holonv1.UsageQuery, holonv1.NodeUsage] {
	return peers.Call[holonv1.UsageQuery, holonv1.NodeUsage]{Protocol: usageProtocol, Here: m.ownUsage}
}

// Usage measures this node and asks the others that a query is about.
func (m *Meter) Usage(ctx context.Context, q holonv1.UsageQuery) (usage []holonv1.NodeUsage, missing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	wanted := func(name string) bool { return q.Node == "" || q.Node == name }
	answers, missing := peers.Gather(m.cfg.Peers, func(other core.MemberView) ([]holonv1.NodeUsage, error) {
		if !wanted(other.Name) {
			return nil, nil
		}
		theirs, err := m.call().AskPeer(ctx, m.cfg.Peers, other.Peer, q)
		theirs.Node = other.Name
		return []holonv1.NodeUsage{theirs}, err
	})
	usage = slices.Concat(answers...)
	if wanted(m.cfg.Node) {
		own, err := m.ownUsage(ctx, q)
		if err != nil {
			m.cfg.Log.Warn("cannot measure the usage of this node", "error", err)
			missing = append(missing, m.cfg.Node)
		} else {
			usage = append(usage, own)
		}
	}
	return usage, missing, nil
}

// ownUsage measures this node. Its pods are not known while the runtime does not answer.
func (m *Meter) ownUsage(ctx context.Context, q holonv1.UsageQuery) (holonv1.NodeUsage, error) {
	w, err := m.measure(ctx)
	switch {
	case err != nil:
		return holonv1.NodeUsage{}, err
	case !q.Pods:
		w.Runs = nil
	case w.err != nil:
		return holonv1.NodeUsage{}, w.err
	}
	return w.NodeUsage, nil
}

// Survey tells the core what pods use, as far as the nodes answer.
func (m *Meter) Survey(ctx context.Context) {
	ev := core.Surveyed{Runs: map[runtime.RunID][]core.Used{}}
	usage, _, err := m.Usage(ctx, holonv1.UsageQuery{Pods: true})
	if err != nil {
		m.cfg.Log.Debug("pods cannot be measured", "error", err)
	}
	for _, of := range usage {
		for _, r := range of.Runs {
			for _, c := range r.Containers {
				id := runtime.RunID(r.Run)
				ev.Runs[id] = append(ev.Runs[id], core.Used{Container: c.Name, CPU: c.CPU, Memory: c.Memory})
			}
		}
	}
	m.cfg.Tell(ctx, ev)
}

// Measure measures what pods of this node use, as the core has asked. What the runtime does
// not tell in time is asked again with a later sample.
func (m *Meter) Measure(ctx context.Context, wanted core.Measure) {
	measure, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	ev := core.Measured{Dirs: map[runtime.RunID]map[string]int64{}}
	if wanted.Memory {
		var err error
		if ev.Pods, err = m.cfg.Runtime.Usage(measure); err != nil {
			m.cfg.Log.Warn("memory is low, and the usage of pods cannot be measured", "error", err)
		}
	}
	for _, of := range wanted.Dirs {
		sizes := map[string]int64{}
		for _, volume := range of.Volumes {
			if bytes, err := m.cfg.Runtime.DirSize(measure, of.Run, volume); err == nil {
				sizes[volume] = bytes
			} else {
				m.cfg.Log.Debug("cannot measure a volume", "error", err)
			}
		}
		ev.Dirs[of.Run] = sizes
	}
	m.cfg.Tell(ctx, ev)
}
