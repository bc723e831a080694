package ingress

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"holon/node/network"
)

// limits bounds how often one client asks. For each it only knows until when its past requests count, which is
// enough: each moves that on by the time that one takes at the rate, and it may be a burst ahead.
type limits struct {
	mu    sync.Mutex
	until map[visitor][2]time.Time // for each of the two rates
}

// visitor is a client of one Ingress.
type visitor struct {
	namespace, name string
	from            netip.Prefix
}

// visitorsMax bounds how many are known.
const visitorsMax = 1 << 16

func (l *limits) admit(i *network.Ingress, from netip.Addr, now time.Time) bool {
	o := &i.Options
	if o.Rate == nil && o.MinuteRate == nil || holds(o.Unlimited, from) {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.until == nil {
		l.until = map[visitor][2]time.Time{}
	} else if len(l.until) >= visitorsMax {
		l.forgetHalf()
	}
	who := visitor{i.Namespace, i.Name, network64(from)}
	until := l.until[who]
	for n, rate := range [...]*network.Rate{o.Rate, o.MinuteRate} {
		if rate == nil {
			continue
		}
		each, ahead := time.Duration(float64(time.Second)/rate.PerSecond), max(0, until[n].Sub(now))
		if ahead > each*time.Duration(rate.Burst) {
			return false
		}
		until[n] = now.Add(ahead + each)
	}
	l.until[who] = until
	return true
}

// forgetHalf keeps those who are furthest ahead of their rates, so that a crowd of new visitors frees nobody of a limit.
func (l *limits) forgetHalf() {
	last := func(until [2]time.Time) time.Time { return slices.MaxFunc(until[:], time.Time.Compare) }
	ends := make([]time.Time, 0, len(l.until))
	for _, until := range l.until {
		ends = append(ends, last(until))
	}
	slices.SortFunc(ends, time.Time.Compare)
	maps.DeleteFunc(l.until, func(_ visitor, until [2]time.Time) bool { return !last(until).After(ends[len(ends)/2]) })
}

// network64 is what one client has: an address, or, of IPv6, the network in which it can take any.
func network64(a netip.Addr) netip.Prefix {
	p, _ := a.Prefix(min(a.BitLen(), 64))
	return p
}
