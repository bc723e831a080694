//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/containers/podman/v5/pkg/bindings/images"
	"github.com/containers/podman/v5/pkg/bindings/manifests"
	"golang.org/x/sys/unix"
	"holon/runtime"
)

var _ runtime.ImageCleaner = (*Runtime)(nil)

// ImageDisk implements runtime.ImageCleaner. It asks Podman only once for each connection, because a node looks often.
func (r *Runtime) ImageDisk(ctx context.Context) (disk runtime.ImageDisk, err error) {
	const op = "measure the disk of the images"
	s, err := r.link.open(ctx)
	if err != nil {
		return disk, err
	}
	d := r.description(s)
	select {
	case <-d.done:
	case <-ctx.Done():
		return disk, d.overdue
	}
	if d.err != nil || d.info.Storage == "" {
		return disk, d.err
	}
	var dir unix.Stat_t
	var fs unix.Statfs_t
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err := errors.Join(err, unix.Stat(d.info.Storage, &dir), unix.Statfs(d.info.Storage, &fs)); err != nil {
		return disk, failed(op, err)
	}
	return runtime.ImageDisk{
		ID:    fmt.Sprintf("%s/%d/%d", strings.TrimSpace(string(boot)), dir.Dev, dir.Ino),
		Space: runtime.Space{Free: int64(fs.Bavail * uint64(fs.Bsize)), Total: int64(fs.Blocks * uint64(fs.Bsize))},
	}, nil
}

// UntagImage implements runtime.ImageCleaner.
func (r *Runtime) UntagImage(ctx context.Context, id, name string) error {
	op := fmt.Sprintf("remove the name %s from image %.12s", name, id)
	parsed, err := runtime.ParseImageName(name)
	if err != nil {
		return badImageName(op, err)
	}
	repo, tag := splitTag(tagOf(parsed))
	err = r.change(ctx, op, func(ctx context.Context) error { return images.Untag(ctx, id, tag, repo, nil) })
	if err != nil && (isMissing(err) || strings.Contains(err.Error(), "tag not known")) {
		return nil
	}
	return err
}

func splitTag(full string) (repo, tag string) {
	at := strings.LastIndexByte(full, ':')
	return full[:at], full[at+1:]
}

// singleManifest is Podman's complaint about a manifest that it has fetched, but that is no list.
var singleManifest = regexp.MustCompile(`(?i)treating single images as manifest lists is not implemented`)

// AskRegistry implements runtime.ImageCleaner. Podman inspects a manifest at the registry even if it has the image.
func (r *Runtime) AskRegistry(ctx context.Context, ref string) error {
	op := "ask a registry for " + ref
	var answer error // not the call's error: a registry that hangs is no reason to drop the connection to Podman
	err := r.link.call(ctx, changeLimit, op, func(ctx context.Context) error {
		_, answer = manifests.Inspect(ctx, ref, nil)
		return nil
	})
	switch {
	case err != nil:
		return err
	case answer == nil || singleManifest.MatchString(answer.Error()):
		return nil
	}
	return imageMissing(op, ref, answer)
}

// RemoveImage implements runtime.Images. It never uses Podman's force, which would remove containers, and it leaves the
// image's parents, which may be the host's.
func (r *Runtime) RemoveImage(ctx context.Context, id string) error {
	err := r.change(ctx, fmt.Sprintf("remove image %.12s", id), func(ctx context.Context) error {
		err := removeImage(ctx, id)
		if err == nil || !strings.Contains(err.Error(), "more than one tag") {
			return err
		}
		image, err := images.GetImage(ctx, id, nil)
		if err != nil {
			return err
		}
		if err := images.Untag(ctx, id, "", "", nil); err != nil {
			return err
		}
		if err = removeImage(ctx, id); err != nil { // a container uses it
			for _, name := range image.RepoTags {
				repo, tag := splitTag(name)
				err = errors.Join(err, images.Tag(context.WithoutCancel(ctx), id, tag, repo, nil))
			}
		}
		return err
	})
	if isMissing(err) {
		return nil
	}
	return err
}

func removeImage(ctx context.Context, id string) error {
	_, errs := images.Remove(ctx, []string{id}, &images.RemoveOptions{NoPrune: ptr(true)})
	return errors.Join(errs...)
}
