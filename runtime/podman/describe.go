//go:build remote

package podman

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/containers/podman/v5/libpod/define"
	"github.com/containers/podman/v5/pkg/bindings"
	"github.com/containers/podman/v5/pkg/bindings/system"

	"holon/runtime"
)

// describeLimit bounds Podman's description of itself. It runs the package manager for that, which takes long on a small, busy
// machine, and goes on when the asker gives up.
const describeLimit = 5 * time.Minute

const describeOp = "ask Podman about itself"

// A description is one such question, which all callers of Info share. info and err are set when done is closed.
type description struct {
	conn    context.Context // that it is asked on
	overdue error           // for those who cannot wait
	done    chan struct{}
	info    runtime.Info
	err     error
}

// Info implements runtime.Runtime. The description is asked once for each
// connection, after that only whether the service answers.
func (r *Runtime) Info(ctx context.Context) (runtime.Info, error) {
	if err := r.look(ctx, "ping Podman", ping); err != nil {
		return runtime.Info{}, err
	}
	s, err := r.link.open(ctx)
	if err != nil {
		return runtime.Info{}, err
	}
	d := r.description(s)
	select {
	case <-d.done:
	case <-ctx.Done():
		return runtime.Info{}, d.overdue
	}
	info := d.info
	info.Notes = slices.Concat(info.Notes, r.lingerNote())
	return info, d.err
}

// description is the one that is under way or still holds, or else a new one.
func (r *Runtime) description(s session) *description {
	r.infoMu.Lock()
	defer r.infoMu.Unlock()
	d := &description{conn: s.conn, done: make(chan struct{}), overdue: &runtime.Error{Kind: runtime.Unavailable, Op: describeOp, Err: runtime.ErrSlow}}
	if before := r.described; before != nil {
		select {
		case <-before.done:
		default:
			return before
		}
		if before.err != nil {
			d.overdue = before.err
		} else if before.conn == s.conn {
			return before
		}
	}
	if err := r.life.Err(); err != nil {
		d.err = failed(describeOp, err)
		close(d.done)
		return d
	}
	r.described = d
	r.done.Go(func() {
		d.err = r.link.call(r.life, describeLimit, describeOp, func(ctx context.Context) error {
			host, err := system.Info(ctx, nil)
			if err == nil {
				d.info = describe(host, isLocal(ctx))
				d.info.Guards = isLocal(ctx) && r.cfg.GuardProgram != nil // another host has another clock
				d.info.Suspends = d.info.Routable && os.Geteuid() == 0 && r.suspended.Memory != "" && hasFreezer()
			}
			return err
		})
		r.linger.Store(0) // its settings may have changed
		close(d.done)
		if d.info.Routable {
			r.steadyBridges(r.life)
		}
	})
	return d
}

func ping(ctx context.Context) error {
	conn, err := bindings.GetClient(ctx)
	if err != nil {
		return err
	}
	resp, err := conn.DoRequest(ctx, nil, http.MethodGet, "/_ping", nil, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return resp.Process(nil)
}

// missingControllers lists the resources that containers cannot be limited in. On cgroups v1, Podman drops such limits itself.
func missingControllers(host *define.HostInfo) []string {
	if host == nil || host.CgroupsVersion != "v2" {
		return nil
	}
	return slices.DeleteFunc([]string{"cpu", "memory"}, func(name string) bool { return slices.Contains(host.CgroupControllers, name) })
}

func describe(host *define.Info, local bool) runtime.Info {
	info := runtime.Info{Name: "podman", OwnFiles: true, Version: host.Version.Version}
	if host.Host == nil {
		return info
	}
	if local && host.Store != nil {
		info.Storage, info.Routable, info.Secluded = host.Store.GraphRoot, !host.Host.Security.Rootless, host.Host.Security.Rootless
	}
	if oci := host.Host.OCIRuntime; oci != nil {
		info.Notes = append(info.Notes, fmt.Sprintf("OCI runtime %s, cgroups %s", oci.Name, host.Host.CgroupsVersion))
	}
	for _, name := range missingControllers(host.Host) {
		info.Notes = append(info.Notes, fmt.Sprintf("Podman has no %s cgroup controller: pods that need it for their resources fail here", name))
	}
	if host.Host.Security.Rootless {
		info.Notes = append(info.Notes, "Podman is rootless: pods are reached through hostPorts and port-forward, not at their own address")
		if host.Host.CgroupsVersion == "v1" {
			info.Notes = append(info.Notes, "rootless Podman on cgroups v1 ignores cpu and memory limits")
		}
	}
	return info
}
