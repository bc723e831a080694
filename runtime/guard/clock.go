package guard

import (
	"fmt"
	"math"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Now reads CLOCK_BOOTTIME, which is the same for all processes, is never set, and goes on while the machine is suspended.
func Now() time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) != nil {
		return math.MaxInt64 // without a clock, every deadline may have passed
	}
	return time.Duration(t.Nano())
}

var bootID = sync.OnceValues(func() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("cannot tell this boot from others: %w; mount /proc", err)
	}
	return strings.TrimSpace(string(id)), nil
})
