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
	"holon/testnet/testenv"
)

// TestAnotherSubnet: a pod that has ended in the one before, or has the last address, keeps its log, and keeps nobody from starting.
func TestAnotherSubnet(t *testing.T) {
	testenv.Need(t, realPodman, testenv.Root)
	r := newRuntime(t, "subnets", "n1")
	t.Cleanup(func() {
		if err := r.RemoveNetwork(context.Background()); err != nil {
			t.Error(err)
		}
	})
	var specs []runtime.Spec
	for i, subnet := range []string{"198.18.241.0/24", "198.18.242.0/30", "198.18.242.0/30"} {
		spec := pod(t, r, fmt.Sprint("subnet", i), "cat /sys/class/net/eth0/mtu; hostname -f; exit 0")
		spec.Network = runtime.Network{Subnet: netip.MustParsePrefix(subnet), Bridge: fmt.Sprint("hlt", os.Getpid()), MTU: 1280}
		spec.Domain = "db.shop.svc.cluster.local"
		ensure(t, r, spec)
		awaitState(t, r, spec.ID, 0, runtime.Exited)
		if s, _ := status(t, r, spec.ID); s.Subnet != spec.Network.Subnet || !strings.HasPrefix(s.IP, subnet[:len("198.18.24x.")]) {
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
