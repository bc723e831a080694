package traffic

import (
	"testing"

	"holon/node/api/cache"
	"holon/node/core"
	"holon/runtime"
)

// Host processes may listen at loopback addresses of their own, but connect from the host's: no policy can tell them apart.
func TestProcessesAreNoPodsToPolicies(t *testing.T) {
	here := map[runtime.RunID]sandbox{"a": {ip: "127.77.1.2"}, "b": {ip: "192.0.2.1"}, "c": {ip: bridgedIP}}
	c, err := new(policyReader).read(cache.New(1, 0, nil).Now(), "n1", &core.Host{HostIP: "192.0.2.1"}, here)
	if err != nil || len(c.Pods) != 1 || c.Pods[0].Address.String() != bridgedIP || !c.Pods[0].Unknown {
		t.Errorf("want the bridged pod alone, of unknown labels: %+v, %v", c, err)
	}
}

const bridgedIP = "10.88.0.2"
