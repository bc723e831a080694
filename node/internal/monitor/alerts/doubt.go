package alerts

import (
	"maps"
	"slices"
	"time"

	"holon/crdt/state"
)

// A problem also leaves the list when the node that knew of it dies, shuts down or restarts. The list does not say who knew, so
// any member that went at about that time is suspected, and the problem stays open until it has been back for a while.
const (
	// together is how far apart the loss of a member and that of a problem may be seen, since the list lags behind the members.
	together = 30 * time.Second
	// relearn is how long a daemon may need to find its problems again. The longest that they wait is five minutes.
	relearn = 6 * time.Minute
	// recheck is how often an end is looked for that comes without any change, such as that of a pod's time of grace.
	recheck = 10 * time.Second
)

// A life is what this node has seen of a member.
type life struct {
	epoch   uint64
	away    bool
	lostAt  time.Duration // when it last went away or restarted
	trustAt time.Duration // when it will know again what it knew before it restarted
}

type lives map[string]*life

// follow takes the members of a moment. One that is new to this node may have restarted just now, as this one may have.
func (all lives) follow(m *Moment) {
	maps.DeleteFunc(all, func(name string, _ *life) bool {
		_, member := m.member(name)
		return !member
	})
	for _, member := range m.Members {
		l := all[member.Name]
		if l == nil || l.epoch != member.Epoch {
			l = &life{epoch: member.Epoch, lostAt: m.Now, trustAt: m.Now + relearn}
			all[member.Name] = l
		}
		// A shutdown takes a while, and hides one problem after the other.
		if member.Leaving && member.InReach || !member.InReach && !l.away {
			l.lostAt = m.Now
		}
		l.away = member.Leaving || !member.InReach
	}
}

// doubt keeps a problem open that has left the list, for as long as that may only be because a member has gone.
func (w *watch) doubt(m *Moment, e *state.ToldProblem, a *absence) {
	if m.Unsettled != nil && m.Unsettled(e.ID) {
		a.there, a.since, w.polls = true, m.Now, true
	}
	if m.Evident != nil && (m.Evident(e.ID) || e.CausedBy != "" && m.Evident(e.CausedBy)) {
		return
	}
	for name, l := range w.lives {
		if (e.Node == "" || e.Node == name) && (l.lostAt-a.listed).Abs() <= together && !slices.Contains(a.suspects, name) {
			a.suspects = append(a.suspects, name)
		}
	}
	for _, name := range a.suspects {
		if l := w.lives[name]; l != nil { // one that is no member any more has taken its problems along
			a.there, a.since = a.there || l.away, max(a.since, l.trustAt)
		}
	}
}
