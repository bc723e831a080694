package clients

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"
)

// claimTimeout bounds the wait for another 'testnet up' that is trying the same addresses.
const claimTimeout = time.Minute

// claimAddresses keeps the suites that run beside this one off the addresses of the testnet in dir. A released holon takes them as soon
// as n1 is killed, unless the socket that 'testnet up' reserves them with is taken. testnet/live does the same.
func claimAddresses(dir string) (io.Closer, error) {
	data, err := os.ReadFile(filepath.Join(dir, "testnet.json"))
	if err != nil {
		return nil, err
	}
	var state struct{ Octet int }
	if err := json.Unmarshal(data, &state); err != nil {
		return nil, err
	}
	for end := time.Now().Add(claimTimeout); ; time.Sleep(50 * time.Millisecond) {
		claim, err := net.Listen("unix", fmt.Sprintf("@holon-testnet-%d", state.Octet))
		if err == nil || time.Now().After(end) {
			return claim, err
		}
	}
}
