//go:build remote

package podman

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/containers/podman/v5/pkg/bindings/containers"
	"github.com/containers/podman/v5/pkg/bindings/network"
	"go.podman.io/common/libnetwork/types"

	"holon/runtime"
)

// networkName is that of the Podman network for pods with a runtime.Network.
const networkName = "holon-pods"

// ensureNetwork returns the network that a pod gets: the one that it wants, or Podman's default if no bridge of this host can have it.
func (r *Runtime) ensureNetwork(ctx context.Context, want runtime.Network) (none runtime.Network, err error) {
	if want == none {
		return none, nil
	}
	if info, err := r.Info(ctx); err != nil || !info.Routable {
		return none, err
	}
	r.networkMu.Lock()
	defer r.networkMu.Unlock()
	return want, r.change(ctx, "create the Podman network "+networkName, func(ctx context.Context) error {
		has, err := subnetOfNetwork(ctx)
		if err != nil || has == want.Subnet {
			return err
		}
		if has.IsValid() {
			if err := removeNetwork(ctx); err != nil {
				return err
			}
		}
		subnet, err := types.ParseCIDR(want.Subnet.String())
		if err != nil {
			return err
		}
		_, err = network.Create(ctx, &types.Network{
			Name: networkName, Driver: types.BridgeNetworkDriver, NetworkInterface: want.Bridge, Subnets: []types.Subnet{{Subnet: subnet}},
			Options: map[string]string{types.MTUOption: strconv.Itoa(want.MTU)}, Labels: map[string]string{labelSubnet: want.Subnet.String()},
		})
		return err
	})
}

// RemoveNetwork takes away the network that pods of this node were in, once they are gone.
func (r *Runtime) RemoveNetwork(ctx context.Context) error {
	r.networkMu.Lock()
	defer r.networkMu.Unlock()
	return r.change(ctx, "remove the Podman network "+networkName, func(ctx context.Context) error {
		if has, err := subnetOfNetwork(ctx); !has.IsValid() {
			return err
		}
		return removeNetwork(ctx)
	})
}

// subnetOfNetwork is zero if there is no network, and an error if holon has not made it.
func subnetOfNetwork(ctx context.Context) (subnet netip.Prefix, err error) {
	all, err := network.List(ctx, nil)
	for _, n := range all {
		if n.Name != networkName {
			continue
		}
		if subnet, err = netip.ParsePrefix(n.Labels[labelSubnet]); err != nil {
			err = fmt.Errorf("a network of that name exists and was not created by holon; remove it with `podman network rm %s`", networkName)
		}
	}
	return subnet, err
}

// removeNetwork unplugs the pods that are still in it. By force Podman would remove them, and the logs of those that have ended.
func removeNetwork(ctx context.Context) error {
	ours := map[string][]string{"network": {networkName}, "label": {labelSubnet}}
	plugged, err := containers.List(ctx, new(containers.ListOptions).WithAll(true).WithFilters(ours))
	if err != nil {
		return err
	}
	for _, c := range plugged {
		if !c.IsInfra {
			continue
		}
		if err := network.Disconnect(ctx, networkName, c.ID, nil); err != nil {
			return err
		}
	}
	_, err = network.Remove(ctx, networkName, nil)
	return err
}

// Podman may free the address of a sandbox only a moment after it has stopped.
const (
	reclaimTries = 20
	reclaimPause = 250 * time.Millisecond
)

// startInfra starts the container that has a pod's address.
func (r *Runtime) startInfra(ctx context.Context, op string, infra *attempt) error {
	start := func(ctx context.Context) error { return containers.Start(ctx, infra.ID, nil) }
	err := r.change(ctx, op, start)
	if outOfAddresses(err) && r.reclaimAddress(ctx, infra.Labels[labelSubnet]) {
		for try := 0; try < reclaimTries && outOfAddresses(err); try++ {
			time.Sleep(reclaimPause)
			err = r.change(ctx, op, start)
		}
	}
	return err
}

// plumb finishes the network of a sandbox that runs, and returns its address.
// A pod can run without these finishes, so their failures are only logged.
func (r *Runtime) plumb(ctx context.Context, spec *runtime.Spec, v *podView) (string, error) {
	ip, err := r.podIP(ctx, v)
	if err != nil || ip == "" || spec.HostNetwork {
		return ip, err
	}
	if info, err := r.Info(ctx); err != nil || !info.Routable {
		return ip, err
	}
	r.steadyBridge(ip)
	if spec.DockerDNS && spec.DNS != nil && len(spec.DNS.Servers) > 0 {
		if err := redirectDockerDNS(v.infra.Pid, ip, spec.DNS.Servers[0]); err != nil {
			r.cfg.Logger.Warn("a pod has no name server at "+dockerDNS.String(), "pod", spec.Name, "err", err)
		}
	}
	return ip, nil
}

func outOfAddresses(err error) bool {
	return err != nil && strings.Contains(err.Error(), "failed to find free IP")
}

// reclaimAddress stops the sandbox of the pod that has been idle for the longest, and reports whether there was one. Pods that have
// ended are kept for their logs, and may be more than a subnet has addresses. One that starts again gets another address.
func (r *Runtime) reclaimAddress(ctx context.Context, subnet string) bool {
	r.networkMu.Lock() // or all who need one would choose the same
	defer r.networkMu.Unlock()
	views, _ := r.views(ctx, "")
	var oldest *podView
	for _, v := range views {
		if since := v.idleSince(subnet); since != 0 && (oldest == nil || since < oldest.idleSince(subnet)) {
			oldest = v
		}
	}
	if oldest == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookLimit) // whoever holds that pod may wait for the network
	defer cancel()
	v, unlock, err := r.hold(ctx, oldest.run)
	if err != nil {
		return false
	}
	defer unlock()
	return v == nil || v.idleSince(subnet) != 0 && r.change(ctx, "stop the network of pod "+podName(v.run), func(ctx context.Context) error {
		return containers.Stop(ctx, v.infra.ID, &containers.StopOptions{Timeout: ptr(uint(0))})
	}) == nil
}

// idleSince is when the last container exited of a pod that has an address of the subnet; 0: it has none, or uses it.
func (v *podView) idleSince(subnet string) (since int64) {
	if !v.alive() || v.infra.Labels[labelSubnet] != subnet {
		return 0
	}
	for name := range v.attempts {
		a := v.newest(name)
		if a.state != runtime.Exited {
			return 0
		}
		since = max(since, a.ExitedAt, 1)
	}
	return since
}
