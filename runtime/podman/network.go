//go:build remote

package podman

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"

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
