package images

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"holon/node/api/holonv1"
	"holon/node/image"
	"holon/node/internal/images/unused"
	"holon/runtime"
)

// RemoveImage removes an image from all nodes in reach, or from one. It changes nothing if there is an objection.
func (f *Fetcher) RemoveImage(ctx context.Context, ask holonv1.ImageRemoval) (done holonv1.ImageRemoved, err error) {
	store, err := f.imageStore(ctx)
	if err != nil {
		return done, err
	}
	if f.steward == nil {
		return done, fmt.Errorf("%w: the runtime of %s cannot remove images", holonv1.ErrInvalid, f.cfg.Node)
	}
	chosen := func(node string) bool { return ask.Node == "" || node == ask.Node }
	if done.Silent, err = f.outOfReach(chosen); err != nil {
		return done, fmt.Errorf("%w: there is no node %q", holonv1.ErrInvalid, ask.Node)
	}
	all, err := store.List(ctx, func(string) bool { return true })
	if err != nil {
		return done, err
	}
	done.Silent = append(done.Silent, slices.DeleteFunc(all.Silent, func(node string) bool { return !chosen(node) })...)
	slices.Sort(done.Silent)
	nodes := maps.Clone(all.Nodes)
	maps.DeleteFunc(nodes, func(node string, _ []runtime.Image) bool { return !chosen(node) })
	list, err := unused.Resolve(ask.Name, nodes)
	switch {
	case errors.Is(err, unused.ErrNoImage) && len(done.Silent) > 0:
		return done, fmt.Errorf("%w: no answer from %s, and no node that answered has the image %s", holonv1.ErrUnreachable, strings.Join(done.Silent, ", "), ask.Name)
	case errors.Is(err, unused.ErrNoImage):
		return done, holonv1.ErrNotFound
	case err != nil:
		return done, fmt.Errorf("%w: %w", holonv1.ErrInvalid, err)
	}
	uses, inRegistry := usesOf(f.cfg.Cache.Now(), ""), map[string]bool{}
	if !ask.Force {
		inRegistry = f.inRegistries(ctx, list)
		if done.Objections = unused.Objections(list, all.Nodes, uses, inRegistry); len(done.Objections) > 0 {
			return done, nil
		}
	}
	f.refuseSpares(ctx, list, slices.Collect(maps.Keys(nodes)), uses)
	done.Items = make([]holonv1.ImageRemovedFrom, len(list))
	inParallel(len(list), func(i int) {
		done.Items[i] = f.removeFrom(ctx, list[i], !ask.Force && !inRegistry[list[i].Image.ID])
	})
	return done, nil
}

// inRegistries finds which of the images that would go a registry has.
func (f *Fetcher) inRegistries(ctx context.Context, list []unused.Removal) map[string]bool {
	found := map[string]bool{}
	for _, r := range list {
		if _, asked := found[r.Image.ID]; !asked && r.Whole && len(unused.Sources(r.Image)) > 0 {
			found[r.Image.ID] = f.steward.askRegistry(ctx, r.Image) == nil
		}
	}
	return found
}

// refuseSpares tells nodes not to fetch a spare copy of what is removed although a workload names it. That includes nodes
// that have none yet, which would step in for those that lose theirs.
func (f *Fetcher) refuseSpares(ctx context.Context, list []unused.Removal, nodes []string, uses unused.Uses) {
	names := map[string][]string{} // by ID
	for _, r := range list {
		if r.Use(uses).Need >= unused.ByWorkload {
			names[r.Image.ID] = slices.Concat(r.Names, r.Image.Digests)
		}
	}
	for id, names := range names {
		inParallel(len(nodes), func(i int) {
			if err := f.store.Remove(ctx, nodes[i], image.Removal{ID: id, Refuse: names}); err != nil {
				f.cfg.Log.Warn("a node may fetch a spare copy of a removed image", "node", nodes[i], "image", id, "error", err)
			}
		})
	}
}

func (f *Fetcher) removeFrom(ctx context.Context, r unused.Removal, needCopy bool) holonv1.ImageRemovedFrom {
	item := holonv1.ImageRemovedFrom{Node: r.Node, ID: r.Image.ID, Names: r.Names}
	switch {
	case !r.Whole:
		item.Stays = "it has other names"
	case r.Image.Used > 0:
		item.Stays = "containers use it"
	case r.Image.Base:
		item.Stays = "other images are built on it"
	}
	order := image.Removal{ID: r.Image.ID, Whole: true, NeedCopy: needCopy}
	if item.Stays != "" {
		order = image.Removal{ID: r.Image.ID, Untag: r.Names}
	}
	if item.Stays != "" && len(r.Names) == 0 {
		item.Error = item.Stays + ", and it has no name to remove"
	} else if err := f.store.Remove(ctx, r.Node, order); err != nil {
		item.Error = err.Error()
	} else {
		f.cfg.Log.Info("image removed on request", "from", r.Node, "names", r.Names, "id", r.Image.ID, "whole", order.Whole)
	}
	return item
}

// inParallel calls f for 0 to n-1, a few at a time.
func inParallel(n int, f func(i int)) {
	var group sync.WaitGroup
	turns := make(chan struct{}, copiesAtOnce)
	for i := range n {
		turns <- struct{}{}
		group.Go(func() {
			defer func() { <-turns }()
			f(i)
		})
	}
	group.Wait()
}

// describeUse adds to info what one node knows of the image's origin and use.
func describeUse(info *holonv1.ImageInfo, i runtime.Image, uses unused.Uses) {
	info.Containers += i.Used
	switch {
	case i.Note != nil && len(i.Note.Sources) > 0 && !i.Note.Shared && info.Origin != holonv1.ImageOfHost:
		info.Origin = holonv1.ImageOfRegistry
	case i.Note == nil || i.Note.Shared:
		info.Origin = holonv1.ImageOfHost
	case info.Origin == "":
		info.Origin = holonv1.ImageLoaded
	}
	if i.Note != nil && i.Note.LastUsed.After(info.LastUsed) {
		info.LastUsed = i.Note.LastUsed
	}
	if use := uses.Of(i); use.Need >= unused.ByWorkload {
		info.NamedBy, info.Rollback = use.By, false
	} else if use.Need == unused.ForRollback && info.NamedBy == "" {
		info.NamedBy, info.Rollback = use.By, true
	}
}
