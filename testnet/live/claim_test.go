package live

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
)

// octet is the second byte of the testnet's addresses, or 0 once it is down.
func (n *network) octet() int {
	var state struct{ Octet int }
	if data, err := os.ReadFile(n.at("net", "testnet.json")); err != nil || json.Unmarshal(data, &state) != nil {
		return 0
	}
	return state.Octet
}

// claimAddresses keeps other testnets off the addresses of this one until the test ends. Each suite has its own home, and so its own
// list of testnets: to the others, a testnet whose nodes are all killed looks like free addresses. `testnet up` holds the same
// socket while it starts its nodes, and skips addresses whose socket is taken.
func (n *network) claimAddresses() {
	n.t.Helper()
	eventually(n.t, "the testnet's addresses are claimed", func() error { // another `up` may be trying them just now
		l, err := net.Listen("unix", fmt.Sprintf("@holon-testnet-%d", n.octet()))
		if err == nil {
			n.t.Cleanup(func() { defer l.Close(); n.down() })
		}
		return err
	})
}
