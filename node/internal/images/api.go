package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"holon/node/api/holonv1"
	"holon/node/image"
	"holon/node/image/auth"
)

// copiesAtOnce bounds the nodes that get one image at the same time.
const copiesAtOnce = 4

// Images asks the nodes for the images that they have.
func (f *Fetcher) Images(ctx context.Context, node string) (holonv1.ImageList, error) {
	store, err := f.imageStore(ctx)
	if err != nil {
		return holonv1.ImageList{}, err
	}
	want := func(name string) bool { return node == "" || name == node }
	silent, err := f.outOfReach(want)
	if err != nil {
		return holonv1.ImageList{}, err
	}
	found, err := store.List(ctx, want)
	if err != nil {
		return holonv1.ImageList{}, err
	}
	silent = append(silent, found.Silent...)
	slices.Sort(silent)
	byID, uses := map[string]*holonv1.ImageInfo{}, usesOf(f.cfg.Cache.Now(), "")
	for _, name := range slices.Sorted(maps.Keys(found.Nodes)) {
		for _, i := range found.Nodes[name] {
			info := byID[i.ID]
			if info == nil {
				info = &holonv1.ImageInfo{ID: i.ID, Names: []string{}, Size: i.Size}
				byID[i.ID] = info
			}
			describeUse(info, i, uses)
			info.Nodes = append(info.Nodes, name)
			info.Names = append(info.Names, i.Names...)
			info.Digests = append(info.Digests, i.Digests...)
		}
	}
	list := holonv1.ImageList{Items: []holonv1.ImageInfo{}, Silent: silent}
	for _, info := range byID {
		slices.Sort(info.Names)
		info.Names = slices.Compact(info.Names)
		slices.Sort(info.Digests)
		info.Digests = slices.Compact(info.Digests)
		list.Items = append(list.Items, *info)
	}
	slices.SortFunc(list.Items, func(a, b holonv1.ImageInfo) int {
		if c := slices.Compare(a.Names, b.Names); c != 0 {
			return c
		}
		return strings.Compare(a.ID, b.ID)
	})
	return list, nil
}

// outOfReach are the members that want picks and that cannot be asked. It fails if
// want picks none at all.
func (f *Fetcher) outOfReach(want func(string) bool) (names []string, err error) {
	known := false
	for _, m := range f.cfg.View().Members {
		if m.State == "left" || !want(m.Name) {
			continue
		}
		known = true
		if !m.InReach() {
			names = append(names, m.Name)
		}
	}
	if !known {
		return nil, fmt.Errorf("%w: there is no such node", holonv1.ErrNotFound)
	}
	return names, nil
}

// FindImage tells what a name stands for on each node.
func (f *Fetcher) FindImage(ctx context.Context, name string) (holonv1.ImageHoldings, error) {
	store, err := f.imageStore(ctx)
	if err != nil {
		return holonv1.ImageHoldings{}, err
	}
	away, err := f.outOfReach(func(string) bool { return true })
	if err != nil {
		return holonv1.ImageHoldings{}, err
	}
	found, silent, err := store.Find(ctx, name)
	all := holonv1.ImageHoldings{Items: []holonv1.ImageHolding{}, Silent: slices.Concat(away, silent)}
	for _, h := range found {
		all.Items = append(all.Items, holonv1.ImageHolding(h))
	}
	return all, err
}

// PullImage makes a node ask the registry for an image.
func (f *Fetcher) PullImage(ctx context.Context, pull holonv1.ImagePull, progress func(string)) error {
	store, err := f.imageStore(ctx)
	if err != nil {
		return err
	}
	secrets := pullSecrets{open: func() (all []auth.Credential, _ []string) {
		for _, text := range pull.DockerConfigs {
			found, _ := auth.Parse(text) // as for a pod, the pull goes on without a broken one
			all = append(all, found...)
		}
		slices.SortStableFunc(all, func(a, b auth.Credential) int { return cmp.Compare(len(b.At), len(a.At)) })
		return all, nil
	}}
	return store.Pull(ctx, cmp.Or(pull.Node, f.cfg.Node), pull.Name, secrets.forImage(pull.Name), progress)
}

// LoadImage takes an archive in on this node.
func (f *Fetcher) LoadImage(ctx context.Context, archive io.Reader, sum func() string, progress func(string)) (infos []holonv1.ImageInfo, err error) {
	store, err := f.imageStore(ctx)
	if err != nil {
		return nil, err
	}
	loaded, err := store.Load(ctx, archive, sum, progress)
	_, full := errors.AsType[*image.SpaceError](err)
	switch {
	case full:
		return nil, fmt.Errorf("%w: %w", holonv1.ErrNoRoom, err)
	case errors.Is(err, image.ErrBusy):
		return nil, fmt.Errorf("%w: %w", holonv1.ErrBusy, err)
	case errors.Is(err, image.ErrDamaged), errors.Is(err, image.ErrNoArchive):
		return nil, fmt.Errorf("%w: %w", holonv1.ErrInvalid, err)
	case err != nil:
		return nil, err
	}
	for _, i := range loaded {
		f.cfg.Log.Info("image loaded", "names", i.Names, "id", i.ID)
		infos = append(infos, holonv1.ImageInfo{ID: i.ID, Names: append([]string{}, i.Names...), Digests: i.Digests, Size: i.Size, Nodes: []string{f.cfg.Node}})
	}
	return infos, nil
}

// CopyImage makes nodes get an image, a few at a time. All that can be done is done
// before a failure is told.
func (f *Fetcher) CopyImage(ctx context.Context, c holonv1.ImageCopy, progress func(string)) error {
	store, err := f.imageStore(ctx)
	if err != nil {
		return err
	}
	if c.ID == "" {
		if c.ID, err = store.Resolve(ctx, c.Name); err != nil {
			return fmt.Errorf("image %s: %w", c.Name, err)
		}
	}
	nodes := c.Nodes
	if len(nodes) == 0 {
		for _, p := range f.imagePeers() {
			if p.Arch == f.cfg.Arch { // the others cannot run it
				nodes = append(nodes, p.Name)
			}
		}
		nodes = append(nodes, f.cfg.Node)
		slices.Sort(nodes)
		if silent, err := f.outOfReach(func(string) bool { return true }); err == nil && len(silent) > 0 {
			progress(fmt.Sprintf("unreachable: %s; these nodes get the image when a pod needs it", strings.Join(silent, ", ")))
		}
	}
	var mu sync.Mutex
	var failed []string
	var group sync.WaitGroup
	turns := make(chan struct{}, copiesAtOnce)
	for _, name := range nodes {
		turns <- struct{}{}
		group.Go(func() {
			defer func() { <-turns }()
			say := func(text string) { progress(name + ": " + text) }
			if err := store.Copy(ctx, name, c.Name, c.ID, say); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, fmt.Sprintf("%s: %v", name, err))
				return
			}
			say("has " + c.Name)
		})
	}
	group.Wait()
	if len(failed) > 0 {
		slices.Sort(failed)
		return fmt.Errorf("not copied to %s", strings.Join(failed, "; "))
	}
	return nil
}
