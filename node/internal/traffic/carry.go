package traffic

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holon/node/core"
	"holon/node/network"
)

// carryEvery is how often the data path is told what it could not do, or asked whether it is still there.
const carryEvery = 5 * time.Second

// Merge puts two updates together, either of which may be nil.
func Merge(first, second *network.Update) *network.Update {
	switch {
	case second == nil:
		return first
	case first == nil:
		return second
	}
	both := *second
	both.HTTP, both.Overlay = cmp.Or(second.HTTP, first.HTTP), cmp.Or(second.Overlay, first.Overlay)
	both.Floats = cmp.Or(second.Floats, first.Floats)
	if second.Whole {
		return &both
	}
	all := slices.DeleteFunc(slices.Clone(first.Services), func(s network.Service) bool {
		return slices.ContainsFunc(second.Services, func(o network.Service) bool { return s.Namespace == o.Namespace && s.Name == o.Name })
	})
	both.Whole, both.Services = first.Whole, append(all, second.Services...)
	return &both
}

// Tell queues an update, which may be nil. It never waits for the data path.
func (c *Carrier) Tell(u *network.Update) {
	if u == nil {
		return
	}
	c.mu.Lock()
	c.next = Merge(c.next, u)
	c.known.Learn(u)
	if u.Whole {
		c.start.Do(func() { close(c.begun) })
	}
	c.mu.Unlock()
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// AwaitServices waits for the first Services; false: this node carries nothing, or is ending.
func (c *Carrier) AwaitServices(ctx context.Context) bool {
	if c.cfg.Network == nil {
		return false
	}
	select {
	case <-ctx.Done():
		return false
	case <-c.begun:
		return true
	}
}

func (c *Carrier) take() network.Update {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.next
	c.next = nil
	if u == nil {
		return network.Update{}
	}
	return *u
}

// carryServices hands on what the core says of Services. What cannot be done is said once, and tried again.
func (c *Carrier) carryServices(ctx context.Context) {
	said := map[network.Problem]bool{}
	far := locator{secret: c.cfg.Secret, meets: c.cfg.Peers.RemoteAddr, exposed: c.exposed}
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.news:
		case <-time.After(carryEvery):
		}
		u := c.take()
		u.Overlay = far.locate(u.Overlay)
		u.Place = c.cfg.Host.Current().Network
		u.Place.PodSources = c.KeepsPodSources()
		problems, err := c.applyWithPolicy(ctx, u)
		c.noteSources(u.Place, problems, err)
		if err != nil {
			problems = []network.Problem{{Text: err.Error()}}
		}
		if ctx.Err() == nil {
			c.report(problems, err)
		}
		problems = append(problems, c.cfg.Problems...)
		c.mu.Lock()
		c.problems = problems
		if chooser, ok := c.cfg.Network.(interface{ Path() string }); ok {
			c.path = chooser.Path()
		}
		c.mu.Unlock()
		if ctx.Err() == nil {
			c.cfg.Host.SetTroubles("traffic", c.ForStatus())
		}
		now := map[network.Problem]bool{}
		for _, p := range problems {
			if now[p] = true; !said[p] && ctx.Err() == nil {
				c.cfg.Record(problemFact(c.cfg.Node, p))
			}
		}
		said = now
	}
}

// report has the core tell other nodes whether the data path took its last update, which Services it has refused a port,
// and to which nodes it has no tunnel, so that both ends can find a relay.
func (c *Carrier) report(problems []network.Problem, err error) {
	var why string
	var unheard, withheld []string
	if err != nil {
		why = err.Error()
	}
	for _, p := range problems {
		if p.Unheard != "" {
			unheard = append(unheard, p.Unheard)
		}
		if p.Withheld {
			withheld = append(withheld, p.Namespace+"/"+p.Name)
		}
	}
	slices.Sort(withheld)
	withheld = slices.Compact(withheld)
	before := c.cfg.Host.Current()
	if why != before.NetworkError || !slices.Equal(unheard, before.Unheard) || !slices.Equal(withheld, before.Withheld) {
		c.cfg.Host.Update(func(h *core.Host) { h.NetworkError, h.Unheard, h.Withheld = why, unheard, withheld })
	}
}
