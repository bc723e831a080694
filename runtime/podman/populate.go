//go:build remote

package podman

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path"
	"strings"

	"github.com/containers/podman/v5/pkg/bindings"
	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/copy"
	"github.com/containers/podman/v5/pkg/specgen"
	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"holon/runtime"
)

// populate gives the empty volumes that ask for it what the image has at their mount points.
func (r *Runtime) populate(ctx context.Context, spec *runtime.Spec, c runtime.Container, image, pod string) error {
	for _, m := range c.Mounts {
		if !m.Populate {
			continue
		}
		op := "copy " + m.Path + " of the image to volume " + m.Volume
		dir, err := r.cfg.mountSource(spec, m)
		if err != nil {
			return failed(op, err)
		}
		unlock, err := r.locks.lock(ctx, runtime.RunID(dir)) // pods may share the volume; no run is named like a path
		if err != nil {
			return err
		}
		err = fillIfEmpty(dir, func(volume *os.Root) error {
			s := specgen.NewSpecGenerator(image, false)
			s.Name, s.Pod = podName(spec.ID)+"-populate", pod
			return r.export(ctx, op, s, m.Path, volume)
		})
		if unlock(); err != nil {
			return typed(op, err)
		}
	}
	return nil
}

// export unpacks a directory of an image in a volume, if the image has it. Podman reads files of containers only,
// so it gets one that never starts. After a crash, that one goes with its pod or with the next attempt.
func (r *Runtime) export(ctx context.Context, op string, s *specgen.SpecGenerator, dir string, volume *os.Root) error {
	s.Entrypoint, s.User, s.WorkDir, s.ImageVolumeMode, s.Systemd = []string{"/never-started"}, "0:0", "/", "ignore", "false"
	if err := r.removeContainer(ctx, s.Name); err != nil {
		return err
	}
	err := r.link.call(ctx, importLimit, op, func(ctx context.Context) error {
		if _, err := containers.CreateWithSpec(ctx, s, nil); err != nil {
			return err
		}
		return copyOut(ctx, s.Name, path.Clean(dir), volume)
	})
	return cmp.Or(err, r.removeContainer(ctx, s.Name))
}

func copyOut(ctx context.Context, container, dir string, volume *os.Root) error {
	switch info, err := containers.Stat(ctx, container, dir); {
	case errors.Is(err, copy.ErrENOENT):
		return nil
	case err != nil || !info.IsDir:
		return err
	}
	mounted, err := mountRoot(ctx, container)
	if err != nil {
		return err
	}
	original, _ := securejoin.SecureJoin(mounted, dir) // empty if this user may not look there
	archive, pipe := io.Pipe()
	send, err := containers.CopyToArchive(ctx, container, dir, pipe)
	if err != nil {
		return err
	}
	sent := make(chan error, 1)
	go func() { sent <- pipe.CloseWithError(send()) }()
	err = unpack(volume, archive, original)
	return cmp.Or(err, archive.Close(), <-sent)
}

// mountRoot mounts a container's files on the host until it is removed. The bindings' own call expects JSON, and Podman sends text.
func mountRoot(ctx context.Context, container string) (string, error) {
	conn, err := bindings.GetClient(ctx)
	if err != nil {
		return "", err
	}
	response, err := conn.DoRequest(ctx, nil, http.MethodPost, "/containers/%s/mount", nil, nil, container)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if !response.IsSuccess() {
		return "", response.Process(nil)
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, unix.PathMax))
	return strings.Trim(string(text), "\"\n"), err
}
