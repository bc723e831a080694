package daemon

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"runtime/debug"
	"time"

	"golang.org/x/sys/unix"
)

// watchdogPatience is how long the daemon of holon.service may hang before systemd starts it again. Other nodes have taken its work
// long before, so this is generous: a restart would only add to the load of a machine that is merely slow.
const watchdogPatience = time.Minute

// crashBySignal has a panic, or the watchdog's SIGABRT, end this process by that signal. Go would exit with 2, which the unit takes
// for a wrong command line and never restarts. No core is dumped, since it would have the cluster's keys.
func crashBySignal() {
	debug.SetTraceback("crash")
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &limit) == nil {
		limit.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &limit) // lowering it is always allowed
	}
}

func (d *daemon) keepWatchdog(ctx context.Context) {
	if !d.isService {
		return
	}
	if err := d.systemd.feedWatchdog(ctx, watchdogPatience, d.node.Steps); err != nil {
		d.log.Warn("systemd will not restart this daemon if it hangs", "error", err)
	}
}

// feedWatchdog tells systemd that this process is well whenever a count has risen, until ctx ends. It sets the watchdog itself,
// see sd_notify(3), so that a unit of any version has it, and no daemon of an earlier one.
func (s systemd) feedWatchdog(ctx context.Context, patience time.Duration, count func() uint64) error {
	const feedings = 6 // within patience
	if err := s.notify(fmt.Sprintf("WATCHDOG_USEC=%d", patience.Microseconds())); err != nil {
		return err
	}
	for last := count(); ; {
		select {
		case <-ctx.Done():
			return s.notify("WATCHDOG_USEC=0")
		case <-time.After(patience / feedings):
		}
		if now := count(); now != last {
			last = now
			_ = s.notify("WATCHDOG=1") // this fails while systemd restarts itself, and the next one will do
		}
	}
}

// notify does not go by $NOTIFY_SOCKET, which a process lacks that was started before orderFiles were read.
func (s systemd) notify(message string) error {
	conn, err := net.Dial("unixgram", filepath.Join(s.root, "run/systemd/notify"))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = io.WriteString(conn, message)
	return err
}
