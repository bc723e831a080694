package usage

import (
	"cmp"
	"slices"
	"time"

	"holon/node/api/view"
)

// The grid of the history, in seconds. It is the same on every node, so that their points can be added up.
const (
	fine, fineFor     = 10, 10 * 60
	minute, minuteFor = 60, 60 * 60
	coarse, coarseFor = 600, 24 * 60 * 60
	coarsenLate       = 60  // a node whose clock is a little behind still gets the finer cells that it expects
	cellsMax          = 400 // of one series; a day takes up to 280, the rest is for a clock that was set back
	workloadsMax      = 150 // more than a node has pods
)

// cell is what was used in one span of the grid. Its width follows from its age.
type cell struct {
	_       struct{} `cbor:",toarray"`
	Start   int64    // Unix time
	Seconds float32  // of the span, that samples cover
	CPU     float32  // seconds of a core
	Memory  int64    // the highest sample
	Disk    int64
}

func (c *cell) add(other cell) {
	c.Seconds, c.CPU = c.Seconds+other.Seconds, c.CPU+other.CPU
	c.Memory, c.Disk = max(c.Memory, other.Memory), max(c.Disk, other.Disk)
}

func floor(t, width int64) int64 { return t - (t%width+width)%width }

// widthAt is the width of the span that holds t, as seen from now.
func widthAt(t, now int64) int64 {
	switch {
	case t < floor(now-minuteFor, coarse):
		return coarse
	case t < floor(now-fineFor, minute):
		return minute
	}
	return fine
}

// series is the history of one node or workload, the oldest cell first.
type series []cell

func (s series) find(start int64) (int, bool) {
	return slices.BinarySearchFunc(s, start, func(c cell, start int64) int { return cmp.Compare(c.Start, start) })
}

// record spreads a sample over the time that it stands for.
func (s series) record(from, to time.Time, sample cell) series {
	for start := floor(from.Unix(), fine); time.Unix(start, 0).Before(to); start += fine {
		covered := min(to.Sub(time.Unix(start, 0)), fine*time.Second) - max(from.Sub(time.Unix(start, 0)), 0)
		if covered <= 0 {
			continue
		}
		at, found := s.find(start)
		if !found {
			s = slices.Insert(s, at, cell{Start: start})
		}
		part := sample
		part.Seconds, part.CPU = float32(covered.Seconds()), sample.CPU*float32(covered.Seconds()/to.Sub(from).Seconds())
		s[at].add(part)
	}
	return s
}

// coarsen merges the cells that have grown old and drops those of yesterday, in place. Cells from the future stay while
// there is room, because it may be the clock that is wrong now, as after a boot without a battery.
func (s series) coarsen(now int64) series {
	out := s[:0]
	for _, c := range s {
		if c.Start < floor(now-coarseFor, coarse) {
			continue
		}
		c.Start = floor(c.Start, widthAt(c.Start, now))
		if last := len(out) - 1; last >= 0 && out[last].Start == c.Start {
			out[last].add(c)
		} else {
			out = append(out, c)
		}
	}
	return out[:min(len(out), cellsMax)]
}

// until is a copy on the grid of now, without what comes later.
func (s series) until(now int64) series {
	end, _ := s.find(now + 1)
	return slices.Clone(s[:end]).coarsen(now)
}

// history is what one node remembers.
type history struct {
	Node      series            `cbor:"3,keyasint"`
	Workloads map[string]series `cbor:"4,keyasint"`
}

// tidy keeps the history within its bounds. The workloads that have not run for the longest time go first.
func (h *history) tidy(now int64) {
	h.Node = h.Node.coarsen(now - coarsenLate)
	var keys []string
	for key, s := range h.Workloads {
		if h.Workloads[key] = s.coarsen(now - coarsenLate); len(h.Workloads[key]) == 0 {
			delete(h.Workloads, key)
		} else {
			keys = append(keys, key)
		}
	}
	if len(keys) <= workloadsMax {
		return
	}
	idle := func(key string) int64 {
		s := h.Workloads[key]
		return max(now-s[len(s)-1].Start, s[len(s)-1].Start-now)
	}
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(idle(a), idle(b)), cmp.Compare(a, b)) })
	for _, key := range keys[workloadsMax:] {
		delete(h.Workloads, key)
	}
}

// points shows a series. CPU is the mean over the time in which the node took samples, whether or not the workload ran.
func (h *history) points(s series, now int64) (points []view.UsagePoint) {
	node := h.Node.until(now)
	for _, c := range s.until(now) {
		if at, found := node.find(c.Start); found {
			c.Seconds = node[at].Seconds
		}
		points = append(points, view.UsagePoint{
			Time: time.Unix(c.Start, 0).UTC(), Seconds: widthAt(c.Start, now), Used: view.Used{CPU: c.millicores(), Memory: c.Memory, Disk: c.Disk},
		})
	}
	return points
}

// lately is the mean CPU of a series in the last 10 to 20 seconds.
func (h *history) lately(s series, now int64) float64 {
	sum := func(s series) (all cell) {
		from, _ := s.find(floor(now, fine) - fine)
		to, _ := s.find(now + 1)
		for _, c := range s[from:to] {
			all.add(c)
		}
		return all
	}
	return cell{CPU: sum(s).CPU, Seconds: sum(h.Node).Seconds}.millicores()
}

func (c cell) millicores() float64 {
	if c.Seconds <= 0 {
		return 0
	}
	return rounded(float64(c.CPU) / float64(c.Seconds) * 1000)
}

func rounded(millicores float64) float64 { return float64(int64(millicores*100+0.5)) / 100 }
