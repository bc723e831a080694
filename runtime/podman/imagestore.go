//go:build remote

package podman

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/bindings/images"
	entities "github.com/containers/podman/v5/pkg/domain/entities/types"
	"holon/runtime"
)

var (
	_ runtime.Images      = (*Runtime)(nil)
	_ runtime.ImageLayers = (*Runtime)(nil)
)

// archiveLimit is how long Podman may be silent while it saves or loads an image, which it does in one go. The time that the
// other end of the archive takes does not count.
const archiveLimit = 30 * time.Minute

// archiveFormat is what images are saved as. An oci-archive compresses its layers
// anew each time, with other bytes each time.
const archiveFormat = "docker-archive"

// Images implements runtime.Images.
func (r *Runtime) Images(ctx context.Context) (list []runtime.Image, err error) {
	err = r.look(ctx, "list images", func(ctx context.Context) error {
		found, err := images.List(ctx, &images.ListOptions{All: ptr(true)})
		bases := map[string]bool{}
		for _, i := range found {
			bases[bareID(i.ParentId)] = true
		}
		for _, i := range found {
			id := bareID(i.ID)
			if bases[id] && len(i.Names) == 0 {
				continue // a step of a build
			}
			names, digests := namesOf(i.RepoTags, i.RepoDigests, i.Digest)
			list = append(list, runtime.Image{ID: id, Names: names, Digests: digests, Size: i.Size, Used: i.Containers, Base: bases[id]})
		}
		return err
	})
	slices.SortFunc(list, func(a, b runtime.Image) int { return cmp.Compare(a.ID, b.ID) })
	return list, err
}

// FindImage implements runtime.Images.
func (r *Runtime) FindImage(ctx context.Context, ref string) (found runtime.Image, err error) {
	op := "find image " + ref
	as, err := r.locate(ctx, op, ref)
	if err != nil {
		return found, err
	}
	err = r.look(ctx, op, func(ctx context.Context) error {
		report, err := images.GetImage(ctx, as, nil)
		if err != nil {
			return err
		}
		names, digests := namesOf(report.RepoTags, report.RepoDigests, report.Digest.String())
		found = runtime.Image{ID: bareID(report.ID), Names: names, Digests: digests, Size: report.Size, As: as, Config: configOf(report)}
		users, err := containers.List(ctx, &containers.ListOptions{All: ptr(true), Filters: map[string][]string{"ancestor": {found.ID}}})
		found.Used = len(users)
		return err
	})
	if isMissing(err) {
		err = imageMissing(op, ref, errors.New("it is not on this node"))
	}
	return found, err
}

// ImageLayers implements runtime.ImageLayers.
func (r *Runtime) ImageLayers(ctx context.Context, id string) (layers []string, err error) {
	err = r.look(ctx, "list the layers of image "+id, func(ctx context.Context) error {
		report, err := images.GetImage(ctx, id, nil)
		if err == nil && report.RootFS != nil {
			for _, l := range report.RootFS.Layers {
				layers = append(layers, bareID(l.String()))
			}
		}
		return err
	})
	return layers, err
}

func configOf(report *entities.ImageInspectReport) *runtime.ImageConfig {
	config := &runtime.ImageConfig{}
	if report.Created != nil {
		config.Created = *report.Created
	}
	if report.Config != nil {
		config.Volumes = slices.Sorted(maps.Keys(report.Config.Volumes))
		config.Ports = slices.Sorted(maps.Keys(report.Config.ExposedPorts))
	}
	if h := report.HealthCheck; h != nil {
		config.Healthcheck = &runtime.Healthcheck{Test: h.Test, Interval: h.Interval, Timeout: h.Timeout, StartPeriod: h.StartPeriod, Retries: h.Retries}
	}
	return config
}

// isMissing reports whether Podman's answer says that there is no such image.
func isMissing(err error) bool {
	return err != nil && (runtime.KindOf(err) == runtime.ImageMissing || isGone(err))
}

// SaveImage implements runtime.Images.
func (r *Runtime) SaveImage(ctx context.Context, id string, w io.Writer) error {
	out := &rememberingWriter{w: w}
	err := r.link.follow(ctx, archiveLimit, "save image "+id, func(ctx context.Context, idle *time.Timer) error {
		out.idle = idle
		return images.Export(ctx, []string{id}, out, &images.ExportOptions{Format: ptr(archiveFormat)})
	})
	if out.err != nil { // the reader's failure, and no word about Podman
		return out.err
	}
	return err
}

type rememberingWriter struct {
	w    io.Writer
	idle *time.Timer
	err  error
}

func (r *rememberingWriter) Write(p []byte) (int, error) {
	r.idle.Stop()
	defer r.idle.Reset(archiveLimit)
	n, err := r.w.Write(p)
	if r.err == nil {
		r.err = err
	}
	return n, err
}

// LoadImages implements runtime.Images. Podman itself compares the digest of each
// layer with the configuration, whose digest is the ID.
func (r *Runtime) LoadImages(ctx context.Context, from io.Reader) (loaded []runtime.Image, err error) {
	var names []string
	in := &rememberingReader{r: from}
	err = r.link.follow(ctx, archiveLimit, "load an image", func(ctx context.Context, idle *time.Timer) error {
		in.idle = idle
		report, err := images.Load(ctx, in)
		if err == nil {
			names = report.Names
		}
		return err
	})
	if in.err != nil {
		return nil, in.err
	}
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		i, err := r.FindImage(ctx, strings.TrimPrefix(name, "sha256:"))
		if err != nil {
			return loaded, err
		}
		if !slices.ContainsFunc(loaded, func(l runtime.Image) bool { return l.ID == i.ID }) {
			loaded = append(loaded, i)
		}
	}
	return loaded, nil
}

type rememberingReader struct {
	r    io.Reader
	idle *time.Timer
	err  error
}

func (r *rememberingReader) Read(p []byte) (int, error) {
	r.idle.Stop()
	defer r.idle.Reset(archiveLimit)
	n, err := r.r.Read(p)
	if r.err == nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// TagImage implements runtime.Images.
func (r *Runtime) TagImage(ctx context.Context, id, name string) error {
	op := fmt.Sprintf("name image %s %s", id, name)
	parsed, err := runtime.ParseImageName(name)
	if err != nil {
		return badImageName(op, err)
	}
	repo, tag := splitTag(tagOf(parsed))
	return r.change(ctx, op, func(ctx context.Context) error { return images.Tag(ctx, id, tag, repo, nil) })
}

func bareID(id string) string { return strings.TrimPrefix(id, "sha256:") }
