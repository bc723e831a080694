//go:build remote

package podman

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"holon/runtime"
)

// TestAnotherSubnet: a pod that is left in the one before keeps its log, and keeps nobody from starting.
func TestAnotherSubnet(t *testing.T) {
	r := newRuntime(t, "subnets", "n1")
	t.Cleanup(func() {
		if err := r.RemoveNetwork(context.Background()); err != nil {
			t.Error(err)
		}
	})
	var specs []runtime.Spec
	for i, subnet := range []string{"198.18.241.0/24", "198.18.242.0/24"} {
		spec := pod(t, r, fmt.Sprint("subnet", i), "cat /sys/class/net/eth0/mtu; hostname -f; exit 0")
		spec.Network = runtime.Network{Subnet: netip.MustParsePrefix(subnet), Bridge: fmt.Sprint("hlt", os.Getpid()), MTU: 1280}
		spec.Domain = "db.shop.svc.cluster.local"
		ensure(t, r, spec)
		awaitState(t, r, spec.ID, 0, runtime.Exited)
		if s, _ := status(t, r, spec.ID); s.Subnet != spec.Network.Subnet || !strings.HasPrefix(s.IP, strings.TrimSuffix(subnet, "0/24")) {
			t.Errorf("a pod for %s has the address %s in %s", subnet, s.IP, s.Subnet)
		}
		specs = append(specs, spec)
	}
	for _, spec := range specs {
		if got, want := logOf(t, r, spec.ID, runtime.LogOptions{Tail: -1}), "1280\n"+spec.Hostname+"."+spec.Domain+"\n"; got != want {
			t.Errorf("the pod says %q, want %q", got, want)
		}
	}
}
