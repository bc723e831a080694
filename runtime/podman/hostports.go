//go:build remote

package podman

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"holon/runtime"
)

// startPublishing starts an infra container, unless a program listens on one of the pod's host ports. Podman would
// notice too, but only after it has redirected the port to the pod: each try would swallow that program's connections.
func (r *Runtime) startPublishing(ctx context.Context, op string, spec runtime.Spec, v *podView) error {
	for _, p := range r.cfg.portMappings(spec) {
		a, err := netip.ParseAddr(cmp.Or(p.HostIP, "0.0.0.0"))
		if at := netip.AddrPortFrom(a, p.HostPort); err == nil && p.Protocol == "tcp" && !spec.HostNetwork && listenedOn(at) {
			return &runtime.Error{
				Kind: runtime.PortTaken, Op: op, Err: fmt.Errorf("%s: %w", at, unix.EADDRINUSE), Next: "free the port or use another hostPort",
			}
		}
	}
	return r.startInfra(ctx, op, v.infra)
}

// listenedOn binds without listening, which keeps nobody from the port. In doubt it leaves the answer to Podman.
func listenedOn(at netip.AddrPort) bool {
	if !at.Addr().Is4() {
		return false
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) != nil { // connections that are ending do not count
		return false
	}
	return errors.Is(unix.Bind(fd, &unix.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())}), unix.EADDRINUSE)
}
