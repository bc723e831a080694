package agreement

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	adoption "holon/node/internal/kube/defaults"
	"holon/node/internal/shell/feature"
)

const (
	// An object is renewed like a lock after renewalsMin conditional writes that each change a time of day, at most renewalGap apart.
	renewalsMin = 5
	renewalGap  = time.Minute
	// followedMax bounds the objects whose writes are counted, and followedEachMax those of one namespace.
	followedMax     = 4096
	followedEachMax = 256
)

// Renewals finds the ConfigMaps and Endpoints that are written like locks, but not by the voters.
type Renewals struct {
	node     *feature.Node
	troubles func([]state.Trouble)

	mu       sync.Mutex
	followed map[cache.Key]renewed
	each     map[string]int // how many of them a namespace has
	some     chan struct{}  // wakes Run
}

type renewed struct {
	count  int
	last   core.Instant
	advice string // empty until it counts as a lock
}

// NewRenewals makes the part. troubles gets the list of what is wrong whenever that may have changed.
func NewRenewals(n *feature.Node, troubles func([]state.Trouble)) *Renewals {
	return &Renewals{node: n, troubles: troubles, followed: map[cache.Key]renewed{}, each: map[string]int{}, some: make(chan struct{}, 1)}
}

// Note takes a conditional write that has succeeded, and warns its client when it first looks like the renewal of a lock.
func (r *Renewals) Note(m *holonv1.Mutation, voted bool) {
	if m.Resource == state.Leases || !state.MayLock(m.Resource) || m.New == nil {
		return
	}
	notes := cache.Annotations(m.New)
	known := notes[valid.LeaseAnnotation] == valid.LeaseMajority || valid.IsKnownLock(func(name string) bool { return notes[name] != "" })
	if !known && !voted && !renews(m.Old, m.New) {
		return
	}
	advice := r.advice(m.Key, notes, known, voted)
	r.mu.Lock()
	defer r.mu.Unlock()
	was, followed := r.followed[m.Key]
	if advice == "" {
		if followed {
			r.forget(m.Key)
			r.report()
		}
		return
	}
	if !followed {
		if len(r.followed) >= followedMax || r.each[m.Namespace] >= followedEachMax {
			return
		}
		r.each[m.Namespace]++
	}
	now := renewed{count: was.count + 1, last: r.node.Now()}
	if known || now.count >= renewalsMin {
		now.advice = advice
	}
	if r.followed[m.Key] = now; now.advice != was.advice {
		if r.report(); m.Warn != nil {
			m.Warn("this object is used as a lock, but each side of a partition would grant it: " + advice)
		}
	}
	select {
	case r.some <- struct{}{}:
	default:
	}
}

var timeOfDay = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d|\b1\d{9}(\d{3})?\b`) // also in seconds or milliseconds since 1970

// renews reports whether a write changes a short value with a time of day in it.
func renews(old, next map[string]any) bool {
	const valueMax = 1024
	changes := func(was, is any) bool {
		before, _ := was.(map[string]any)
		after, _ := is.(map[string]any)
		for key, value := range after {
			if text, _ := value.(string); len(text) <= valueMax && !reflect.DeepEqual(before[key], value) && timeOfDay.MatchString(text) {
				return true
			}
		}
		return false
	}
	return old != nil && (changes(cache.MetaMap(old, "annotations"), cache.MetaMap(next, "annotations")) || changes(old["data"], next["data"]))
}

// advice says how to make an object a lock. It is empty if it is one, if nothing can split, or if its owner has said that each side may have it.
func (r *Renewals) advice(key cache.Key, notes map[string]string, known, voted bool) string {
	now, members, old := r.node.Cache.Now(), 0, ""
	for _, m := range r.node.View().Members {
		if m.State != "left" {
			members++
		}
		if m.MaySpeak() && m.Status != nil && m.Status.Level < state.ReceiptsLevel {
			old = m.Name
		}
	}
	var ofNamespace string
	if o := now.Find(cache.Key{Resource: state.Namespaces, Name: key.Namespace}); o != nil {
		ofNamespace = cache.Annotations(o.Value())[valid.LeaseAnnotation]
	}
	switch {
	case members < 2 || valid.LeaseMode(key.Namespace, key.Name, notes[valid.LeaseAnnotation], ofNamespace) == valid.LeaseEachSide:
		return ""
	case voted && old != "":
		return "update holon on " + old + ", which writes it without the voters"
	case voted:
		return ""
	case notes[valid.LeaseAnnotation] == valid.LeaseMajority:
		return "it is too large for the voters, so keep the lock in a small object of its own"
	case members == 2:
		return adoption.LeasesOnEachSide(now, members)
	case known && !adoption.Cluster(now).Has(defaults.MajorityLocks):
		return "run 'holon defaults adopt " + string(defaults.MajorityLocks) + "'"
	}
	return fmt.Sprintf("run 'holon annotate -n %s %s/%s %s=%s', or %s if it is no lock",
		key.Namespace, key.Resource, key.Name, valid.LeaseAnnotation, valid.LeaseMajority, valid.LeaseEachSide)
}

func (r *Renewals) forget(key cache.Key) {
	delete(r.followed, key)
	if r.each[key.Namespace]--; r.each[key.Namespace] == 0 {
		delete(r.each, key.Namespace)
	}
}

func (r *Renewals) report() {
	byKey := map[state.Key]state.Trouble{}
	for key, w := range r.followed {
		if about := state.MakeKey(key.Resource, key.Namespace, key.Name); w.advice != "" {
			byKey[about] = state.Trouble{Reason: "NoLock", About: about, Text: "Two programs may then both lead: " + w.advice}
		}
	}
	var list []state.Trouble
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		list = append(list, byKey[key])
	}
	r.troubles(list)
}

// Run forgets the objects that are no longer renewed, until ctx ends.
func (r *Renewals) Run(ctx context.Context) {
	for {
		var due <-chan time.Time
		some := r.some
		if r.expire() {
			due, some = time.After(renewalGap/4), nil
		}
		select {
		case <-ctx.Done():
			return
		case <-some:
		case <-due:
		}
	}
}

// expire reports whether any are left.
func (r *Renewals) expire() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, w := range r.followed {
		if r.node.Now() > w.last+renewalGap {
			r.forget(key)
		}
	}
	r.report()
	return len(r.followed) > 0
}
