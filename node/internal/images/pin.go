package images

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"holon/node/image"
	"holon/runtime"
)

// Local is the image that a name or an ID stands for on this node, with what the node knows of its origin.
func (f *Fetcher) Local(ctx context.Context, ref string) (runtime.Image, error) {
	if _, err := f.imageStore(ctx); err != nil {
		return runtime.Image{}, err
	}
	return f.books.FindImage(ctx, ref)
}

// Unavailable is a failure to get an image that a better link would not mend: its registry has said no, or the disk is full.
type Unavailable struct{ Err error }

func (u Unavailable) Error() string { return u.Err.Error() }
func (u Unavailable) Unwrap() error { return u.Err }

// Get returns an image from this node, another one, or if pulls is set from its registry.
func (f *Fetcher) Get(ctx context.Context, ref string, auths []runtime.Auth, pulls bool) (runtime.Image, error) {
	found, err := f.Local(ctx, ref)
	if runtime.KindOf(err) == runtime.BadImageName {
		return found, Unavailable{err}
	}
	if runtime.KindOf(err) != runtime.ImageMissing {
		return found, err
	}
	_, err = f.store.Bring(ref, image.Wanted{}).Await(ctx)
	switch _, full := errors.AsType[*image.SpaceError](err); {
	case full:
		return found, Unavailable{err}
	case err != nil && (!pulls || strings.HasPrefix(ref, "localhost/")):
		return found, err
	case err != nil:
		if failure := f.store.Pull(ctx, f.cfg.Node, ref, auths, func(string) {}); failure != nil {
			if err = fmt.Errorf("%w; and other nodes: %w", failure, err); isRefusal(failure) {
				err = Unavailable{err}
			}
			return found, err
		}
	}
	return f.books.FindImage(ctx, ref)
}

func isRefusal(err error) bool {
	_, refused := errors.AsType[image.Refused](err)
	return refused || runtime.KindOf(err) == runtime.NoDiskSpace
}

// Pin gets the image of a digest from another node or else its registry, and moves no tag. The image keeps the digest as a name:
// Podman forgets a registry's digests when an image loses its last tag, and `podman image prune` would remove it.
func (f *Fetcher) Pin(ctx context.Context, ref string, auths []runtime.Auth) (runtime.Image, error) {
	found, err := f.Get(ctx, ref, auths, true)
	if err != nil {
		return found, err
	}
	return found, f.books.TagImage(ctx, found.ID, ref)
}

// MoveTag makes a tag that this node has for another image stand for the one with this ID. Unless the user is trusted with that,
// only the registry may decide what the tag means to other namespaces.
func (f *Fetcher) MoveTag(ctx context.Context, tag, id string, trusted bool, auths []runtime.Auth) error {
	held, err := f.Local(ctx, tag)
	switch {
	case runtime.KindOf(err) == runtime.ImageMissing:
		return nil
	case err != nil || held.ID == id:
		return err
	case trusted:
		return f.books.TagImage(ctx, id, held.As)
	case strings.HasPrefix(tag, "localhost/"):
		return errors.New("only who may load images can move a tag that no registry has")
	}
	return f.store.Pull(ctx, f.cfg.Node, tag, auths, func(string) {})
}
