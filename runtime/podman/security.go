//go:build remote

package podman

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/containers/podman/v5/pkg/bindings/images"
	"github.com/containers/podman/v5/pkg/specgen"
	"holon/runtime"
)

// dockersOwn are the capabilities that Docker and containerd give by default, and some Podmans do not.
var dockersOwn = []string{"CAP_AUDIT_WRITE", "CAP_MKNOD", "CAP_NET_RAW", "CAP_SYS_CHROOT"}

// secure says as whom a container runs and what it may do.
func (r *Runtime) secure(ctx context.Context, s *specgen.SpecGenerator, c runtime.Container, asDocker bool) error {
	of := &c.Security
	user := of.Name
	if user == "" && of.User == nil && (of.NonRoot || of.Group != nil || asDocker) {
		err := r.look(ctx, "read the user of image "+c.Image, func(ctx context.Context) error {
			image, err := images.GetImage(ctx, s.Image, nil)
			if err == nil {
				user = image.User
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if err := of.CheckUser(c.Name, user); err != nil {
		return err
	}
	s.User = of.UserSpec(user)
	for _, g := range of.Groups {
		s.Groups = append(s.Groups, strconv.FormatInt(g, 10))
	}
	if of.Privileged {
		s.Privileged = ptr(true) // Podman takes no capabilities beside it
	} else {
		// Only for root: what is added is effective for any user under Podman, where Docker gives others none.
		name, _, _ := strings.Cut(cmp.Or(s.User, user), ":")
		s.CapAdd, s.CapDrop = addAndDrop(of, asDocker && (name == "" || name == "0" || name == "root"))
	}
	if of.NoNewPrivs {
		s.NoNewPrivileges = ptr(true)
	}
	if of.ReadOnlyRoot {
		s.ReadOnlyFilesystem, s.ReadWriteTmpfs = ptr(true), ptr(false)
	}
	if of.Unconfined {
		s.SeccompProfilePath = "unconfined"
	}
	return nil
}

// addAndDrop never has a capability in both lists, which Podman refuses.
func addAndDrop(of *runtime.Security, asDocker bool) (add, drop []string) {
	add, drop = capabilities(of.Add), capabilities(of.Drop)
	drop = slices.DeleteFunc(drop, func(name string) bool { return slices.Contains(add, name) })
	if !asDocker || slices.Contains(drop, "ALL") || slices.Contains(add, "ALL") {
		return add, drop
	}
	for _, name := range dockersOwn {
		if !slices.Contains(drop, name) && !slices.Contains(add, name) {
			add = append(add, name)
		}
	}
	return add, drop
}

// capabilities are names as Podman wants them.
func capabilities(names []string) (out []string) {
	for _, name := range names {
		name = strings.ToUpper(name)
		if name != "ALL" && !strings.HasPrefix(name, "CAP_") {
			name = "CAP_" + name
		}
		out = append(out, name)
	}
	return out
}
