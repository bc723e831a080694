package uplink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/shell/object"
)

// orderAnnotation is on a GitSource that was changed for an order, and has UID/SERIAL of the Uplink and that order.
// A node that catches up may get the source before the order, and must not put the older commit back.
const orderAnnotation = "holon.dev/order"

// take stores an order, and returns the Uplink with it.
func (u *Uplink) take(ctx context.Context, spec *state.Uplink, order *state.SiteOrder) (*state.Uplink, error) {
	next, err := taken(spec.Status.Orders.Newest(), order, sourcesIn(u.node.Cache.Now()))
	if err != nil {
		return nil, &refusal{fmt.Errorf("the hub's order is refused: %w", err)}
	}
	after := *spec
	after.Status.Orders = state.SiteOrders{u.node.Name: next}
	if _, err := u.node.Mutate(ctx, object.StatusChange(uplinkKey, spec.UID, &spec.Status, &after.Status)); err != nil {
		return nil, fmt.Errorf("the hub's order cannot be stored: %w", err)
	}
	return &after, nil
}

// taken is an order as the site keeps it. A release that it does not name keeps its commit, so new values still reach it.
func taken(have state.SiteOrder, order *state.SiteOrder, sources []*state.GitSource) (state.SiteOrder, error) {
	switch {
	case order.Serial <= have.Serial:
		return have, fmt.Errorf("its serial is %d, and this site has taken %d", order.Serial, have.Serial)
	case len(order.Releases) > state.SiteSourcesMax:
		return have, errors.New("it names too many releases")
	case slices.ContainsFunc(order.Releases, func(c state.ReleaseCommit) bool { return !state.IsCommitHash(c.Commit) }):
		return have, errors.New("it names something that is no commit")
	}
	next := *order
	next.Releases = slices.Clone(order.Releases)
	for _, c := range have.Releases {
		if order.Release(c.Release).Commit == "" && slices.ContainsFunc(sources, func(g *state.GitSource) bool { return g.Spec.Release == c.Release }) {
			next.Releases = append(next.Releases, c)
		}
	}
	return next, state.CheckGitValues(order.Values)
}

// sourcesIn leaves out one that cannot be read, which the node's log tells of.
func sourcesIn(now *cache.State) (all []*state.GitSource) {
	for _, o := range now.List(state.GitSources, "") {
		if g := new(state.GitSource); kinds.IntoGo(o.Value(), g) == nil {
			all = append(all, g)
		}
	}
	return all
}

// ordered is the spec that a source should have; changes is false if it has it, or if there is no order for it.
func ordered(g *state.GitSource, spec *state.Uplink) (next state.GitSourceSpec, changes bool) {
	order, next := spec.Status.Orders.Newest(), g.Spec
	c := order.Release(g.Spec.Release)
	uid, text, _ := strings.Cut(g.Annotations[orderAnnotation], "/")
	if serial, _ := strconv.ParseInt(text, 10, 64); g.Spec.Release == "" || c.Commit == "" || uid == string(spec.UID) && serial > order.Serial {
		return next, false
	}
	next.Commit, next.Values = c.Commit, state.NewGitValues(order.Values)
	if c.Prune {
		next.Prune = c.Commit
	}
	return next, !next.Equal(&g.Spec)
}

// passOn gives each source of a release the commit and the values of the stored order.
func (u *Uplink) passOn(ctx context.Context, spec *state.Uplink) {
	now := u.node.Cache.Now()
	for _, g := range sourcesIn(now) {
		next, changes := ordered(g, spec)
		if !changes {
			continue
		}
		key := cache.Key{Resource: state.GitSources, Namespace: g.Namespace, Name: g.Name}
		after := &state.GitSource{Spec: next}
		after.Annotations = map[string]string{orderAnnotation: fmt.Sprintf("%s/%d", spec.UID, spec.Status.Orders.Newest().Serial)}
		old, errOld := kinds.ToMap(&state.GitSource{Spec: g.Spec})
		value, err := kinds.ToMap(after)
		if err = errors.Join(errOld, err); err == nil {
			_, err = u.node.Mutate(ctx, holonv1.Mutation{Key: key, UID: string(g.UID), Token: now.Find(key).Token, Old: old, New: value})
		}
		if err != nil && !errors.Is(err, holonv1.ErrConflict) && ctx.Err() == nil {
			u.node.Log.Warn("cannot give a GitSource the hub's order", "namespace", g.Namespace, "name", g.Name, "error", err)
		}
	}
}
