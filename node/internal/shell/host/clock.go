package host

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/core"
)

// BootTime reads CLOCK_BOOTTIME, which counts while the machine sleeps.
func BootTime() core.Instant {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(fmt.Sprintf("node: CLOCK_BOOTTIME cannot be read: %v", err)) // Linux 2.6.39 has it
	}
	return core.Instant(ts.Nano())
}

// Sleep waits for d, and returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
