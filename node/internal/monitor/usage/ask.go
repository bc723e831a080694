package usage

import (
	"context"
	goruntime "runtime"
	"slices"
	"strings"
	"time"

	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/host"
	"holon/node/internal/shell/peers"
)

const historyProtocol = "/holon/usage-history/1"

const (
	askTimeout = 5 * time.Second
	// lag keeps the last point to a span that every node has a sample of. A sum would dip otherwise.
	lag = 2 * sampleFresh
)

// question asks one node for its share. Until sets the grid, in Unix time.
type question struct {
	view.UsageQuery
	Until int64 `json:"until"`
}

func (r *Recorder) call() peers.Call[question, view.Usage] {
	return peers.Call[question, view.Usage]{Protocol: historyProtocol, Here: r.own}
}

// Recorded adds up the answers of the nodes that a query is about.
func (r *Recorder) Recorded(ctx context.Context, query view.UsageQuery) view.Usage {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	now := r.time()
	q := question{query, now.Add(-lag).Unix()}
	wanted := func(name string) bool { return q.Node == "" || q.Node == name }
	var answers []view.Usage
	var failed []string
	if wanted(r.cfg.Node) {
		if own, err := r.own(ctx, q); err == nil {
			answers = append(answers, own)
		} else {
			failed = append(failed, r.cfg.Node)
		}
	}
	theirs, missing := peers.Gather(r.cfg.Peers, func(m core.MemberView) (view.Usage, error) {
		if !wanted(m.Name) {
			return view.Usage{}, nil
		}
		return r.call().AskPeer(ctx, r.cfg.Peers, m.Peer, q)
	})
	all := sum(append(answers, theirs...))
	all.Node, all.Time = r.cfg.Node, now.UTC().Truncate(time.Millisecond)
	all.Missing = slices.DeleteFunc(slices.Concat(all.Missing, failed, missing), func(name string) bool { return !wanted(name) })
	slices.Sort(all.Missing)
	return all
}

// own is this node's share. If only its pods are unknown, it names itself as missing.
func (r *Recorder) own(ctx context.Context, q question) (u view.Usage, err error) {
	if _, err = r.Sample(ctx, false); err != nil {
		return u, err
	}
	known := false
	answer := func() error {
		now := r.last.time.Unix()
		_, known = r.history.Node.find(floor(r.last.time.Add(-1).Unix(), fine))
		u = r.answer(q, now)
		return nil
	}
	if err = r.locked(ctx, answer); err != nil || known {
		return u, err
	}
	host.Sleep(ctx, sampleFresh) // that was the first sample, and a rate takes two
	if _, err = r.Sample(ctx, false); err == nil {
		err = r.locked(ctx, answer)
	}
	return u, err
}

func (r *Recorder) answer(q question, now int64) (u view.Usage) {
	h, s := &r.history, r.last
	if q.Workload == "" {
		node := view.NodeUsage{
			Name: r.cfg.Node, Used: view.Used{CPU: h.lately(h.Node, now), Memory: s.Memory, Disk: s.disk},
			CPUTotal: int64(goruntime.NumCPU()) * 1000, MemoryTotal: s.MemoryTotal, DiskTotal: s.diskTotal,
		}
		if q.Nodes {
			node.Points = h.points(h.Node, q.Until)
		}
		if u.Nodes = append(u.Nodes, node); q.Nodes {
			return u
		}
	}
	if s.PodsError != nil {
		u.Missing = []string{r.cfg.Node}
	}
	memory := map[string]int64{}
	for i := range s.Pods {
		if p := &s.Pods[i]; p.workload != "" && (q.Workload == "" || q.Workload == p.workload) {
			memory[p.workload] += p.Memory
		}
	}
	for key, bytes := range memory {
		u.Workloads = append(u.Workloads, view.WorkloadUsage{Key: key, Used: view.Used{CPU: h.lately(h.Workloads[key], now), Memory: bytes}})
	}
	if past := h.Workloads[q.Workload]; len(past) > 0 {
		u.Workloads = append(u.Workloads, view.WorkloadUsage{Key: q.Workload, Points: h.points(past, q.Until)})
	}
	return u
}

// sum lists the nodes of all answers, and adds up their shares of each workload.
func sum(answers []view.Usage) view.Usage {
	all := view.Usage{Nodes: []view.NodeUsage{}, Workloads: []view.WorkloadUsage{}}
	var shares []view.WorkloadUsage
	for _, a := range answers {
		all.Nodes, all.Missing, shares = append(all.Nodes, a.Nodes...), append(all.Missing, a.Missing...), append(shares, a.Workloads...)
	}
	slices.SortFunc(all.Nodes, func(a, b view.NodeUsage) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(shares, func(a, b view.WorkloadUsage) int { return strings.Compare(a.Key, b.Key) })
	for _, share := range shares {
		if n := len(all.Workloads); n == 0 || all.Workloads[n-1].Key != share.Key {
			all.Workloads = append(all.Workloads, view.WorkloadUsage{Key: share.Key})
		}
		w := &all.Workloads[len(all.Workloads)-1]
		add(&w.Used, share.Used)
		for _, p := range share.Points {
			at, found := slices.BinarySearchFunc(w.Points, p, func(a, b view.UsagePoint) int { return a.Time.Compare(b.Time) })
			if found {
				add(&w.Points[at].Used, p.Used)
			} else {
				w.Points = slices.Insert(w.Points, at, p)
			}
		}
	}
	return all
}

func add(to *view.Used, u view.Used) { to.CPU, to.Memory = rounded(to.CPU+u.CPU), to.Memory+u.Memory }
