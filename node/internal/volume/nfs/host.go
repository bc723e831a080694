package nfs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"holon/runtime"
)

// share is what is to be mounted.
type share struct {
	server, path string
	options      []string
}

func shareOf(v *runtime.Volume) share {
	s := share{server: strings.Trim(v.NFS.Server, "[]"), path: v.NFS.Path}
	for _, options := range v.NFS.Options {
		s.options = append(s.options, strings.Split(options, ",")...)
	}
	if v.ReadOnly { // the last one counts
		s.options = append(s.options, "ro")
	}
	return s
}

func (s share) source() string {
	if strings.Contains(s.server, ":") {
		return "[" + s.server + "]:" + s.path
	}
	return s.server + ":" + s.path
}

func (s share) option(name string) (value string, set bool) {
	for _, option := range s.options {
		if key, text, _ := strings.Cut(option, "="); key == name {
			value, set = text, true
		}
	}
	return value, set
}

// reach finds an address at which the server accepts connections. mount(8) would try for minutes, and then say less.
func (s share) reach(ctx context.Context) (netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	port, set := s.option("port")
	if !set {
		port = "2049"
	}
	proto, _ := s.option("proto")
	_, udp := s.option("udp")
	_, rdma := s.option("rdma")
	if port == "0" || udp || rdma || proto != "" && !strings.HasPrefix(proto, "tcp") { // there is nothing to connect to
		all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", s.server)
		if err != nil {
			return netip.Addr{}, err
		}
		return all[0].Unmap(), nil
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(s.server, port))
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	return conn.RemoteAddr().(*net.TCPAddr).AddrPort().Addr().Unmap(), nil
}

// arguments are those of mount(8). With the address the kernel can mount by itself, as it does for Docker, on a host without mount.nfs.
func (s share) arguments(address netip.Addr, point string) []string {
	options := slices.DeleteFunc(slices.Clone(s.options), func(o string) bool { return strings.HasPrefix(o, "addr=") })
	return []string{"-t", "nfs", "-o", strings.Join(append(options, "addr="+address.String()), ","), s.source(), point}
}

// host is the kernel and its tools. Tests stand in for them, since few machines that run tests have an NFS client.
type host interface {
	privileged() bool
	hasClient() bool
	mounted(point string) (bool, error) // never asks the server
	mount(ctx context.Context, arguments []string) error
	look(point string) error
	unmount(point string) error
}

type thisHost struct{}

func (thisHost) privileged() bool { return os.Geteuid() == 0 }

// hasClient is asked after a mount, which has loaded the module if there is one.
func (thisHost) hasClient() bool {
	list, err := os.ReadFile("/proc/filesystems")
	return err != nil || bytes.Contains(list, []byte("\tnfs\n"))
}

func (thisHost) mounted(point string) (bool, error) {
	above, err := filepath.EvalSymlinks(filepath.Dir(point))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	found, err := mountinfo.GetMounts(mountinfo.SingleEntryFilter(filepath.Join(above, filepath.Base(point))))
	return len(found) > 0, err
}

// saidMax bounds what is repeated of mount's words.
const saidMax = 400

func (thisHost) mount(ctx context.Context, arguments []string) error {
	c := exec.CommandContext(ctx, "mount", arguments...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return unix.Kill(-c.Process.Pid, unix.SIGKILL) } // with mount.nfs, which does the waiting
	c.WaitDelay = time.Second                                                  // it may have started rpc.statd, which keeps the pipe
	out, err := c.CombinedOutput()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	said, _, _ := strings.Cut(string(out), "dmesg(1)")
	if said = strings.Join(strings.Fields(said), " "); said == "" {
		return fmt.Errorf("mount: %w", err)
	}
	return errors.New(strings.TrimSuffix(said[:min(len(said), saidMax)], "."))
}

// look asks the server; stat may be answered from a cache.
func (thisHost) look(point string) error { return unix.Statfs(point, new(unix.Statfs_t)) }

func (thisHost) unmount(point string) error { return runtime.UnmountIn(point) }
