//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	goruntime "runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holon/runtime"
)

// Dial implements runtime.Runtime. It enters the pod's network if it may, so that programs that listen on localhost are
// reached, too, as by the kubelet. Root may, and so may the user whose rootless Podman it is. Others connect to the pod's address.
func (r *Runtime) Dial(ctx context.Context, run runtime.RunID, port int) (net.Conn, error) {
	op := fmt.Sprintf("connect to port %d of pod %s", port, podName(run))
	v, err := r.view(ctx, run)
	if err != nil {
		return nil, err
	}
	if v == nil || v.infra == nil {
		return nil, notFound(op, "no such pod on this node")
	}
	at := strconv.Itoa(port)
	if ip, shared := v.labels[labelHostIP]; shared {
		if !slices.Contains(strings.Split(v.labels[labelPorts], ","), at) {
			return nil, runtime.UndeclaredPort(op)
		}
		var dialer net.Dialer
		for _, host := range r.hostAddresses(ctx, ip) {
			var conn net.Conn
			if conn, err = dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, at)); err == nil {
				return conn, nil
			}
		}
		return nil, failed(op, err)
	}
	ip, err := r.podIP(ctx, v)
	if err != nil {
		return nil, err
	}
	conn, err := net.Conn(nil), errOutside
	if r.local(ctx) { // else its process IDs are not ours
		conn, err = dialPod(ctx, v.infra.Pid, ip, at)
	}
	switch {
	case !errors.Is(err, errOutside):
	case ip == "":
		err = fmt.Errorf("%w, and the pod has no address that can be reached from outside: publish a hostPort", err)
	default:
		var dialer net.Dialer
		conn, err = dialer.DialContext(ctx, "tcp", net.JoinHostPort(ip, at))
	}
	if err != nil {
		return nil, failed(op, err)
	}
	return conn, nil
}

// local reports whether Podman runs on this host.
func (r *Runtime) local(ctx context.Context) bool {
	s, err := r.link.open(ctx)
	return err == nil && isLocal(s)
}

// hostAddresses are those at which a pod in its host's network may listen.
func (r *Runtime) hostAddresses(ctx context.Context, ip string) []string {
	if r.local(ctx) {
		return []string{ip, "127.0.0.1"}
	}
	return []string{ip}
}

// dialPod connects from inside a pod's network to localhost, or else to the pod's address.
func dialPod(ctx context.Context, pid int, ip, port string) (net.Conn, error) {
	conn, refused := dialWithin(ctx, pid, "tcp", net.JoinHostPort("127.0.0.1", port))
	if !errors.Is(refused, unix.ECONNREFUSED) {
		return conn, refused
	}
	if ip == "" { // a rootless Podman does not tell. Connecting a UDP socket picks the address, and sends nothing
		route, err := dialWithin(ctx, pid, "udp", "192.0.2.1:9")
		if err != nil {
			return nil, refused
		}
		defer route.Close()
		ip = route.LocalAddr().(*net.UDPAddr).IP.String()
	}
	return dialWithin(ctx, pid, "tcp", net.JoinHostPort(ip, port))
}

// errOutside: this process may not enter the pod's network, or there is none to be seen.
var errOutside = errors.New("cannot enter the pod's network")

// dialWithin connects from inside the network namespace of a process. A socket belongs to
// the namespace of the thread that makes it, whoever uses it later.
func dialWithin(ctx context.Context, pid int, network, address string) (conn net.Conn, err error) {
	var dialer net.Dialer
	outside := within(pid, func() { conn, err = dialer.DialContext(ctx, network, address) })
	if errors.Is(outside, unix.EPERM) {
		dialer.Control = func(_, _ string, c syscall.RawConn) error {
			return errors.Join(c.Control(func(fd uintptr) { outside = moveSocket(int(fd), pid) }), outside)
		}
		conn, err = dialer.DialContext(ctx, network, address)
	}
	if outside != nil {
		return nil, fmt.Errorf("%w: %w", errOutside, outside)
	}
	return conn, err
}

// within calls f on a thread that is in the network namespace of a process, or says why
// that cannot be. A thread that does not get back ends with its goroutine.
func within(pid int, f func()) error {
	inside, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return err
	}
	defer inside.Close()
	done := make(chan error)
	go func() {
		done <- func() error {
			goruntime.LockOSThread()
			home, err := os.Open("/proc/thread-self/ns/net")
			if err != nil {
				return err
			}
			defer home.Close()
			if err := unix.Setns(int(inside.Fd()), unix.CLONE_NEWNET); err != nil {
				goruntime.UnlockOSThread()
				return err
			}
			f()
			if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil {
				goruntime.UnlockOSThread()
			}
			return nil
		}()
	}()
	return <-done
}
