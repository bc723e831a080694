package node

import (
	"testing"
	"time"

	"holon/node/core"
)

func TestARebootDoesNotAddTheOldUptimeToAToken(t *testing.T) {
	b := tokenBook{known: map[string]core.Token{"t": {TTL: time.Hour}}, deadlines: map[string]core.Instant{"t": 1000 * time.Hour}}
	if expired, _ := b.due(time.Minute); len(expired) != 0 {
		t.Error("it has expired right after the reboot")
	}
	if expired, _ := b.due(time.Minute + time.Hour); len(expired) != 1 {
		t.Error("it is still valid an hour later")
	}
}
