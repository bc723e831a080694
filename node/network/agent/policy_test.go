package agent

import (
	"net/netip"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"

	"holon/node/network"
)

// The rules stay until the node is taken down, whatever becomes of its daemon and its agents.
func TestPolicyOutlivesAgents(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "net.sock")
	place := network.Place{Range: netip.MustParsePrefix("10.96.0.0/16"), Local: netip.MustParsePrefix("127.239.0.0/16")}
	policy := &network.Policy{Node: "n1", Pods: []network.Pod{{
		Party: network.Party{Node: "n1", Address: netip.MustParseAddr("10.88.7.2")}, Routed: true, Ingress: network.Isolation{By: []string{"p"}},
	}}}
	enforced := func() bool {
		return exec.Command("nft", "list", "table", "inet", "holon-policy-127.239.0.0").Run() == nil
	}
	tell := func(t *testing.T, version string, p *network.Policy) *Client {
		c := begin(t, socket, version)
		if problems, err := c.Apply(t.Context(), network.Update{Place: place, Policy: p}); err != nil || len(problems) > 0 || !enforced() {
			t.Fatalf("version %s does not enforce: %v %v", version, problems, err)
		}
		return c
	}
	t.Run("updates", func(t *testing.T) { // at its end the agents are stopped as by SIGTERM
		tell(t, "1", policy)
		tell(t, "2", nil)
		if got := tell(t, "3", nil).policy; !reflect.DeepEqual(got, policy) {
			t.Errorf("handed on: %+v", got)
		}
	})
	tell(t, "4", nil)
	if err := End(t.Context(), socket); err != nil || enforced() {
		t.Errorf("the table stays after the end: %v", err)
	}
}
