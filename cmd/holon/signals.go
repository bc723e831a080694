package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// untilInterrupted is the context of a command. The loss of its terminal ends it like Ctrl-C, unless that is ignored as under nohup.
// A second Ctrl-C ends the process the hard way. A second hangup does not, since the shell and the kernel each send one, and neither
// does an output that has closed while the command winds down.
func untilInterrupted() (context.Context, context.CancelFunc) {
	ends, unread := []os.Signal{os.Interrupt, syscall.SIGTERM}, make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) {
		ends = append(ends, syscall.SIGHUP)
		signal.Notify(unread, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), ends...)
	context.AfterFunc(ctx, func() {
		signal.Notify(unread, syscall.SIGPIPE)
		stop()
	})
	return ctx, stop
}
